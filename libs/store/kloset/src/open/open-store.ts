import { describeError } from '@etcd-kloset/errors';
import { isStorageError, type ObjectInfo, type Storage, type StorageError } from '@etcd-kloset/storage';
import { TAMPERING_ADVICE, isObjectError, KlosetStoreError } from '../errors.ts';
import { CLUSTERS_PREFIX, KEYS_PREFIX, STORE_FILE } from '../format/object-names.ts';
import { createDiskCache, type DiskCacheOptions } from '../cache/disk-cache.ts';
import { findIntactVersion, readUnverifiedObject, readObject } from '../store/read-object.ts';
import { restoreLostRootFiles, buildStoreFile } from './root-file-copies.ts';
import { type RecoveredObject, type Store } from '../store/store.ts';
import {
  decodeStoreFile,
  encodeStoreFile,
  findRootCopies,
  type RootFilesCopy,
  type StoreFile,
} from './root-files.ts';

const MAX_STORE_FILE_BYTES = 65_536;

export interface OpenStoreOptions {
  /** The local cache for immutable objects. Default: no cache. */
  readonly cache?: DiskCacheOptions | undefined;
  /** See {@link Store.onRecovered}. By default, older versions are not used. */
  readonly onRecovered?: ((recoveredObject: RecoveredObject) => void) | undefined;
  /** As {@link Store.warn}. */
  readonly warn?: ((sentence: string) => void) | undefined;
  /**
   * Returns the expected store ids, if the caller knows any. It is called only if `kloset.json` is
   * unreadable. Default: accept any store.
   */
  readonly expectedIds?: (() => Promise<readonly string[]>) | undefined;
}

/** An encrypted key file and its full name in the store. */
export interface KeyFile {
  readonly name: string;
  readonly bytes: Uint8Array;
}

/**
 * Creates a store. It writes the key files first and `kloset.json` last, so that a store never exists without
 * a key.
 *
 * If several processes create a store in the same place, one wins. A call that loses or fails removes its key
 * files again, unless its store may have been created.
 *
 * @param onKeyFileLeftBehind called for each key file that could not be removed, with the reason
 * @throws `store.exists`, StorageError
 */
export async function createStore(
  storage: Storage,
  id: string,
  keyFiles: readonly KeyFile[],
  now = new Date(),
  onKeyFileLeftBehind?: (sentence: string) => void,
): Promise<Store> {
  await requireNoStore(storage);
  const store = { storage, id, created: now.toISOString() };
  try {
    await writeStoreFiles(store, keyFiles);
  } catch (error) {
    await removeKeyFilesOfFailedInit(
      storage,
      keyFiles,
      encodeStoreFile(buildStoreFile(store)),
      onKeyFileLeftBehind,
    );
    throw error;
  }
  return store;
}

/**
 * Creates a store with the id, creation time and key files of another one. It removes nothing on failure,
 * because a concurrent call for the same store relies on the same key files.
 *
 * @throws `store.exists`, StorageError
 */
export async function createStoreWithSameKeys(
  storage: Storage,
  { id, created }: Store,
  keyFiles: readonly KeyFile[],
): Promise<Store> {
  await requireNoStore(storage);
  const store = { storage, id, created };
  await writeStoreFiles(store, keyFiles);
  return store;
}

async function requireNoStore(storage: Storage): Promise<void> {
  if ((await storage.stat(STORE_FILE)) !== undefined) throw storeExistsError(storage.url);
  for await (const object of storage.list('')) {
    if (object.name.startsWith(CLUSTERS_PREFIX)) throw storeExistsError(storage.url);
  }
}

async function writeStoreFiles(store: Store, keyFiles: readonly KeyFile[]): Promise<void> {
  const { storage } = store;
  const storeFileBytes = encodeStoreFile(buildStoreFile(store));
  for (const { name, bytes: encryptedBytes } of keyFiles) await storage.put(name, encryptedBytes);
  // An identical existing file counts as success, because a write that is retried after a lost response finds its own file.
  if (
    (await storage.put(STORE_FILE, storeFileBytes)) === 'exists' &&
    !(await hasIdenticalStoreFile(storage, storeFileBytes))
  ) {
    throw storeExistsError(storage.url);
  }
}

/** Whether `kloset.json` exists with exactly these bytes. */
async function hasIdenticalStoreFile(storage: Storage, bytes: Uint8Array): Promise<boolean> {
  if ((await storage.stat(STORE_FILE)) === undefined) return false;
  return (await readStoreFile(storage)).equals(bytes);
}

/**
 * Removes the key files after a failed creation. It never throws, so that the caller reports the original
 * error. The files are kept if the store may exist after all, because it would then have no keys.
 */
async function removeKeyFilesOfFailedInit(
  storage: Storage,
  keyFiles: readonly KeyFile[],
  storeFileBytes: Uint8Array,
  onKeyFileLeftBehind: ((sentence: string) => void) | undefined,
): Promise<void> {
  try {
    if (await hasIdenticalStoreFile(storage, storeFileBytes)) return;
  } catch {
    // Keep the key files, because the store may have been created.
    return;
  }
  for (const { name } of keyFiles) {
    try {
      await storage.delete(name);
    } catch (error) {
      // The leftover file is harmless, because it belongs to no store.
      onKeyFileLeftBehind?.(`${name} was left behind: ${describeError(error)}`);
    }
  }
}

function readStoreFile(storage: Storage): Promise<Buffer> {
  return readUnverifiedObject({ storage }, STORE_FILE, MAX_STORE_FILE_BYTES);
}

/**
 * Opens a store. If `kloset.json` is missing or damaged, it uses a copy from a cluster folder. If the file is
 * missing and has no copy, it uses the store id that the caller expects.
 *
 * @throws `store.not-a-store` if there is no store or its id is unknown; `object.rotten` if the file is
 * damaged and has no copy; `store.newer-format`; StorageError
 */
export async function openStore(
  storage: Storage,
  { cache, onRecovered, warn, expectedIds }: OpenStoreOptions = {},
): Promise<Store> {
  let storeFile: StoreFile;
  let rootFileCopies: readonly RootFilesCopy[] | undefined;
  try {
    storeFile = await readObject({ storage, onRecovered }, STORE_FILE, MAX_STORE_FILE_BYTES, (bytes) =>
      decodeStoreFile(bytes, storage.url),
    );
  } catch (error) {
    if (!isObjectError(error) || error.code === 'store.newer-format') throw error;
    const expectedStoreIds = (await expectedIds?.()) ?? [];
    rootFileCopies = await tryFindRootCopies(storage, expectedStoreIds);
    const [rootFilesCopy] = rootFileCopies;
    storeFile = rootFilesCopy?.storeFile ?? (await reconstructStoreFile(storage, expectedStoreIds, error));
    const fallbackText =
      rootFilesCopy === undefined
        ? `The store is assumed to be ${storeFile.store}`
        : `Its copy in ${rootFilesCopy.name} is used`;
    warn?.(`${ensureTrailingPeriod(error.message)} ${fallbackText}.`);
  }
  const store: Store = {
    storage,
    id: storeFile.store,
    created: storeFile.created,
    // The cache may hold objects, and summaries of objects, from after the time of a view.
    cache: storage.asOf === undefined ? cache && createDiskCache(storeFile.store, cache) : undefined,
    onRecovered,
    warn,
  };
  if (rootFileCopies === undefined) return store;
  let rootFilesRestorePromise: Promise<void> | undefined;
  const storeOpenedFromCopy: Store = {
    ...store,
    restoreRootFiles: () =>
      (rootFilesRestorePromise ??= restoreLostRootFiles(storeOpenedFromCopy, rootFileCopies)),
  };
  return storeOpenedFromCopy;
}

/**
 * Returns an empty list if the copies of the root files are not accessible, so that the caller reports the error of `kloset.json`
 * itself.
 */
async function tryFindRootCopies(
  storage: Storage,
  expectedStoreIds: readonly string[],
): Promise<readonly RootFilesCopy[]> {
  try {
    return await findRootCopies(storage, expectedStoreIds);
  } catch (error) {
    if (isStorageError(error) && isObjectError(error)) return [];
    throw error;
  }
}

function storeExistsError(url: string): KlosetStoreError {
  return new KlosetStoreError('store.exists', `there is a store in ${url} already`, {
    advice: 'Use the existing store, or choose an empty location for a new one.',
  });
}

/**
 * Reconstructs a missing `kloset.json` from the expected store id, which any key can later confirm. The
 * creation time comes from the oldest key file.
 *
 * @throws `error` if the file is damaged rather than missing; `store.not-a-store`, which suggests `init` only
 * if the location is empty
 */
async function reconstructStoreFile(
  storage: Storage,
  expectedStoreIds: readonly string[],
  error: KlosetStoreError | StorageError,
): Promise<StoreFile> {
  if (error.code !== 'object.missing') {
    await requireStoreFileNotOverwritten(storage, error);
    throw error;
  }
  const { url } = storage;
  const oldestObject = await findOldestKeyOrClusterObject(storage);
  if (oldestObject === undefined) {
    throw new KlosetStoreError('store.not-a-store', `${url} is not a store: it has no ${STORE_FILE}`, {
      advice: 'Check the store URL, or create a store there with `etcd-kloset init`.',
    });
  }
  const [id, ...otherStoreIds] = expectedStoreIds;
  if (id !== undefined && otherStoreIds.length === 0) {
    return buildStoreFile({ id, created: oldestObject.modified.toISOString() });
  }
  throw new KlosetStoreError(
    'store.not-a-store',
    `The store ${url} has lost its ${STORE_FILE} and contains no copy of it.`,
    {
      // Callers use this to distinguish a lost file from a location that never was a store.
      context: { object: STORE_FILE },
      advice: `Do not create a new store there, or the existing backups become unreadable. Give the id of the store with --store-id (services: \`stores.NAME.id\`), or restore ${STORE_FILE} from any copy of the store; the file never changes.`,
      cause: error,
    },
  );
}

/** A writer does not use older versions, but it must name the remedy that works under Object Lock. */
async function requireStoreFileNotOverwritten(
  storage: Storage,
  error: KlosetStoreError | StorageError,
): Promise<void> {
  if (!(error instanceof KlosetStoreError)) return;
  const verify = (bytes: Buffer): StoreFile => decodeStoreFile(bytes, storage.url);
  if (
    (await findIntactVersion(storage, STORE_FILE, verify, { maxBytes: MAX_STORE_FILE_BYTES })) === undefined
  )
    return;
  throw new KlosetStoreError(error.code, `the store was tampered with: ${STORE_FILE} was overwritten`, {
    advice: TAMPERING_ADVICE,
    context: error.context,
    cause: error,
  });
}

async function findOldestKeyOrClusterObject(storage: Storage): Promise<ObjectInfo | undefined> {
  let oldestObject: ObjectInfo | undefined;
  for (const prefix of [KEYS_PREFIX, CLUSTERS_PREFIX]) {
    for await (const info of storage.list(prefix)) {
      if (oldestObject === undefined || info.modified < oldestObject.modified) oldestObject = info;
      if (prefix === CLUSTERS_PREFIX) break;
    }
    if (oldestObject !== undefined) return oldestObject;
  }
  return undefined;
}

function ensureTrailingPeriod(text: string): string {
  return text.endsWith('.') ? text : `${text}.`;
}
