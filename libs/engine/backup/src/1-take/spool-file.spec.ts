import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { readFully } from '@etcd-kloset/mvcc';
import { type PageCache, SpoolFile, chooseSpoolFolder } from './spool-file.ts';

const MIB = 1024 * 1024;
const SIZE = 8 * MIB;
const bytes = Buffer.alloc(SIZE, 'what the stream brought ');

describe('the spool file', () => {
  let folder: string;
  beforeAll(() => {
    // Use /var/tmp, which is on a disk. /tmp may be in memory.
    folder = mkdtempSync('/var/tmp/etcd-kloset-spool-');
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  /** Writes and verifies the test data, and returns how many bytes never reached the disk. */
  async function spared(cache: PageCache, meanwhile = 0): Promise<number> {
    const file = SpoolFile.open(folder, cache);
    await Promise.all(
      Array.from({ length: SIZE / MIB }, (_, i) =>
        file.write(bytes.subarray(i * MIB, (i + 1) * MIB), i * MIB),
      ),
    );
    await sleep(meanwhile);
    const read = Buffer.alloc(SIZE);
    readFully(file.descriptor, read, 0);
    expect(read.equals(bytes)).toBe(true);
    const before = cancelled();
    await file.close();
    return cancelled() - before;
  }

  it('does not write to disk while the page cache can hold it', async () => {
    expect(await spared({ canHold: () => true, keepsMs: 60_000 })).toBeGreaterThan(SIZE / 2);
  });

  it('writes to disk whatever the page cache cannot hold', async () => {
    const half = await spared({ canHold: (ours) => ours <= SIZE / 2, keepsMs: 60_000 });
    expect(half).toBeLessThanOrEqual(SIZE / 2);
    expect(await spared({ canHold: () => false, keepsMs: 60_000 })).toBe(0);
  });

  it('is written in small pieces before the kernel would flush all of it at once', async () => {
    expect(await spared({ canHold: () => true, keepsMs: 1 }, 1000)).toBeLessThan(SIZE);
  });

  it('preserves writes that are in flight when that begins', async () => {
    const file = SpoolFile.open(folder, { canHold: () => true, keepsMs: 1 });
    const part = Buffer.alloc(4 * SIZE, 1);
    const due = performance.now() + 2;
    while (performance.now() < due);
    // The kernel may complete writes in any order.
    await Promise.all([file.write(part, part.length), file.write(part, 0)]);
    await sleep(20);
    const read = Buffer.alloc(part.length);
    readFully(file.descriptor, read, 0);
    await file.close();
    expect(read.equals(part)).toBe(true);
  });

  it('goes to shared memory if plenty is free, and otherwise to the temporary folder', () => {
    // Any folder can stand in for /dev/shm, because only its free space and the free memory matter.
    expect(chooseSpoolFolder(1, folder)).toBe(folder);
    expect(chooseSpoolFolder(2 ** 50, folder)).toBe(tmpdir());
    expect(chooseSpoolFolder(1, path.join(folder, 'not-there'))).toBe(tmpdir());
  });

  it('can be closed while writes are pending', async () => {
    const file = SpoolFile.open(folder, { canHold: () => false, keepsMs: 60_000 });
    const writing = file.write(bytes, 0);
    await file.close();
    await expect(writing).resolves.toBeUndefined();
  });
});

/** The bytes that the kernel never wrote to disk because their file was deleted first. */
function cancelled(): number {
  return Number(/^cancelled_write_bytes: (\d+)$/m.exec(readFileSync('/proc/self/io', 'utf8'))?.[1]);
}
