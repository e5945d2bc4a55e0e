import { mkdtemp, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { identifyProcess, isAlive } from './process-identity.ts';
import { createAndLockStateFolder } from './state-folder.ts';

describe('the state folder', () => {
  let parent: string;
  let folder: string;
  beforeEach(async () => {
    parent = await mkdtemp(path.join(tmpdir(), 'etcd-kloset-state-'));
    folder = path.join(parent, 'a', 'b');
  });
  afterEach(() => rm(parent, { recursive: true }));

  it('is private to its owner', async () => {
    await createAndLockStateFolder(folder);
    expect((await stat(folder)).mode & 0o777).toBe(0o700);
  });

  it.each(['/proc/nope', '/proc/nope/below', '/dev/null/below'])(
    'cannot be created at %s, which is reported',
    async (at) => {
      await expect(createAndLockStateFolder(at)).rejects.toMatchObject({ code: 'start.folder' });
    },
  );

  it('belongs to one process at a time', async () => {
    const state = await createAndLockStateFolder(folder);
    await expect(createAndLockStateFolder(folder)).rejects.toMatchObject({
      code: 'start.in-use',
      message: expect.stringContaining(String(process.pid)) as string,
    });
    await state.releaseLock();
    await (await createAndLockStateFolder(folder)).releaseLock();
    expect(await readdir(folder)).toEqual([]);
  });

  it('is taken over from a dead process, even if its pid was reused', async () => {
    await (await createAndLockStateFolder(folder)).releaseLock();
    for (const holder of [
      JSON.stringify({ ...identifyProcess(process.pid), began: 'long ago' }),
      JSON.stringify({ pid: 2 ** 22 + 1, began: '1' }),
      '{"pid":',
      '\0\0\0',
    ]) {
      await writeFile(path.join(folder, 'lock'), holder);
      await (await createAndLockStateFolder(folder)).releaseLock();
    }
    expect(await readdir(folder)).toEqual([]);
  });

  it('is refused if its lock file belongs to another program', async () => {
    await (await createAndLockStateFolder(folder)).releaseLock();
    await writeFile(path.join(folder, 'lock'), '4711');
    await expect(createAndLockStateFolder(folder)).rejects.toMatchObject({ code: 'start.folder' });
    expect(await readdir(folder)).toEqual(['lock']);
  });

  it('goes to only one of two processes that find the same stale lock', async () => {
    await (await createAndLockStateFolder(folder)).releaseLock();
    await writeFile(path.join(folder, 'lock'), JSON.stringify({ pid: 2 ** 22 + 1, began: '1' }));
    const results = await Promise.allSettled(
      Array.from({ length: 8 }, () => createAndLockStateFolder(folder)),
    );
    expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(1);
    expect(await readdir(folder)).toEqual(['lock']);
  });

  it('is named in the error if it cannot be created', async () => {
    await writeFile(path.join(parent, 'file'), '');
    await expect(createAndLockStateFolder(path.join(parent, 'file', 'x'))).rejects.toMatchObject({
      code: 'start.folder',
    });
  });
});

describe('a process', () => {
  it('is distinguished from another one with the same pid', () => {
    const own = identifyProcess(process.pid);
    expect(isAlive(own)).toBe(true);
    expect(isAlive({ ...own, began: '1' })).toBe(false);
    expect(isAlive({ pid: 2 ** 22 + 1, began: undefined })).toBe(false);
  });
});
