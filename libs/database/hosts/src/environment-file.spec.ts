import { execFileSync } from 'node:child_process';
import { parseEnvironmentFile, parseExportedVariables, updateEnvironmentFile } from './environment-file.ts';

describe('an environment file', () => {
  it.each([
    ['A=s3://b/p?region=r&endpoint=http://h:9000', 's3://b/p?region=r&endpoint=http://h:9000'],
    ['  A = two words  ', 'two words'],
    ["A='$literal \\n'", '$literal \\n'],
    ['A="say \\"hi\\" \\n"', 'say "hi" \\n'],
    ['A=one\\\ntwo', 'onetwo'],
    ['A=saved on Windows\r\n', 'saved on Windows'],
    ['A=first\n#A=comment\n;A=comment\nA=last # not a comment', 'last # not a comment'],
  ])('reads %j as systemd does', (text, value) => {
    expect(parseEnvironmentFile(text)).toEqual({ A: value });
  });

  it('reads a variable with a former name under its current name, unless it has that too', () => {
    const text = 'ETCD_KLOSET_FOLLOWED=true\nETCD_KLOSET_MAX_BEHIND=5m\nETCD_KLOSET_MAX_LAG=1m\n';
    const renamed = { ETCD_KLOSET_VERIFY_CHANGE_LOG: 'true' };
    expect(parseEnvironmentFile(text)).toEqual({ ...renamed, ETCD_KLOSET_MAX_LAG: '1m' });
    expect(parseExportedVariables(text)).toEqual(renamed);
    expect(updateEnvironmentFile(text, renamed)).toBe(`${text}ETCD_KLOSET_VERIFY_CHANGE_LOG=true\n`);
  });

  it('keeps comments and other variables when it is updated', () => {
    const text = '# Ours\nKEPT=a&b\nexport CHANGED=1\nREMOVED=1\nexport REMOVED=2\nOTHER=1';
    const changes = { KEPT: 'a&b', CHANGED: '2', REMOVED: undefined, ADDED: '3', ABSENT: undefined };
    expect(updateEnvironmentFile(text, changes)).toBe('# Ours\nKEPT=a&b\nCHANGED=2\nOTHER=1\nADDED=3\n');
  });

  it.each(['a&b c', 'it\'s "$HOME" `id` \\', 'one\nB=two'])(
    'writes %j so that a shell reads it too',
    (value) => {
      const text = updateEnvironmentFile('', { A: value });
      expect(parseEnvironmentFile(text)).toEqual({ A: value });
      expect(execFileSync('sh', ['-c', `${text}printf %s "$A"`], { encoding: 'utf8' })).toBe(value);
    },
  );
});
