import { accessSync, close, constants, openSync, read, readFileSync, statfsSync, write } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { openAnonymousTempFile } from '@etcd-kloset/mvcc';

const [closeFile, readFile, writeFile] = [promisify(close), promisify(read), promisify(write)];

/** The size of one synchronous write to the disk. */
const PIECE_BYTES = 256 * 1024;
/** The share of the kernel's dirty page threshold that spooling may use. Other processes need the rest. */
const DIRTY_PAGE_SHARE = 0.5;

/** The largest share of free memory that a spool file may use. */
const MEMORY_SHARE = 0.25;
const TMPFS = 0x01021994;

/**
 * Chooses the default folder for a spool file of this size: shared memory if plenty is free, because it never
 * waits for other programs' disk writes, and otherwise the temporary folder.
 */
export function chooseSpoolFolder(bytes: number, sharedMemoryFolder = '/dev/shm'): string {
  try {
    accessSync(sharedMemoryFolder, constants.W_OK);
    const { bavail, bsize } = statfsSync(sharedMemoryFolder);
    const freeBytes = Math.min(bavail * bsize, process.availableMemory());
    return bytes <= freeBytes * MEMORY_SHARE ? sharedMemoryFolder : tmpdir();
  } catch {
    return tmpdir();
  }
}

/** How much written data the page cache holds, and for how long, before the kernel flushes it all at once. */
export interface PageCache {
  /** @param fileBytes how many bytes of the file the page cache already holds */
  readonly canHold: (fileBytes: number) => boolean;
  readonly keepsMs: number;
}

/**
 * The temporary file that receives a snapshot stream. It is often on the same disk as etcd's write-ahead log,
 * where a burst of writes would delay the fsync of every cluster write. So the file stays in the page cache
 * for as long as possible, which outlasts most backups. The rest is written in small pieces, each followed by
 * a pause of the same duration.
 */
export class SpoolFile {
  readonly descriptor: number;
  /**
   * A second descriptor of the file for synchronous writes. Undefined if the system cannot reopen the file.
   */
  readonly #syncDescriptor: number | undefined;
  readonly #cache: PageCache;
  readonly #flushTimer: NodeJS.Timeout;
  /** How many bytes at the start of the file were written only to the page cache. */
  #cachedBytes = 0;
  #writesToPageCacheOnly = true;
  #isClosed = false;
  #closing: Promise<void> | undefined;
  readonly #pendingWrites = new Set<Promise<void>>();
  #diskWriteQueue: Promise<void> = Promise.resolve();

  private constructor(descriptor: number, cache: PageCache) {
    this.descriptor = descriptor;
    this.#cache = cache;
    this.#syncDescriptor = reopenForSyncWrites(descriptor);
    this.#flushTimer = setTimeout(() => void this.#flushCachedBytes(), cache.keepsMs).unref();
  }

  static open(folder: string, cache: PageCache = choosePageCacheLimits(folder)): SpoolFile {
    return new SpoolFile(openAnonymousTempFile(folder), cache);
  }

  /** Writes the next bytes. The caller must not modify them until the promise resolves. */
  async write(bytes: Uint8Array, position: number): Promise<void> {
    const writePromise = this.#write(bytes, position);
    this.#pendingWrites.add(writePromise);
    try {
      await writePromise;
    } finally {
      this.#pendingWrites.delete(writePromise);
    }
  }

  async #write(bytes: Uint8Array, position: number): Promise<void> {
    this.#writesToPageCacheOnly &&=
      this.#syncDescriptor === undefined || this.#cache.canHold(this.#cachedBytes + bytes.length);
    if (this.#writesToPageCacheOnly) {
      this.#cachedBytes = position + bytes.length;
      await writeAll(this.descriptor, bytes, position);
      return;
    }
    for (let offset = 0; offset < bytes.length; offset += PIECE_BYTES)
      await this.#writePieceToDiskThrottled(
        () => bytes.subarray(offset, offset + PIECE_BYTES),
        position + offset,
      );
  }

  /** Closes the file, dropping writes that have not started. It is safe to call more than once. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#flushTimer);
    await Promise.allSettled([...this.#pendingWrites, this.#diskWriteQueue]);
    if (this.#syncDescriptor !== undefined) await closeFile(this.#syncDescriptor);
    await closeFile(this.descriptor);
  }

  /** Writes one piece to disk. Pieces from all callers are serialised. */
  #writePieceToDiskThrottled(
    getPiece: () => Uint8Array | Promise<Uint8Array>,
    position: number,
  ): Promise<void> {
    this.#diskWriteQueue = this.#diskWriteQueue.then(async () => {
      if (this.#isClosed) return;
      const startedAt = performance.now();
      await writeAll(this.#syncDescriptor!, await getPiece(), position);
      await pause(performance.now() - startedAt);
    });
    return this.#diskWriteQueue;
  }

  /** Writes the cached bytes to disk slowly, shortly before the kernel would flush them at full speed. */
  async #flushCachedBytes(): Promise<void> {
    if (this.#syncDescriptor === undefined) return;
    this.#writesToPageCacheOnly = false;
    // Wait for pending writes, or their old content would be read back and written over them.
    await Promise.allSettled(this.#pendingWrites);
    const rereadBuffer = Buffer.allocUnsafe(PIECE_BYTES);
    for (let offset = 0; offset < this.#cachedBytes && !this.#isClosed; offset += PIECE_BYTES) {
      const length = Math.min(PIECE_BYTES, this.#cachedBytes - offset);
      const rereadPiece = async (): Promise<Uint8Array> => {
        const { bytesRead } = await readFile(this.descriptor, rereadBuffer, 0, length, offset);
        return rereadBuffer.subarray(0, bytesRead);
      };
      // Ignore disk errors here. Every later read of the file is verified, and reports them.
      await this.#writePieceToDiskThrottled(rereadPiece, offset).catch(() => undefined);
    }
  }
}

function reopenForSyncWrites(descriptor: number): number | undefined {
  try {
    return openSync(`/proc/self/fd/${descriptor}`, constants.O_WRONLY | constants.O_DSYNC);
  } catch {
    return undefined;
  }
}

async function writeAll(descriptor: number, bytes: Uint8Array, position: number): Promise<void> {
  for (let totalBytesWritten = 0; totalBytesWritten < bytes.length;) {
    const { bytesWritten } = await writeFile(
      descriptor,
      bytes,
      totalBytesWritten,
      bytes.length - totalBytesWritten,
      position + totalBytesWritten,
    );
    totalBytesWritten += bytesWritten;
  }
}

function choosePageCacheLimits(folder: string): PageCache {
  const isTmpfs = statfsSync(folder).type === TMPFS;
  return isTmpfs ? { canHold: () => true, keepsMs: 2 ** 31 - 1 } : readSystemPageCacheLimits();
}

/**
 * By default, Linux starts writing back when a tenth of the memory (or of a container's limit) is dirty, or
 * after 30 s.
 */
function readSystemPageCacheLimits(): PageCache {
  const memoryLimitBytes = process.constrainedMemory();
  const dirtyBackgroundPercent = readProcNumber('/proc/sys/vm/dirty_background_ratio') ?? 10;
  const maxCachedSpoolBytes =
    memoryLimitBytes > 0 ? (memoryLimitBytes * dirtyBackgroundPercent * DIRTY_PAGE_SHARE) / 100 : Infinity;
  return {
    canHold: (fileBytes) => fileBytes <= maxCachedSpoolBytes && hasFewDirtyPages(),
    keepsMs: ((readProcNumber('/proc/sys/vm/dirty_expire_centisecs') ?? 3000) * 10 * 2) / 3,
  };
}

function hasFewDirtyPages(): boolean {
  const vmstat = readProcFile('/proc/vmstat');
  const readPageCount = (name: string): number =>
    Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(vmstat)?.[1]);
  const maxDirtyPages = readPageCount('nr_dirty_background_threshold');
  // The threshold is unknown on other systems, and on kernels that do not report it.
  return Number.isNaN(maxDirtyPages) || readPageCount('nr_dirty') < maxDirtyPages * DIRTY_PAGE_SHARE;
}

function readProcNumber(file: string): number | undefined {
  const text = readProcFile(file);
  return text === '' ? undefined : Number(text);
}

function readProcFile(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
