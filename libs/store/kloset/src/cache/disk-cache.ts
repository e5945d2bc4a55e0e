import { randomBytes } from 'node:crypto';
import { constants } from 'node:fs';
import { lstat, open, readdir, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { chownFile, createFolderInheritingOwner } from '@etcd-kloset/storage';
import { type ObjectKind, parseObjectName } from '../format/object-names.ts';

/**
 * A local cache for the immutable objects of one store. A cached object may no longer exist in the store, and
 * callers must verify cached bytes like any others.
 *
 * No method throws for a problem with the cache. A broken cache behaves as if it were empty.
 */
export interface ObjectCache {
  /** @param maxBytes a larger entry is treated as missing */
  get(name: string, maxBytes?: number): Promise<Buffer | undefined>;
  /** Stores an object in its encrypted form. Kinds that are not cached are ignored. */
  put(name: string, parts: Uint8Array | readonly Uint8Array[]): Promise<void>;
  /** Removes an entry that failed verification or was deleted from the store. */
  evict(name: string): Promise<void>;
}

/**
 * The cached object kinds, which are the metadata that every backup reads. Chunks are not cached, because they are much
 * larger and backups never read them.
 */
const CACHED_KINDS: ReadonlySet<ObjectKind> = new Set<ObjectKind>([
  'journal',
  'table',
  'snapshot',
  'note',
  'config',
  // Other markers are not cached, because they can be replaced by different content under the same name.
  'forgotten',
  'report',
  'doomed',
]);

/** Entries that hold only the first part of an object. */
const PARTIAL_OBJECTS = /\/(key-sections|followed-heads)\//;

export function isCacheable(name: string): boolean {
  return (
    isSummariesOrKeyListEntry(name) ||
    PARTIAL_OBJECTS.test(name) ||
    CACHED_KINDS.has(parseObjectName(name).kind)
  );
}

/** Entries that replace many reads with one. They are worth caching even for a local store. */
function isSummariesOrKeyListEntry(name: string): boolean {
  return name.endsWith('/summaries') || name.includes('/key-lists/');
}

const DEFAULT_CACHE_BYTES = 1024 ** 3;

export interface DiskCacheOptions {
  /** Created with mode 0700 if it is missing. Several stores and processes can share one folder. */
  readonly folder: string;
  /** The size limit of the whole folder, in bytes. Default: 1 GiB. */
  readonly maxBytes?: number | undefined;
  /** The store is on this machine, so plain copies of its objects are not cached. Default: false. */
  readonly isBesideStore?: boolean | undefined;
  /** Called once if the folder cannot be used. */
  readonly warn: (sentence: string) => void;
}

/** A read updates an entry's last-used time at most this often, to avoid needless disk writes. */
const TOUCHED_EVERY_MS = 60 * 60 * 1000;

/** The largest fraction of the cache that one entry may use. A larger entry would evict too many others. */
const LARGEST_SHARE = 1 / 4;

/**
 * Creates a cache that keeps objects under their own names in `<folder>/<store>`, and evicts the least
 * recently used.
 *
 * @param storeId the store's id, which keeps the entries of different stores apart
 */
export function createDiskCache(
  storeId: string,
  { folder, maxBytes = DEFAULT_CACHE_BYTES, isBesideStore: isStoreLocal = false, warn }: DiskCacheOptions,
): ObjectCache {
  const shouldCache = isStoreLocal ? isSummariesOrKeyListEntry : isCacheable;
  let isCacheDisabled = false;
  /** The folder's size at the last scan, plus the bytes written since. Undefined before the first scan. */
  let totalBytes: number | undefined;
  let evictionPromise: Promise<void> | undefined;
  const getEntryPath = (name: string): string => path.join(folder, storeId, name);

  function disableCache(error: unknown): void {
    if (isCacheDisabled) return;
    isCacheDisabled = true;
    warn(
      `The cache folder ${folder} cannot be used (${(error as Error).message}), so everything is read from the store.`,
    );
  }

  async function evictIfFull(addedBytes: number): Promise<void> {
    totalBytes = totalBytes === undefined ? undefined : totalBytes + addedBytes;
    if (totalBytes !== undefined && totalBytes <= maxBytes) return;
    // Concurrent writes share one eviction pass.
    evictionPromise ??= evictOldest(folder, maxBytes).then((remainingBytes) => {
      totalBytes = remainingBytes;
      evictionPromise = undefined;
    });
    await evictionPromise;
  }

  return {
    async get(name, mostBytes = maxBytes) {
      if (isCacheDisabled || !shouldCache(name)) return undefined;
      try {
        return await readEntry(getEntryPath(name), Math.min(maxBytes, mostBytes));
      } catch (error) {
        if (getErrorCode(error) !== 'ENOENT') disableCache(error);
        return undefined;
      }
    },

    async put(name, parts) {
      if (isCacheDisabled || !shouldCache(name)) return;
      const buffers = parts instanceof Uint8Array ? [parts] : parts;
      const size = buffers.reduce((sum, part) => sum + part.byteLength, 0);
      if (size > maxBytes * LARGEST_SHARE) return;
      try {
        await writeEntry(getEntryPath(name), buffers);
        await evictIfFull(size);
      } catch (error) {
        disableCache(error);
      }
    },

    async evict(name) {
      if (isCacheDisabled || !shouldCache(name)) return;
      await rm(getEntryPath(name), { force: true }).catch(disableCache);
    },
  };
}

/** Reads only a regular file within the size limit, and does not follow symbolic links. */
async function readEntry(filePath: string, maxBytes: number): Promise<Buffer | undefined> {
  const handle = await open(filePath, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const fileStats = await handle.stat();
    if (!fileStats.isFile() || fileStats.size > maxBytes) return undefined;
    const bytes = await handle.readFile();
    const now = Date.now();
    if (now - fileStats.mtimeMs > TOUCHED_EVERY_MS) {
      // A failure is harmless, because nothing is evicted from a read-only folder.
      await handle.utimes(now / 1000, now / 1000).catch(() => undefined);
    }
    return bytes;
  } finally {
    await handle.close();
  }
}

/** Writes atomically, but without fsync. An entry that a power cut corrupts simply fails verification. */
async function writeEntry(filePath: string, parts: readonly Uint8Array[]): Promise<void> {
  const temporaryPath = `${filePath}.${randomBytes(6).toString('hex')}.tmp`;
  const inheritedFileOwner = await createFolderInheritingOwner(path.dirname(filePath), 0o700);
  try {
    const handle = await open(temporaryPath, 'wx', 0o600);
    try {
      await handle.writeFile(parts);
      if (inheritedFileOwner !== undefined) await chownFile(handle, inheritedFileOwner);
    } finally {
      await handle.close();
    }
    await rename(temporaryPath, filePath);
  } catch (error) {
    await rm(temporaryPath, { force: true }).catch(() => undefined);
    throw error;
  }
}

function getErrorCode(error: unknown): unknown {
  return (error as { code?: unknown }).code;
}

/**
 * Eviction shrinks the cache to this fraction of its limit, so that the next write does not trigger another
 * pass.
 */
const EVICTION_TARGET = 0.9;

/** A temporary file older than this was left by a process that died. */
const ABANDONED_MS = 60 * 60 * 1000;

interface CacheEntry {
  readonly file: string;
  readonly size: number;
  readonly usedMs: number;
}

/**
 * Measures a cache folder and, if it exceeds `maxBytes`, removes the least recently used entries. It touches
 * only files that are named like cache entries, in case the user pointed it at the wrong folder.
 *
 * @returns the remaining size in bytes
 */
async function evictOldest(folder: string, maxBytes: number): Promise<number> {
  const cacheEntries: CacheEntry[] = [];
  let totalBytes = 0;
  for await (const entry of scanEntriesAndDeleteStaleTemps(folder)) {
    cacheEntries.push(entry);
    totalBytes += entry.size;
  }
  if (totalBytes <= maxBytes) return totalBytes;
  cacheEntries.sort((a, b) => a.usedMs - b.usedMs);
  for (const { file: filePath, size } of cacheEntries) {
    if (totalBytes <= maxBytes * EVICTION_TARGET) break;
    await rm(filePath, { force: true });
    totalBytes -= size;
  }
  return totalBytes;
}

async function* scanEntriesAndDeleteStaleTemps(folder: string): AsyncGenerator<CacheEntry> {
  for (const storeId of await readdir(folder)) {
    if (!/^[0-9a-f]{32}$/.test(storeId)) continue;
    const storeCacheFolder = path.join(folder, storeId);
    for (const dirent of await readdir(storeCacheFolder, { recursive: true, withFileTypes: true })) {
      if (!dirent.isFile()) continue;
      const filePath = path.join(dirent.parentPath, dirent.name);
      const name = path.relative(storeCacheFolder, filePath).split(path.sep).join('/');
      const nameWithoutTempSuffix = name.replace(/\.[0-9a-f]{12}\.tmp$/, '');
      if (!isCacheable(nameWithoutTempSuffix)) continue;
      // Another process may have removed the file since the folder was listed.
      const fileStats = await lstat(filePath).catch(() => undefined);
      if (fileStats === undefined) continue;
      if (nameWithoutTempSuffix === name)
        yield { file: filePath, size: fileStats.size, usedMs: fileStats.mtimeMs };
      else if (Date.now() - fileStats.mtimeMs > ABANDONED_MS) await rm(filePath, { force: true });
    }
  }
}
