import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { DAY_MS, mapConcurrently, unlessAborted } from '@etcd-kloset/timing';
import { isStorageError, type ObjectInfo, type Storage } from '@etcd-kloset/storage';
import {
  clusterPrefix,
  KEYS_PREFIX,
  newTimestampedId,
  parseObjectName,
  ROOT_PREFIXES,
  rootCopyName,
  STORE_FILE,
} from '../format/object-names.ts';
import { digestInKeyFileName } from '../keys/key-file.ts';
import {
  createRemovalMarker,
  parseRemovedKeyFileDigest,
  withoutRemovedKeyFiles,
} from '../keys/key-removal-marker.ts';
import { type MasterBundle, createOwnerRing } from '../keys/master-bundle.ts';
import { FORMAT_VERSION, SUITE } from '../objects/header.ts';
import { type Cluster, type ClusterListing, clusterById } from '../cluster/cluster-folder.ts';
import { listClusterIds } from '../cluster/cluster-config.ts';
import { isObjectError, ignoreObjectError } from '../errors.ts';
import { writeMissingIdleFlags } from '../pending-deletion/idle-flags.ts';
import { readUnverifiedObject, listWithinMemoryLimit } from '../store/read-object.ts';
import {
  encodeRootCopy,
  encodeStoreFile,
  isIntactRootFile,
  isOwnerKeyFile,
  findLostRootFiles,
  MAX_ROOT_COPY_BYTES,
  readRootCopy,
  type RootFilesCopy,
  type StoreFile,
} from './root-files.ts';
import { type Store } from '../store/store.ts';
import { deleteUnlessLocked } from '../store/replace-object.ts';
import { discardObjects } from '../pending-deletion/discarded-objects.ts';

/**
 * The copies of the root files (`kloset.json`, key files and epoch announcements) are renewed weekly. A lifecycle rule
 * that deletes younger objects would destroy the store anyway.
 */
const RENEWED_AFTER_MS = 7 * DAY_MS;

/** The longest time that copying or restoring root files may delay a backup. */
const TIMEOUT_MS = 30_000;

/** The limit for all files in one copy, before base64 encoding. */
const MAX_BYTES = MAX_ROOT_COPY_BYTES / 2;

/** When a cluster's folder has more copies of the root files than this, prune keeps only the newest two complete ones. */
const MAX_COPIES = 4;

const READ_CONCURRENCY = 16;

const CLUSTER_CONCURRENCY = 8;

/**
 * Renews the small files that every cluster's folder should have: the copy of `kloset.json` and the key files, and the
 * idle flags (empty objects that prune deletes to announce its work in a full store). Every backup and every `copy`
 * operation calls this. It needs no key, and storage errors only cause warnings.
 */
export async function renewRootCopyAndIdleFlags(
  folder: Pick<Cluster, 'store' | 'id'>,
  listing: Pick<ClusterListing, 'roots' | 'deletionLists'>,
): Promise<void> {
  await Promise.all([
    renewRootCopyIfDue(folder, listing),
    runBestEffort(folder.store, 'The idle flags of prune were not written', (signal) =>
      writeMissingIdleFlags(folder, listing.deletionLists, signal),
    ),
  ]);
}

/**
 * Renews the copy of `kloset.json` and the key files in a cluster's folder once it is a week old, and
 * restores any of those files that the store has lost. Otherwise it makes no request. It needs no key, and
 * storage errors only cause warnings.
 *
 * @param listing the current listing of the cluster's folder
 */
export async function renewRootCopyIfDue(
  { store, id }: Pick<Cluster, 'store' | 'id'>,
  { roots: rootCopyTimes }: Pick<ClusterListing, 'roots'>,
  now = new Date(),
): Promise<void> {
  const [newestCopyIdAndTime] = [...rootCopyTimes].sort(([, a], [, b]) => +b - +a);
  if (newestCopyIdAndTime !== undefined && +now - +newestCopyIdAndTime[1] < RENEWED_AFTER_MS) return;
  await runBestEffort(
    store,
    'The copies of kloset.json and the key files were not renewed',
    async (signal) => {
      const { storage } = store;
      const previousCopy =
        newestCopyIdAndTime &&
        (await readRootCopy(storage, rootCopyName(id, newestCopyIdAndTime[0]), signal));
      const usableRootCopies = previousCopy?.storeFile.store === store.id ? [previousCopy] : [];
      const files = await restoreAndReadRootFiles(store, usableRootCopies, signal);
      await storage.put(
        rootCopyName(id, newTimestampedId(now)),
        encodeRootCopy(buildStoreFile(store), files, now),
        {
          signal,
        },
      );
    },
  );
}

/**
 * Writes a new copy of the root files into every cluster folder immediately. Use it after writing key files that cannot be
 * recreated.
 */
export async function writeRootCopies(store: Store, now: Date): Promise<void> {
  await runBestEffort(
    store,
    'The copies of kloset.json and the key files were not renewed',
    async (signal) => {
      const encodedRootCopy = encodeRootCopy(
        buildStoreFile(store),
        await restoreAndReadRootFiles(store, [], signal),
        now,
      );
      await mapConcurrently(await listClusterIds(store), CLUSTER_CONCURRENCY, (cluster) =>
        store.storage.put(rootCopyName(cluster, newTimestampedId(now)), encodedRootCopy, { signal }),
      );
    },
  );
}

/** Restores lost root files from `copies`, and returns all root files. */
async function restoreAndReadRootFiles(
  store: Store,
  copies: readonly RootFilesCopy[],
  signal: AbortSignal,
): Promise<ReadonlyMap<string, Uint8Array>> {
  const filesFromCopies = new Map(copies.flatMap(({ files }) => [...files]));
  let existingFiles: readonly ObjectInfo[];
  try {
    existingFiles = await listRootFiles(store.storage, signal);
  } catch (error) {
    // Credentials that are limited to one cluster's folder cannot see newer files, so reuse the known ones.
    if (isStorageError(error) && error.code === 'storage.denied') return filesFromCopies;
    throw error;
  }
  const lostFiles = findLostRootFiles(copies, collectObjectNames(existingFiles));
  const hasStoreFile = (await store.storage.stat(STORE_FILE, { signal })) !== undefined;
  await writeBackRootFiles(store, hasStoreFile ? lostFiles : withStoreFile(store, lostFiles), signal);
  const files = new Map([
    ...(await readIntactRootFiles(store.storage, existingFiles, filesFromCopies, signal)),
    ...lostFiles,
  ]);
  warnIfNoKeyFile(store, [...files.keys()]);
  return files;
}

function warnIfNoKeyFile({ storage, warn }: Store, names: readonly string[]): void {
  if (names.some(isOwnerKeyFile)) return;
  warn?.(
    `The store ${storage.url} has no key file, so no backup can be restored. Restore a key file from a copy of the store.`,
  );
}

/**
 * Restores the lost root files of a store that was opened from copies. Call it only after a key has confirmed
 * the store's identity. Storage errors only cause warnings, because the copies still work.
 */
export async function restoreLostRootFiles(store: Store, copies: readonly RootFilesCopy[]): Promise<void> {
  await runBestEffort(store, 'The lost root files of the store were not restored', async (signal) => {
    const existingNames = collectObjectNames(await listRootFiles(store.storage, signal));
    const lostFiles = findLostRootFiles(copies, existingNames);
    warnIfNoKeyFile(store, [...existingNames, ...lostFiles.keys()]);
    await writeBackRootFiles(store, withStoreFile(store, lostFiles), signal);
  });
}

function collectObjectNames(existing: readonly ObjectInfo[]): Set<string> {
  return new Set(existing.map(({ name }) => name));
}

/** Adds `kloset.json` last, so that a store never exists without a key. */
function withStoreFile(store: Store, files: ReadonlyMap<string, Uint8Array>): Map<string, Uint8Array> {
  return new Map([...files, [STORE_FILE, encodeStoreFile(buildStoreFile(store))]]);
}

/** Writes lost root files back to the store, and reports each outcome as a warning. */
export async function writeBackRootFiles(
  { storage, warn }: Store,
  files: ReadonlyMap<string, Uint8Array>,
  signal?: AbortSignal,
): Promise<void> {
  const writtenNames: string[] = [];
  for (const [name, bytes] of files) {
    try {
      const outcome = await storage.put(name, bytes, { signal });
      // If the file exists, either another process restored it or a damaged file is in its place.
      if (outcome === 'created') writtenNames.push(name);
      else if (
        (await ignoreObjectError(readUnverifiedObject({ storage }, name, MAX_BYTES, signal)))?.equals(
          bytes,
        ) !== true
      ) {
        warn?.(
          `${name} is damaged or cannot be read. Delete it with your storage provider's tools, and it will be restored from its copy.`,
        );
      }
    } catch (error) {
      if (!isObjectError(error)) throw error;
      warn?.(`${name} is missing from the store and could not be restored: ${describeError(error)}`);
    }
  }
  const restoredNames = writtenNames.filter(
    (name) => parseRemovedKeyFileDigest(stripKeysPrefix(name)) === undefined,
  );
  if (restoredNames.length === 0) return;
  const removalHint = restoredNames.some((name) => parseObjectName(name).kind === 'key')
    ? ' To remove an owner on purpose, use `etcd-kloset keys remove`.'
    : '';
  warn?.(
    `Something is deleting files that the whole store depends on. These were missing and were restored from a copy: ${restoredNames.join(', ')}.${removalHint}`,
  );
}

/**
 * Finds the root file copies in a cluster's folder that can be deleted. A copy is obsolete only if two newer
 * copies belong to this store and contain every current key file that any copy has, so forged copies cannot
 * displace genuine ones.
 *
 * @returns their object names
 */
export async function findObsoleteRootCopies(
  { store, id }: Pick<Cluster, 'store' | 'id'>,
  rootCopyTimes: ClusterListing['roots'],
  signal?: AbortSignal,
): Promise<string[]> {
  if (rootCopyTimes.size <= MAX_COPIES) return [];
  const copyNamesNewestFirst = [...rootCopyTimes]
    .sort(([, a], [, b]) => +b - +a)
    .map(([copyId]) => rootCopyName(id, copyId));
  const listedFiles = await listRootFiles(store.storage, signal);
  const keyFiles = listedFiles.filter(({ name }) => name.startsWith(KEYS_PREFIX));
  const currentKeyFileNames = withoutRemovedKeyFiles(keyFiles.map(({ name }) => stripKeysPrefix(name)));
  const keyFilesByCopy: string[][] = [];
  for (const name of copyNamesNewestFirst) {
    const copy = await readRootCopy(store.storage, name, signal);
    keyFilesByCopy.push(
      copy?.storeFile.store === store.id
        ? currentKeyFileNames.filter((keyFileName) => copy.files.has(KEYS_PREFIX + keyFileName))
        : [],
    );
  }
  // No copy has a key file that was damaged from the start, so it must not keep every copy for ever.
  const copiedCount = new Set(keyFilesByCopy.flat()).size;
  const [, secondCompleteIndex] = keyFilesByCopy.flatMap(({ length }, index) =>
    length > 0 && length === copiedCount ? index : [],
  );
  return secondCompleteIndex === undefined ? [] : copyNamesNewestFirst.slice(secondCompleteIndex + 1);
}

/**
 * Removes key files from `keys/` and from all root file copies. An owner-signed removal marker remains, so
 * that a removed file is not accepted if it reappears.
 *
 * @param names the file names without their folder
 * @returns a message for each locked key file, and for each old copy that could not be deleted
 * @throws StorageError if an unlocked key file could not be deleted. Its marker has been written by then
 */
export async function removeKeyFiles(
  store: Store,
  bundle: MasterBundle,
  names: readonly string[],
  { now = new Date(), signal }: { readonly now?: Date; readonly signal?: AbortSignal } = {},
): Promise<string[]> {
  const { storage } = store;
  const alreadyMarkedDigests = new Set(
    (await listRootFiles(storage, signal)).map(({ name }) =>
      parseRemovedKeyFileDigest(stripKeysPrefix(name)),
    ),
  );
  for (const name of names) {
    if (alreadyMarkedDigests.has(digestInKeyFileName(name))) continue;
    const marker = await createRemovalMarker(bundle, name, now);
    await storage.put(KEYS_PREFIX + marker.name, marker.bytes, { signal });
  }
  const remainingFiles = (await listRootFiles(storage, signal)).filter(
    ({ name }) => !names.includes(stripKeysPrefix(name)),
  );
  const intactRootFiles = await readIntactRootFiles(storage, remainingFiles, new Map(), signal);
  const ring = createOwnerRing(bundle);
  const clusters = (await listClusterIds(store)).map((id) => clusterById(store, ring, id));
  const failureMessagesPerCluster = await mapConcurrently(clusters, CLUSTER_CONCURRENCY, (cluster) =>
    replaceRootCopiesOfCluster(cluster, intactRootFiles, now, signal),
  );
  const lockedNames: string[] = [];
  for (const name of names) {
    try {
      if (!(await deleteUnlessLocked(store, KEYS_PREFIX + name, signal)))
        lockedNames.push(KEYS_PREFIX + name);
    } catch (error) {
      store.warn?.(
        `${KEYS_PREFIX}${name} could not be removed. It no longer opens the store, except with older versions of etcd-kloset.`,
      );
      throw error;
    }
  }
  await mapConcurrently(clusters, CLUSTER_CONCURRENCY, (cluster) => discardObjects(cluster, lockedNames));
  return [
    ...failureMessagesPerCluster.flat(),
    ...lockedNames.map(
      (name) =>
        `${name} is no longer accepted, but it is locked. Its owner can still decrypt it with other tools, until its lock expires and \`prune\` deletes it.`,
    ),
  ];
}

/** Writes the new copy before deleting the old ones, so that a cluster always has one. */
async function replaceRootCopiesOfCluster(
  cluster: Cluster,
  files: ReadonlyMap<string, Uint8Array>,
  now: Date,
  signal: AbortSignal | undefined,
): Promise<string[]> {
  const { store } = cluster;
  const { storage } = store;
  const oldCopyNames: string[] = [];
  for await (const { name } of listWithinMemoryLimit(storage, `${clusterPrefix(cluster.id)}roots/`, {
    signal,
  }))
    oldCopyNames.push(name);
  if (oldCopyNames.length === 0) return [];
  await storage.put(
    rootCopyName(cluster.id, newTimestampedId(now)),
    encodeRootCopy(buildStoreFile(store), files, now),
    {
      signal,
    },
  );
  const failureMessages: string[] = [];
  const lockedNames: string[] = [];
  for (const name of oldCopyNames) {
    try {
      if (!(await deleteUnlessLocked(store, name, signal))) lockedNames.push(name);
    } catch (error) {
      if (!isObjectError(error)) throw error;
      failureMessages.push(`${name} could not be deleted: ${describeError(error)}`);
    }
  }
  await discardObjects(cluster, lockedNames);
  return failureMessages;
}

/**
 * Lists the root files, oldest first, so that a flood of new files cannot push the genuine ones out of a
 * copy.
 */
export async function listRootFiles(
  storage: Storage,
  signal: AbortSignal | undefined,
): Promise<ObjectInfo[]> {
  const rootFiles: ObjectInfo[] = [];
  for (const prefix of ROOT_PREFIXES) {
    for await (const info of listWithinMemoryLimit(storage, prefix, { signal })) {
      if (parseObjectName(info.name).kind !== 'unknown') rootFiles.push(info);
    }
  }
  return rootFiles.sort((a, b) => +a.modified - +b.modified);
}

/** Reads the intact files, up to the size limit of one copy. */
async function readIntactRootFiles(
  storage: Storage,
  listedFiles: readonly ObjectInfo[],
  knownFiles: ReadonlyMap<string, Buffer>,
  signal: AbortSignal | undefined,
): Promise<Map<string, Buffer>> {
  let totalBytes = 0;
  const filesWithinLimit = listedFiles.filter(({ size }) => (totalBytes += size) <= MAX_BYTES);
  const intactFileEntries = await mapConcurrently(filesWithinLimit, READ_CONCURRENCY, async ({ name }) => {
    const fileBytes =
      knownFiles.get(name) ??
      (await ignoreObjectError(readUnverifiedObject({ storage }, name, MAX_BYTES, signal)));
    return fileBytes !== undefined && isIntactRootFile(name, fileBytes) ? ([[name, fileBytes]] as const) : [];
  });
  return new Map(intactFileEntries.flat());
}

async function runBestEffort(
  { warn }: Store,
  failureMessage: string,
  work: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const timeoutSignal = AbortSignal.timeout(TIMEOUT_MS);
  try {
    await unlessAborted(work(timeoutSignal), timeoutSignal);
  } catch (error) {
    if (!isKlosetError(error) && !timeoutSignal.aborted) throw error;
    // The surrounding operation has failed and closed the storage. It reports its own error.
    if (isStorageError(error) && error.code === 'storage.closed') return;
    warn?.(`${failureMessage}: ${describeError(error)}`);
  }
}

/** Returns the content of a store's `kloset.json`, which depends only on its id and creation time. */
export function buildStoreFile({ id, created }: Pick<Store, 'id' | 'created'>): StoreFile {
  return { format: FORMAT_VERSION, suite: SUITE, store: id, created };
}

function stripKeysPrefix(name: string): string {
  return name.slice(KEYS_PREFIX.length);
}
