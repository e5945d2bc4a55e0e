import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readdir, utimes, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type Disk, systemDisk } from './disk.ts';
import { openLocal } from './open-local.ts';
import { openFileTree } from './file-tree.ts';
import { newTemporaryPath } from './temporary-file.ts';
import { systemError } from './testing/system-error.ts';
import { useTemporaryRootPerTest } from './testing/temporary-root.ts';
import { withDiskHook } from './testing/disk-with-hooks.ts';

const day = 24 * 3600;

describe('temporary files of other processes', () => {
  const root = useTemporaryRootPerTest();
  const folder = (): string => path.join(root.path, '.tmp');

  /** Creates a temporary file of the given age. Its name is this process's, with some parts replaced. */
  async function leave(
    ageInDays: number,
    parts: { host?: string; process?: number; run?: string },
  ): Promise<string> {
    const own = path.basename(newTemporaryPath(await openFileTree(root.path, systemDisk))).split('-');
    const [host, processId, run, random] = own;
    const name = [parts.host ?? host, parts.process ?? processId, parts.run ?? run, random].join('-');
    await mkdir(folder(), { recursive: true });
    const file = path.join(folder(), name);
    await writeFile(file, 'half an obj');
    const time = Date.now() / 1000 - ageInDays * day;
    await utimes(file, time, time);
    return name;
  }

  async function deadProcess(): Promise<number> {
    const child = spawn('true');
    await once(child, 'exit');
    return child.pid!;
  }

  it('are removed at open if they are days old and their process is gone', async () => {
    await leave(4, { process: await deadProcess() });
    // A process id from another host says nothing here. Our own id with another run id belongs to an earlier
    // container.
    await leave(4, { host: '0123abcd', process: process.ppid });
    await leave(4, { run: '0123abcd' });
    await openLocal(root.path, {});
    expect(await readdir(folder())).toEqual([]);
  });

  it('are kept if they are recent, their process is alive, or their name is foreign', async () => {
    const young = await leave(2, { process: await deadProcess() });
    const ours = await leave(4, {});
    const alive = await leave(4, { process: process.ppid });
    const foreign = path.join(folder(), 'notes.txt');
    await writeFile(foreign, 'x');
    await utimes(foreign, 0, 0);
    await openLocal(root.path, {});
    expect((await readdir(folder())).sort()).toEqual([young, ours, alive, 'notes.txt'].sort());
  });

  it.each(['EACCES', 'EROFS', 'ENOSPC'])(
    'are kept if the store is not writable (%s), which does not prevent opening it',
    async (code) => {
      const name = await leave(4, { process: await deadProcess() });
      const disk = withDiskHook((call) => {
        if (call === 'create' || call === 'unlink') throw systemError(code, call);
      });
      await openLocal(root.path, {}, disk);
      expect(await readdir(folder())).toEqual([name]);
    },
  );

  it('are aged by the clock of the file system, not the local clock', async () => {
    await leave(4, { process: await deadProcess() });
    const behind: Disk = {
      ...systemDisk,
      async create(file) {
        const handle = await systemDisk.create(file);
        // Simulate a server whose clock is a week behind.
        const time = Date.now() / 1000 - 7 * day;
        await utimes(file, time, time);
        return handle;
      },
    };
    await openLocal(root.path, {}, behind);
    expect(await readdir(folder())).toHaveLength(1);
  });
});
