import { rm } from 'node:fs/promises';
import path from 'node:path';
import * as fc from 'fast-check';
import { listNames } from '../conformance/check.ts';
import { isStorageError } from '../storage-error.ts';
import { openLocal } from './open-local.ts';
import { temporaryFolderName } from './file-tree.ts';
import { systemError } from './testing/system-error.ts';
import { listTemporaryFiles, useTemporaryRootPerTest } from './testing/temporary-root.ts';
import { type DiskCall, withDiskHook } from './testing/disk-with-hooks.ts';
import { type DiskFile } from './disk.ts';
import { writeParts } from './put-object.ts';

describe('writeParts', () => {
  it('writes every byte in order despite short writes', async () => {
    const parts = fc.array(fc.uint8Array({ maxLength: 50 }), { maxLength: 30 });
    await fc.assert(
      fc.property(parts, fc.integer({ min: 1, max: 60 }), async (all, mostAtOnce) => {
        const { file, written } = sink(mostAtOnce);
        await writeParts(file, all, undefined);
        expect(written().equals(Buffer.concat(all))).toBe(true);
      }),
    );
  });

  it('passes at most 1,024 buffers per system call', async () => {
    const { file, written, longestCall } = sink(Infinity);
    const parts = Array.from({ length: 5000 }, (_, at) => Buffer.from([at & 255]));
    await writeParts(file, parts, undefined);
    expect(written().equals(Buffer.concat(parts))).toBe(true);
    expect(longestCall()).toBe(1024);
  });

  it('stops between two calls when it is aborted', async () => {
    const controller = new AbortController();
    const { file, written } = sink(1000);
    const watched = {
      writev: async (parts: Uint8Array[]) => {
        const result = await file.writev(parts);
        if (written().byteLength === 5000) controller.abort(new Error('enough'));
        return result;
      },
    } as unknown as DiskFile;
    await expect(writeParts(watched, [Buffer.alloc(100_000)], controller.signal)).rejects.toThrow('enough');
    expect(written().byteLength).toBe(5000);
  });
});

const name = 'clusters/a/chunks/object';
const bytes = Buffer.alloc(200_000, 'bytes');

/** The calls of one put into a new store, in order. */
async function recordPutCalls(root: string): Promise<DiskCall[]> {
  const calls: DiskCall[] = [];
  const storage = await openLocal(
    root,
    {},
    withDiskHook((call) => void calls.push(call)),
  );
  calls.length = 0;
  await storage.put(name, bytes);
  await storage.delete(name);
  return calls.slice(0, calls.lastIndexOf('syncFolder', calls.lastIndexOf('unlink')) + 1);
}

describe('a put', () => {
  const root = useTemporaryRootPerTest();

  it('makes all the system calls that the following tests make fail', async () => {
    const calls = await recordPutCalls(root.path);
    for (const call of [
      'create',
      'write',
      'chmod',
      'sync',
      'close',
      'makeFolder',
      'link',
      'unlink',
      'syncFolder',
    ]) {
      expect(calls).toContain(call);
    }
  });

  /** Fails a put at its `at`-th system call, in a new store. Returns false if the put makes fewer calls. */
  async function breakAt(at: number, code: string, forGood: boolean): Promise<boolean> {
    const folder = path.join(root.path, `${code}-${forGood}-${at}`);
    await openLocal(folder, { create: true });
    let count = -1;
    let broken = '';
    const disk = withDiskHook((call) => {
      if (count < 0) return;
      count += 1;
      if (count === at || (forGood && count > at)) {
        broken ||= call;
        throw systemError(code, call);
      }
    });
    const storage = await openLocal(folder, {}, disk);
    count = 0;
    const outcome = await storage.put(name, bytes).catch((error: unknown) => error);
    count = -1;

    if (broken === '') {
      expect(outcome).toBe('created');
      return false;
    }
    // The object may exist after a failure only if it was already linked, and then it must be complete.
    if (outcome !== 'created') expect([broken, isStorageError(outcome)]).toEqual([broken, true]);
    const reader = await openLocal(folder, {});
    const visible = await listNames(reader, '');
    if (visible.length > 0) {
      expect(visible).toEqual([name]);
      expect((await reader.get(name)).equals(bytes)).toBe(true);
    }
    if (!forGood && broken !== 'unlink') {
      expect([broken, await listTemporaryFiles(folder)]).toEqual([broken, []]);
    }

    expect(await storage.put(name, bytes)).toBe(visible.length > 0 ? 'exists' : 'created');
    expect((await reader.get(name)).equals(bytes)).toBe(true);
    return true;
  }

  it.each(['ENOSPC', 'EIO', 'EDQUOT', 'ESTALE', 'EROFS'])(
    'that fails with %s at any call leaves a complete object or nothing, cleans up, and can be repeated',
    async (code) => {
      let at = 1;
      while (await breakAt(at, code, false)) at += 1;
      expect(at).toBeGreaterThan(15);
    },
  );

  it('whose process dies at any call leaves a complete object or nothing', async () => {
    let at = 1;
    while (await breakAt(at, 'EIO', true)) at += 1;
    expect(at).toBeGreaterThan(15);
  });

  it('that is aborted in the middle leaves nothing', async () => {
    const controller = new AbortController();
    const disk = withDiskHook((call) => {
      if (call === 'write') controller.abort(new Error('enough'));
    });
    const storage = await openLocal(root.path, {}, disk);
    const many = Array.from({ length: 2000 }, () => bytes.subarray(0, 100));
    await expect(storage.put(name, many, { signal: controller.signal })).rejects.toThrow('enough');
    expect(await listNames(storage, '')).toEqual([]);
    expect(await listTemporaryFiles(root.path)).toEqual([]);
  });

  it('to a full disk reports a non-retryable error with advice', async () => {
    const full = withDiskHook((call) => {
      if (call === 'write') throw systemError('ENOSPC', 'write');
    });
    const storage = await openLocal(root.path, {}, full);
    await expect(storage.put('a/b', bytes)).rejects.toMatchObject({
      code: 'storage.full',
      retryable: false,
      message: expect.stringMatching(/^Could not put a\/b in file:.*no space/) as unknown,
      advice: expect.stringContaining('space') as unknown,
      context: { system: 'ENOSPC' },
    });
    expect(await listNames(storage, '')).toEqual([]);
  });

  it('whose folder was removed meanwhile is retried and succeeds', async () => {
    let removals = 0;
    const disk = withDiskHook(async (call) => {
      if (call !== 'link' || removals > 0) return;
      removals += 1;
      await rm(path.join(root.path, 'clusters'), { recursive: true });
    });
    const storage = await openLocal(root.path, {}, disk);
    expect(await storage.put(name, bytes)).toBe('created');
    expect(removals).toBe(1);
    expect((await storage.get(name)).equals(bytes)).toBe(true);
    expect(await listTemporaryFiles(root.path)).toEqual([]);
  });

  it('whose temporary folder was removed is retried and succeeds', async () => {
    const storage = await openLocal(root.path, {});
    await storage.put('first', bytes);
    await rm(path.join(root.path, temporaryFolderName), { recursive: true });
    expect(await storage.put('second', bytes)).toBe('created');
  });

  it('that loses the reply to its link still returns "created"', async () => {
    let lost = false;
    const real = withDiskHook(() => undefined);
    const storage = await openLocal(
      root.path,
      {},
      {
        ...real,
        async link(existing, target) {
          await real.link(existing, target);
          // Simulate NFS: the server creates the link, the reply is lost, and the client repeats the request.
          lost = true;
          await real.link(existing, target);
        },
      },
    );
    expect(await storage.put(name, bytes)).toBe('created');
    expect(lost).toBe(true);
  });

  it('of an object that is repeatedly created and deleted reports a retryable error', async () => {
    const taken = withDiskHook((call) => {
      if (call === 'link') throw systemError('EEXIST', 'link');
    });
    const storage = await openLocal(root.path, {}, taken);
    await expect(storage.put(name, bytes)).rejects.toMatchObject({ code: 'storage.busy', retryable: true });
    expect(await listTemporaryFiles(root.path)).toEqual([]);
  });

  it.each(['EPERM', 'ENOTSUP', 'ENOSYS'])(
    'reports that hard links are unsupported (%s), and no store can be created there',
    async (code) => {
      const disk = withDiskHook((call) => {
        if (call === 'link') throw systemError(code, 'link');
      });
      const storage = await openLocal(root.path, {}, disk);
      await expect(storage.put(name, bytes)).rejects.toMatchObject({
        code: 'storage.no-hard-links',
        retryable: false,
        advice: expect.stringContaining('can still be read') as unknown,
      });
      expect(await listNames(storage, '')).toEqual([]);
      expect(await listTemporaryFiles(root.path)).toEqual([]);

      const fresh = path.join(root.path, 'fresh');
      await expect(openLocal(fresh, { create: true }, disk)).rejects.toMatchObject({
        code: 'storage.no-hard-links',
      });
      await expect(openLocal(fresh, {})).rejects.toMatchObject({ code: 'storage.missing' });
    },
  );

  it('reports that its folder cannot be created, as in /proc', async () => {
    const disk = withDiskHook((call, folder) => {
      if (call === 'makeFolder' && folder.endsWith('fresh')) throw systemError('ENOENT', 'mkdir');
    });
    const opening = openLocal(path.join(root.path, 'fresh'), { create: true }, disk);
    await expect(opening).rejects.toMatchObject({
      code: 'storage.missing',
      message: expect.stringContaining('cannot be created') as unknown,
      advice: expect.stringContaining('that you can write to') as unknown,
    });
  });

  it('succeeds on a file system without modes, where chmod fails', async () => {
    const disk = withDiskHook((call) => {
      if (call === 'chmod') throw systemError('ENOTSUP', 'fchmod');
    });
    const storage = await openLocal(root.path, {}, disk);
    expect(await storage.put(name, bytes)).toBe('created');
  });

  it('succeeds where folders cannot be flushed, without claiming durableFolders', async () => {
    const disk = withDiskHook((call) => {
      if (call === 'syncFolder') throw systemError('EINVAL', 'fsync');
    });
    const storage = await openLocal(root.path, {}, disk);
    expect(storage.capabilities.durableFolders).toBe(false);
    expect(await storage.put(name, bytes)).toBe('created');
    await storage.delete(name);
  });
});

/** A fake file that accepts at most `mostAtOnce` bytes per call. */
function sink(mostAtOnce: number): { file: DiskFile; written: () => Buffer; longestCall: () => number } {
  const taken: Buffer[] = [];
  let longestCall = 0;
  const file = {
    writev: (parts: Uint8Array[]) => {
      longestCall = Math.max(longestCall, parts.length);
      const some = Buffer.concat(parts).subarray(0, mostAtOnce);
      taken.push(Buffer.from(some));
      return Promise.resolve({ bytesWritten: some.byteLength, buffers: parts });
    },
  };
  return {
    file: file as unknown as DiskFile,
    written: () => Buffer.concat(taken),
    longestCall: () => longestCall,
  };
}
