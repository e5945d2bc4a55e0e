import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, utimesSync } from 'node:fs';
import path from 'node:path';
import { temporaryFolder } from '@etcd-kloset/testing';
import { createPlaintextFolder, removeAbandonedTemporaryFiles } from './temporary-plaintext.ts';

const folder = temporaryFolder();

async function sweep(prefix: string): Promise<{ names: string[]; warnings: string[] }> {
  const warnings: string[] = [];
  const isTemporary = (name: string): boolean => name.startsWith(prefix);
  await removeAbandonedTemporaryFiles(folder, isTemporary, { warn: (warning) => warnings.push(warning) });
  return { names: readdirSync(folder).filter(isTemporary), warnings };
}

describe('removeAbandonedTemporaryFiles', () => {
  it('removes the folder of a process that has ended, and keeps that of a running one', async () => {
    const running = path.basename(await createPlaintextFolder(folder, 'a-'));
    const endedPid = execFileSync('sh', ['-c', 'echo $$'], { encoding: 'utf8' }).trim();
    mkdirSync(path.join(folder, running.replace(`-${process.pid}-`, `-${endedPid}-`), 'data'), {
      recursive: true,
    });
    expect(await sweep('a-')).toEqual({ names: [running], warnings: [] });
  });

  it('warns about the folder of another machine, and removes it after a day', async () => {
    const foreign = path.join(folder, 'b-000000-1-0000-000000');
    mkdirSync(foreign);
    expect((await sweep('b-')).warnings).toEqual([
      expect.stringContaining(`${foreign} holds unencrypted data`),
    ]);
    utimesSync(foreign, 0, new Date(Date.now() - 25 * 3_600_000));
    expect(await sweep('b-')).toEqual({ names: [], warnings: [] });
  });
});
