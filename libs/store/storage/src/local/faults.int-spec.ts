import { spawnSync } from 'node:child_process';
import { chmod, chown, mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { needs } from '@etcd-kloset/testing';
import { listNames } from '../conformance/check.ts';
import { openStorage } from '../open-storage.ts';
import { type Answer, runOperationsInChildProcess } from './testing/run-operations.ts';
import { listTemporaryFiles, useTemporaryRootPerTest } from './testing/temporary-root.ts';

const kibibyte = 1024;

needs('mount').describe('on a file system in memory,', () => {
  let folder = '';
  const mount = (...options: readonly string[]): void => {
    expect(spawnSync('mount', [...options, folder]).status).toBe(0);
  };
  beforeEach(async () => (folder = await mkdtemp(path.join(tmpdir(), 'kloset-mount-'))));
  afterEach(async () => {
    spawnSync('umount', [folder]);
    await rm(folder, { recursive: true });
  });

  it('a full disk is reported, leaves no temporary files, and works again once space is freed', async () => {
    mount('-t', 'tmpfs', '-o', 'size=1m', 'tmpfs');
    const storage = await openStorage(folder);
    const bytes = Buffer.alloc(100 * kibibyte, 'x');
    const stored: string[] = [];
    let failure: unknown;
    while (failure === undefined) {
      const name = `chunks/${stored.length}`;
      try {
        await storage.put(name, bytes);
        stored.push(name);
      } catch (error) {
        failure = error;
      }
    }
    expect(failure).toMatchObject({ code: 'storage.full', retryable: false });
    expect(stored.length).toBeGreaterThan(5);

    // Several concurrent puts, none of which fits.
    const more = await Promise.allSettled([1, 2, 3, 4].map((at) => storage.put(`more/${at}`, bytes)));
    for (const result of more) {
      expect(result).toMatchObject({ status: 'rejected', reason: { code: 'storage.full' } });
    }
    expect(await listTemporaryFiles(folder)).toEqual([]);
    expect(await listNames(storage, '')).toEqual(stored);
    for (const name of stored) expect((await storage.get(name)).equals(bytes)).toBe(true);

    expect(await storage.put(stored[0]!, bytes)).toBe('exists');
    await storage.delete(stored[0]!);
    expect(await storage.put('chunks/again', bytes)).toBe('created');
  });

  it('a disk without free inodes is reported as full', async () => {
    mount('-t', 'tmpfs', '-o', 'nr_inodes=20', 'tmpfs');
    const storage = await openStorage(folder);
    const puts = await Promise.allSettled(
      Array.from({ length: 40 }, (_, at) => storage.put(`a/${at}`, Buffer.from('x'))),
    );
    const failed = puts.filter((put) => put.status === 'rejected');
    expect(failed.length).toBeGreaterThan(20);
    for (const { reason } of failed) expect(reason).toMatchObject({ code: 'storage.full' });
    expect(await listTemporaryFiles(folder)).toEqual([]);
    expect((await listNames(storage, 'a/')).length).toBe(40 - failed.length);
  });

  it('a store on a read-only file system can be read, and says why it cannot be written', async () => {
    mount('-t', 'tmpfs', '-o', 'size=1m', 'tmpfs');
    const before = await openStorage(folder);
    await before.put('a/object', Buffer.from('x'));
    mount('-o', 'remount,ro');

    const storage = await openStorage(folder);
    expect((await storage.get('a/object')).toString()).toBe('x');
    expect(await listNames(storage, '')).toEqual(['a/object']);
    const readOnly = { code: 'storage.read-only', retryable: false };
    await expect(storage.put('a/other', Buffer.from('x'))).rejects.toMatchObject(readOnly);
    await expect(storage.delete('a/object')).rejects.toMatchObject(readOnly);
    await expect(storage.now()).rejects.toMatchObject(readOnly);
    await expect(openStorage(path.join(folder, 'new'), { create: true })).rejects.toMatchObject(readOnly);
    mount('-o', 'remount,rw');
    expect(await storage.put('a/other', Buffer.from('x'))).toBe('created');
  });

  it('a store that is unmounted while open is reported as missing, and nothing is written to the mount point', async () => {
    mount('-t', 'tmpfs', '-o', 'size=1m', 'tmpfs');
    const storage = await openStorage(folder);
    await storage.put('a/object', Buffer.from('x'));
    expect(spawnSync('umount', [folder]).status).toBe(0);
    const missing = { code: 'storage.missing' };
    await expect(storage.put('a/object', Buffer.from('x'))).rejects.toMatchObject(missing);
    await expect(storage.put('b/other', Buffer.from('x'))).rejects.toMatchObject(missing);
    await expect(storage.get('a/object')).rejects.toMatchObject(missing);
    await expect(listNames(storage, '')).rejects.toMatchObject(missing);
    expect(await listNames(await openStorage(folder), '')).toEqual([]);
    expect(await listTemporaryFiles(folder)).toEqual([]);
  });

  it('a subfolder on another file system is reported', async () => {
    mount('-t', 'tmpfs', '-o', 'size=1m', 'tmpfs');
    const root = await mkdtemp(path.join(tmpdir(), 'kloset-split-'));
    try {
      await mkdir(path.join(root, 'chunks'));
      expect(spawnSync('mount', ['--bind', folder, path.join(root, 'chunks')]).status).toBe(0);
      const storage = await openStorage(root);
      await expect(storage.put('chunks/a', Buffer.from('x'))).rejects.toMatchObject({
        code: 'storage.io',
        context: { system: 'EXDEV' },
      });
      expect(await listTemporaryFiles(root)).toEqual([]);
    } finally {
      spawnSync('umount', [path.join(root, 'chunks')]);
      await rm(root, { recursive: true });
    }
  });
});

needs({ program: 'prlimit' }).describe('a process with resource limits', () => {
  const root = useTemporaryRootPerTest();

  it('reports an object that exceeds its file size limit and leaves no temporary file', async () => {
    const operations = ['put:small:1000', 'put:large:3000000', 'stat:large', 'put:small-too:1000', 'list'];
    const { answers } = await runOperationsInChildProcess(root.path, operations, [
      'prlimit',
      '--fsize=1000000',
    ]);
    expect(answers).toMatchObject([
      { result: 'created' },
      { code: 'storage.too-large', retryable: false },
      { result: 'none' },
      { result: 'created' },
      { result: ['small', 'small-too'] },
    ]);
    expect(await listTemporaryFiles(root.path)).toEqual([]);
  });

  it('needs few open files, however many requests run at once', async () => {
    const { answers } = await runOperationsInChildProcess(
      root.path,
      ['crowd:500'],
      ['prlimit', '--nofile=64'],
    );
    expect(answers).toEqual([{ result: 500 }]);
  });
});

describe('with missing permissions,', () => {
  const root = useTemporaryRootPerTest();
  const isRoot = process.getuid?.() === 0;
  const unprivilegedUid = 65534;
  /** Root switches to another user. Any other user is already subject to permissions. */
  const asOther = isRoot ? [`--as-user=${unprivilegedUid}`] : [];
  const denied = { code: 'storage.denied', retryable: false };

  /** Runs operations on a store that contains one object and whose folders have the given mode. */
  async function runWithMode(mode: number, operations: readonly string[]): Promise<readonly Answer[]> {
    const storage = await openStorage(root.path);
    await storage.put('a/object', Buffer.from('x'));
    const folders = ['', 'a', '.tmp'].map((name) => path.join(root.path, name));
    try {
      for (const folder of folders.toReversed()) await chmod(folder, mode);
      return (await runOperationsInChildProcess(root.path, [...asOther, ...operations])).answers;
    } finally {
      for (const folder of folders) await chmod(folder, 0o700);
    }
  }

  it('a read-only folder can be read, and writes fail with storage.denied', async () => {
    const operations = ['get:a/object', 'list', 'put:a/new:10', 'put:a/object:10', 'delete:a/object', 'now'];
    expect(await runWithMode(0o555, operations)).toMatchObject([
      { result: 1 },
      { result: ['a/object'] },
      { ...denied, message: expect.stringContaining('put a/new') as unknown },
      { result: 'exists' },
      denied,
      denied,
    ]);
  });

  it('an inaccessible folder fails to open', async () => {
    expect(await runWithMode(0o000, ['open'])).toMatchObject([denied]);
  });

  needs('root').describe('as a second user', () => {
    it('objects can be added but those of other users cannot be deleted', async () => {
      const operations = [
        'put:a/new:10',
        'put:b/new:10',
        'put:a/object:5',
        'delete:a/object',
        'delete:a/new',
        'list',
      ];
      // In a sticky folder, every user may add files but may only delete their own.
      expect(await runWithMode(0o1777, operations)).toMatchObject([
        { result: 'created' },
        { result: 'created' },
        { result: 'exists' },
        denied,
        { result: 'deleted' },
        { result: ['a/object', 'b/new'] },
      ]);
      expect(await listTemporaryFiles(root.path)).toEqual([]);
    });

    it('a store works even if its parent folder is unreadable', async () => {
      const above = path.join(root.path, 'above');
      await mkdir(path.join(above, 'mine'), { recursive: true });
      await chmod(root.path, 0o711);
      await chmod(above, 0o711);
      await chown(path.join(above, 'mine'), unprivilegedUid, unprivilegedUid);
      const { answers } = await runOperationsInChildProcess(path.join(above, 'mine'), [
        ...asOther,
        'put:a/b:10',
        'list',
      ]);
      expect(answers).toMatchObject([{ result: 'created' }, { result: ['a/b'] }]);
    });
  });
});
