import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { formatShellCommand } from './shell-command.ts';

describe('formatShellCommand', () => {
  it('quotes words that contain shell syntax', () => {
    const words = [
      'etcd-kloset',
      '--cluster',
      "it's prod",
      '--initial-cluster=m1=http://10.0.0.1:2380,m2=http://[::1]:1',
      '',
    ];
    expect(formatShellCommand(words)).toBe(
      `etcd-kloset --cluster 'it'\\''s prod' '--initial-cluster=m1=http://10.0.0.1:2380,m2=http://[::1]:1' ''`,
    );
  });

  it('does not escape zero-width joiners in names', () => {
    expect(formatShellCommand(['--cluster', 'می\u200cخواهم', '👩\u200d💻'])).toBe(
      "--cluster 'می\u200cخواهم' '👩\u200d💻'",
    );
  });

  it('escapes control characters so that a shell reproduces them', async () => {
    const words = ['a\u001b[31m7', "it's\nnew\\n", '\u009b\u202e é', 'zero\u200bwidth'];
    const command = formatShellCommand(['printf', '%s|', ...words]);
    expect(command).toBe(
      String.raw`printf '%s|' $'a\033[31m7' $'it\'s\012new\\n' $'\302\233\342\200\256 é' $'zero\342\200\213width'`,
    );
    const { stdout } = await promisify(execFile)('bash', ['-c', command]);
    expect(stdout).toBe(words.map((word) => `${word}|`).join(''));
  });
});
