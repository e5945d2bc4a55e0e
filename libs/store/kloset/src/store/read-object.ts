import { getHeapStatistics } from 'node:v8';
import { Semaphore } from '@etcd-kloset/timing';
import {
  isStorageError,
  type ListOptions,
  type ObjectInfo,
  type ObjectVersion,
  type Storage,
  StorageError,
} from '@etcd-kloset/storage';
import { isObjectError, REPAIR_ADVICE, KlosetStoreError } from '../errors.ts';
import { type Store } from './store.ts';

/**
 * Verifies and parses an object's bytes. It throws a KlosetStoreError if they are not the expected object,
 * and may then be called again with bytes from another source.
 */
export type Verify<T> = (bytes: Buffer) => T | Promise<T>;

/** The size limits for an object whose size is not known in advance. */
export interface SizeRange {
  /**
   * The size limit in bytes for the first read, which is enough for nearly all intact objects. A larger object
   * is read again, after memory has been reserved for `most` bytes.
   */
  readonly usual: number;
  /** The size limit in bytes for an object that is larger than `usual`. */
  readonly most: number;
}

/**
 * Reads an object from the first source whose bytes pass `verify`: the local cache, the store, or (if
 * `onRecovered` is set) an older version. No source is trusted.
 *
 * @param maxBytes a larger object counts as corrupt. This much memory is reserved; see `withMemoryBudget`
 * @param verify must not read other objects
 * @throws the error of the current object in the store: KlosetStoreError, StorageError
 */
export async function readObject<T>(
  store: Pick<Store, 'storage' | 'cache' | 'onRecovered'>,
  name: string,
  maxBytes: number | SizeRange,
  verify: Verify<T>,
  signal?: AbortSignal,
): Promise<T> {
  const { usual: firstReadLimitBytes, most: absoluteLimitBytes } =
    typeof maxBytes === 'number' ? { usual: maxBytes, most: maxBytes } : maxBytes;
  const readUpTo = (limit: number): Promise<T | typeof EXCEEDS_LIMIT> =>
    withMemoryBudget(store.storage.url, limit, () =>
      readWithinSizeLimit(store, name, { limit, most: absoluteLimitBytes, signal }, verify),
    );
  const result = await readUpTo(firstReadLimitBytes);
  return result === EXCEEDS_LIMIT ? ((await readUpTo(absoluteLimitBytes)) as T) : result;
}

const EXCEEDS_LIMIT = Symbol('larger than was looked for');

/** @param bounds an object larger than `limit` is not read. `most` is its absolute size limit */
async function readWithinSizeLimit<T>(
  store: Pick<Store, 'storage' | 'cache' | 'onRecovered'>,
  name: string,
  bounds: { readonly limit: number; readonly most: number; readonly signal: AbortSignal | undefined },
  verify: Verify<T>,
): Promise<T | typeof EXCEEDS_LIMIT> {
  const { limit: readLimitBytes, most: absoluteLimitBytes, signal } = bounds;
  const cachedValue = await readFromCache(store, name, readLimitBytes, verify);
  if (cachedValue !== undefined) return cachedValue.result;
  try {
    const bytes = await readUnverifiedObject(store, name, readLimitBytes, signal);
    const result = await verify(bytes);
    await store.cache?.put(name, bytes);
    return result;
  } catch (error) {
    if (readLimitBytes < absoluteLimitBytes && isTooLargeError(error)) return EXCEEDS_LIMIT;
    // Also try older versions if the storage refuses the read. An attacker can overwrite an object with an
    // unreadable one, using a cold storage class or their own encryption key.
    if (store.onRecovered === undefined || !isObjectError(error)) throw error;
    // An older version may be of any allowed size, so first reserve memory for the maximum.
    if (readLimitBytes < absoluteLimitBytes) return EXCEEDS_LIMIT;
    const intactVersion = await findIntactVersion(store.storage, name, verify, {
      maxBytes: absoluteLimitBytes,
      signal,
    });
    if (intactVersion === undefined) throw error;
    if (!('result' in intactVersion)) throw addColdVersionHint(error, intactVersion);
    const { version: versionId, modified, result } = intactVersion;
    store.onRecovered({
      name,
      was: error.code === 'object.missing' ? 'deleted' : 'overwritten',
      version: versionId,
      modified,
    });
    return result;
  }
}

/** Adds to an error that the object has an older version in cold storage. */
function addColdVersionHint(
  error: KlosetStoreError | StorageError,
  frozenVersion: FrozenVersion,
): KlosetStoreError | StorageError {
  // If the current version is in cold storage too, it may well be intact.
  if (error.code === 'storage.frozen') return error;
  const message = `${error.message.replace(/\.$/, '')}. ${describeColdVersion(frozenVersion)}`;
  const options = { advice: frozenVersion.advice ?? error.advice, context: error.context, cause: error };
  return error instanceof StorageError
    ? new StorageError(error.code, message, options)
    : new KlosetStoreError(error.code, message, options);
}

/** Writes an object to the store and to the cache. */
export async function putObject(
  { storage, cache }: Pick<Store, 'storage' | 'cache'>,
  name: string,
  parts: Uint8Array | readonly Uint8Array[],
): Promise<'created' | 'exists'> {
  const outcome = await storage.put(name, parts);
  // An object that already existed may have different bytes, so do not cache ours.
  if (outcome === 'created') await cache?.put(name, parts);
  return outcome;
}

async function readFromCache<T>(
  { cache }: Pick<Store, 'cache'>,
  name: string,
  maxBytes: number,
  verify: Verify<T>,
): Promise<{ readonly result: T } | undefined> {
  const bytes = await cache?.get(name, maxBytes);
  if (bytes === undefined) return undefined;
  try {
    return { result: await verify(bytes) };
  } catch (error) {
    if (!(error instanceof KlosetStoreError)) throw error;
    await cache?.evict(name);
    return undefined;
  }
}

/**
 * Reads the current version of an object from the storage, without verifying it.
 *
 * @param maxBytes protects against an oversized object that would exhaust memory
 * @throws KlosetStoreError `object.missing` and `object.rotten` instead of the storage's not-found and
 * too-large
 */
export async function readUnverifiedObject(
  { storage }: Pick<Store, 'storage'>,
  name: string,
  maxBytes: number,
  signal?: AbortSignal,
): Promise<Buffer> {
  try {
    return await storage.get(name, undefined, { maxBytes, signal });
  } catch (error) {
    if (error instanceof StorageError && error.code === 'storage.not-found') throw missingError(name, error);
    if (error instanceof StorageError && error.code === 'storage.too-large')
      throw tooLargeError(name, maxBytes, error);
    throw error;
  }
}

/** Whether `readUnverifiedObject` failed because the object exceeds `maxBytes`. */
function isTooLargeError(error: unknown): boolean {
  const { cause } = error as { readonly cause?: unknown };
  return cause instanceof StorageError && cause.code === 'storage.too-large';
}

function tooLargeError(name: string, maxBytes: number, cause: unknown): KlosetStoreError {
  return new KlosetStoreError(
    'object.rotten',
    `${name} is damaged: it has more than the ${maxBytes} bytes that are allowed.`,
    {
      advice: REPAIR_ADVICE,
      context: { object: name },
      cause,
    },
  );
}

function missingError(name: string, cause: unknown): KlosetStoreError {
  return new KlosetStoreError('object.missing', `${name} is missing from the store.`, {
    advice: REPAIR_ADVICE,
    context: { object: name },
    cause,
  });
}

interface IntactVersion<T> {
  readonly version: string;
  readonly modified: Date;
  readonly result: T;
}

/** An older version in cold storage, which must be retrieved before it can be verified. */
interface FrozenVersion {
  readonly version: string;
  readonly modified: Date;
  /** The storage's instructions for retrieving it. */
  readonly advice: string | undefined;
}

/**
 * Only this many of the oldest and of the newest versions are tried, because an attacker can create
 * thousands. Objects are written once, so the oldest version is normally the genuine one.
 */
const TRIED_FROM_EACH_END = 8;

/**
 * Searches the older versions of an object for one that passes `verify`.
 *
 * @returns an intact version, or else the oldest one in cold storage, or else undefined
 * @throws StorageError if the storage is unavailable; the signal's reason
 */
export async function findIntactVersion<T>(
  storage: Storage,
  name: string,
  verify: Verify<T>,
  { maxBytes, signal }: { readonly maxBytes: number; readonly signal?: AbortSignal | undefined },
): Promise<IntactVersion<T> | FrozenVersion | undefined> {
  const { versions } = storage;
  if (versions === undefined) return undefined;
  const listedVersions = await catchPermanentError(() => versions.list(name, { signal }));
  if (listedVersions instanceof StorageError) return undefined;
  let frozenVersion: FrozenVersion | undefined;
  for (const { version: versionId, modified } of selectVersionsToTry(listedVersions, maxBytes)) {
    const bytesOrError = await catchPermanentError(() => versions.get(name, versionId, { maxBytes, signal }));
    if (bytesOrError instanceof StorageError) {
      if (bytesOrError.code === 'storage.frozen')
        frozenVersion ??= { version: versionId, modified, advice: bytesOrError.advice };
      continue;
    }
    try {
      return { version: versionId, modified, result: await verify(bytesOrError) };
    } catch (error) {
      if (!(error instanceof KlosetStoreError)) throw error;
    }
  }
  return frozenVersion;
}

export function describeColdVersion({ version: versionId, modified }: FrozenVersion): string {
  return `Its older version ${versionId} of ${modified.toISOString()} exists, but is in cold storage.`;
}

/** Returns the oldest versions first and then the newest, without the current one. */
function selectVersionsToTry(newestFirst: readonly ObjectVersion[], maxBytes: number): ObjectVersion[] {
  const olderVersions = newestFirst.filter(({ isCurrent, size }) => !isCurrent && size <= maxBytes);
  const oldestVersions = olderVersions.slice(-TRIED_FROM_EACH_END).reverse();
  return [
    ...oldestVersions,
    ...olderVersions
      .slice(0, Math.max(0, olderVersions.length - oldestVersions.length))
      .slice(0, TRIED_FROM_EACH_END),
  ];
}

/**
 * Returns a permanent storage error instead of throwing it, so that the caller can report the object's
 * original error.
 */
async function catchPermanentError<T>(request: () => Promise<T>): Promise<T | StorageError> {
  try {
    return await request();
  } catch (error) {
    if (isStorageError(error) && !error.retryable) return error;
    throw error;
  }
}

/** Objects up to this size bypass the memory budget. That is nearly everything except chunks and tables. */
export const SMALL_BYTES = 1024 * 1024;

/** The memory budget for reading and parsing the larger objects of one store. */
const MEMORY_BUDGET_BYTES = 64 * 1024 * 1024;

/** One budget per store URL, so that a slow or malicious store does not block reads from other stores. */
const budgets = new Map<string, Semaphore>();

/**
 * Runs `work` once `bytes` of the store's memory budget are free. The budget stops many concurrent reads of
 * maximum-size objects from exhausting memory. A request larger than the whole budget runs alone.
 *
 * @param url the store's URL
 * @param work must not wait for the same budget, or it may deadlock
 */
export async function withMemoryBudget<T>(url: string, bytes: number, work: () => Promise<T>): Promise<T> {
  if (bytes <= SMALL_BYTES) return work();
  const budgetSemaphore = budgets.get(url) ?? new Semaphore(MEMORY_BUDGET_BYTES);
  budgets.set(url, budgetSemaphore);
  const release = await budgetSemaphore.acquire({ weight: bytes });
  try {
    return await work();
  } finally {
    release();
    if (budgetSemaphore.isIdle && budgets.get(url) === budgetSemaphore) budgets.delete(url);
  }
}

/** The heap bytes per listed name: half for the entry itself, and half for when its collection grows. */
const HEAP_BYTES_PER_NAME = 500;

/**
 * Lists the objects under a prefix for a caller that keeps them all in memory. It throws before an endless
 * listing can exhaust the heap.
 *
 * @throws `store.too-many-objects`; StorageError
 */
export async function* listWithinMemoryLimit(
  storage: Pick<Storage, 'list' | 'url'>,
  prefix: string,
  options?: ListOptions,
): AsyncGenerator<ObjectInfo> {
  let count = 0;
  for await (const object of storage.list(prefix, options)) {
    requireMemoryForNames(++count, storage.url);
    yield object;
  }
}

/** @throws `store.too-many-objects` if this many names would not fit into the heap */
export function requireMemoryForNames(nameCount: number, url: string): void {
  if (nameCount % 1000 !== 0) return;
  const maxNames = Math.floor(getHeapStatistics().heap_size_limit / HEAP_BYTES_PER_NAME);
  if (nameCount <= maxNames) return;
  throw new KlosetStoreError(
    'store.too-many-objects',
    `the store ${url} lists more than the ${maxNames} names that this process has memory for`,
    {
      advice:
        'Find out what is creating so many objects. If they are legitimate, give the process more memory: NODE_OPTIONS=--max-old-space-size=8192 allows 8 GiB.',
    },
  );
}
