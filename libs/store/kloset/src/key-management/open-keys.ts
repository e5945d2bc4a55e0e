import { mapConcurrentlyInOrder } from '@etcd-kloset/timing';
import { isStorageError, type ObjectInfo, type Storage, type StorageError } from '@etcd-kloset/storage';
import { isObjectError, KlosetStoreError } from '../errors.ts';
import { epochAnnouncementName, KEYS_PREFIX } from '../format/object-names.ts';
import {
  requireKeyFileMatchesDigest,
  digestInKeyFileName,
  parseKeyFileEpoch,
  type NamedKeyFile,
  unlockNewestMasterKeys,
  type OwnerSecrets,
} from '../keys/key-file.ts';
import { createCredentialRing } from '../keys/credential.ts';
import { type KeyRing, describeRole } from '../keys/key-ring.ts';
import { type MasterBundle } from '../keys/master-bundle.ts';
import { readCredentialFile } from '../keys/credential-file.ts';
import { readIdentityFile, readPassphraseFile } from '../keys/secret-file.ts';
import { readVerifiedRemovalTime, parseRemovedKeyFileDigest } from '../keys/key-removal-marker.ts';
import { formatUnsignedAnnouncementWarning } from './epoch-checks.ts';
import { classifyNextEpochAnnouncement, requireKeysMatchAnnouncements } from './epoch-announcements.ts';
import { listRootFiles, writeBackRootFiles } from '../open/root-file-copies.ts';
import { listWithinMemoryLimit, readObject } from '../store/read-object.ts';
import { findRootCopies, isIntactRootFile, findLostRootFiles } from '../open/root-files.ts';
import { type Store } from '../store/store.ts';

/** Key files are small. A larger object is not a key file and is not read. */
const MAX_KEY_FILE_BYTES = 1024 * 1024;

/** The size limit for all key files of a store together. It is enough for thousands of owners. */
const MAX_KEY_FILES_BYTES = 16 * 1024 * 1024;

const READ_CONCURRENCY = 16;

/** A key file that was read from a store. */
export interface StoredKeyFile extends NamedKeyFile {
  /**
   * The removal marker for this key file, if the file was removed and later reappeared. Its signature is not
   * verified yet.
   */
  readonly removalMarker?: NamedKeyFile | undefined;
}

/**
 * Reads all key files of a store. The returned names omit the folder. A file that is unreadable or exceeds
 * the total size limit is returned empty, so it counts as damaged and cannot block the other files.
 *
 * @throws `object.rotten`; StorageError if none can be read
 */
export async function readKeyFiles(
  storage: Storage,
  signal?: AbortSignal,
  onRecovered?: Store['onRecovered'],
): Promise<StoredKeyFile[]> {
  const listedFiles: ObjectInfo[] = [];
  const removalMarkerNamesByDigest = new Map<string, string>();
  for await (const listedObject of listWithinMemoryLimit(storage, KEYS_PREFIX, { signal })) {
    const removedKeyFileDigest = parseRemovedKeyFileDigest(listedObject.name.slice(KEYS_PREFIX.length));
    if (removedKeyFileDigest === undefined) listedFiles.push(listedObject);
    else removalMarkerNamesByDigest.set(removedKeyFileDigest, listedObject.name);
  }
  const readErrors: StorageError[] = [];
  const findRemovalMarkerName = (name: string): string | undefined =>
    removalMarkerNamesByDigest.get(digestInKeyFileName(name.slice(KEYS_PREFIX.length)) ?? '');
  const loadKeyFile = async ({ name }: ObjectInfo): Promise<StoredKeyFile> => {
    try {
      const file = await readKeyFile({ storage, onRecovered }, name, signal);
      const removalMarkerName = findRemovalMarkerName(name);
      return removalMarkerName === undefined
        ? file
        : { ...file, removalMarker: await readKeyFile({ storage }, removalMarkerName, signal) };
    } catch (error) {
      if (!isStorageError(error) || error.retryable) throw error;
      readErrors.push(error);
      return createEmptyKeyFilePlaceholder(name);
    }
  };
  const filesByName = new Map<string, StoredKeyFile>();
  let totalBytesRead = 0;
  // Real key files are small, so reading the smallest first defeats an attacker who adds many large ones.
  const filesSmallestFirst = listedFiles.toSorted((a, b) => a.size - b.size);
  for await (const { item: listedFile, result: loadedKeyFile } of mapConcurrentlyInOrder(
    filesSmallestFirst,
    READ_CONCURRENCY,
    loadKeyFile,
  )) {
    totalBytesRead += loadedKeyFile.bytes.length;
    if (totalBytesRead > MAX_KEY_FILES_BYTES) break;
    filesByName.set(listedFile.name, loadedKeyFile);
  }
  const files = listedFiles.map(({ name }) => filesByName.get(name) ?? createEmptyKeyFilePlaceholder(name));
  if (readErrors.length > 0 && readErrors.length === files.length) throw readErrors[0]!;
  if (files.length > 0 || onRecovered === undefined) return files;
  // Try the older versions of the deleted key files. Owners cannot remove the last key file, so something else must
  // have deleted all of the files.
  for (const { name } of (await storage.versions?.removed?.(KEYS_PREFIX, { signal })) ?? []) {
    if (findRemovalMarkerName(name) !== undefined) continue;
    try {
      files.push(await readKeyFile({ storage, onRecovered }, name, signal));
    } catch (error) {
      // This file has no intact version, but another file may.
      if (!(error instanceof KlosetStoreError)) throw error;
    }
  }
  return files;
}

function createEmptyKeyFilePlaceholder(name: string): NamedKeyFile {
  return { name: name.slice(KEYS_PREFIX.length), bytes: Buffer.alloc(0) };
}

/**
 * Reads one key file. A damaged file is returned unchanged. The damage is reported later, and only if no other key file
 * opens.
 */
async function readKeyFile(
  store: Pick<Store, 'storage' | 'onRecovered'>,
  name: string,
  signal: AbortSignal | undefined,
): Promise<NamedKeyFile> {
  const fileName = name.slice(KEYS_PREFIX.length);
  let currentVersionBytes: Buffer | undefined;
  try {
    return await readObject(
      store,
      name,
      MAX_KEY_FILE_BYTES,
      (bytes) => {
        currentVersionBytes ??= bytes;
        requireKeyFileMatchesDigest(fileName, bytes);
        return { name: fileName, bytes };
      },
      signal,
    );
  } catch (error) {
    if (currentVersionBytes === undefined || !(error instanceof KlosetStoreError)) throw error;
    return { name: fileName, bytes: currentVersionBytes };
  }
}

/** The files that hold an owner's secrets. */
interface OwnerSecretFiles {
  readonly identityFiles: readonly string[];
  readonly passphraseFiles: readonly string[];
}

/**
 * @param onWarning called for problems with the files, such as permissions that let other users read them
 * @throws `key.file-failed`, `key.unreadable`
 */
export async function readOwnerSecrets(
  { identityFiles, passphraseFiles }: OwnerSecretFiles,
  onWarning: (sentence: string) => void,
): Promise<OwnerSecrets> {
  const identities: string[] = [];
  const storeIdsFromIdentities: string[] = [];
  for (const identityPath of identityFiles) {
    const identityFile = await readIdentityFile(identityPath);
    identityFile.warnings.forEach(onWarning);
    identities.push(...identityFile.identities);
    storeIdsFromIdentities.push(...(identityFile.stores ?? []));
  }
  const passphrases: string[] = [];
  for (const passphrasePath of passphraseFiles) {
    const passphraseFile = await readPassphraseFile(passphrasePath);
    passphraseFile.warnings.forEach(onWarning);
    passphrases.push(passphraseFile.passphrase);
  }
  return {
    identities,
    passphrases,
    ...(storeIdsFromIdentities.length > 0 && { stores: storeIdsFromIdentities }),
  };
}

/**
 * Decrypts the store's master keys with an owner's secrets. If no key file opens, or the newest epoch's key
 * file is missing, it tries the lost key files in the root file copies. It warns if it obtains only the keys
 * of an ended epoch.
 *
 * @param files the store's key files, if the caller has already started reading them
 * @throws `key.removed`, the errors of {@link unlockNewestMasterKeys}, and StorageError
 */
export async function decryptMasterKeysAsOwner(
  store: Store,
  secrets: OwnerSecrets,
  signal?: AbortSignal,
  files = readKeyFiles(store.storage, signal, store.onRecovered),
): Promise<MasterBundle> {
  const storedFiles = await files;
  const masterKeys = await decryptKeyFilesWithFallbacks(store, storedFiles, secrets, signal);
  const nextAnnouncementSignerKind = await classifyNextEpochAnnouncement(store, masterKeys);
  if (nextAnnouncementSignerKind === undefined) return masterKeys;
  const nextEpoch = masterKeys.current + 1;
  const hasNextKeyFile = storedFiles.some(
    ({ name, bytes }) => parseKeyFileEpoch(name) === nextEpoch && isIntactRootFile(KEYS_PREFIX + name, bytes),
  );
  const keysFromRootCopies = hasNextKeyFile
    ? undefined
    : await recoverKeysFromRootCopies(store, storedFiles, secrets, signal);
  if (keysFromRootCopies !== undefined && keysFromRootCopies.current > masterKeys.current)
    return keysFromRootCopies;
  if (nextAnnouncementSignerKind !== 'owner') {
    store.warn?.(
      `${formatUnsignedAnnouncementWarning(epochAnnouncementName(nextEpoch))} If an owner did rotate the keys, first restore the key file of epoch ${nextEpoch} from a copy of the store, or ask another owner to add you again.`,
    );
    return masterKeys;
  }
  const unreadableBackupsWarning = `Backups made since key epoch ${nextEpoch} began cannot be read with the given key`;
  store.warn?.(
    hasNextKeyFile
      ? `${unreadableBackupsWarning}: the keys were rotated without it. Another owner can add you again with \`etcd-kloset keys add\`.`
      : `${unreadableBackupsWarning}: the key file of this epoch is lost or damaged, and the store has no copy of it. Restore it from a copy of the store, or ask an owner who was added after the rotation to add you again with \`etcd-kloset keys add\`.`,
  );
  return masterKeys;
}

async function decryptKeyFilesWithFallbacks(
  store: Store,
  storedFiles: readonly StoredKeyFile[],
  secrets: OwnerSecrets,
  signal: AbortSignal | undefined,
): Promise<MasterBundle> {
  try {
    return await openKeysThatMatchAnnouncements(
      store,
      storedFiles.filter(({ removalMarker }) => removalMarker === undefined),
      secrets,
    );
  } catch (error) {
    if (!(error instanceof KlosetStoreError) || error.code === 'key.needs-owner') throw error;
    const masterKeys =
      (await openKeyFileUnlessValidlyRemoved(storedFiles, secrets, store)) ??
      (await recoverKeysFromRootCopies(store, storedFiles, secrets, signal));
    if (masterKeys === undefined) throw error;
    return masterKeys;
  }
}

/**
 * Opens the newest keys that match the announcements. An announcement without an owner's signature may be
 * from an earlier release or may be forged. It therefore rules out a key file only if another key file
 * matches it.
 */
async function openKeysThatMatchAnnouncements(
  store: Store,
  files: readonly NamedKeyFile[],
  secrets: OwnerSecrets,
): Promise<MasterBundle> {
  const unverifiedAnnouncementNames = new Set<string>();
  const keysMatchingAllAnnouncements = await unlockNewestMasterKeys(
    files,
    secrets,
    store.id,
    async (masterKeys, file) => {
      try {
        await requireKeysMatchAnnouncements(store, masterKeys, file);
      } catch (error) {
        if (error instanceof KlosetStoreError && error.context['isByOwner'] === false)
          unverifiedAnnouncementNames.add(String(error.context['object']));
        throw error;
      }
    },
  ).catch((error: unknown) => {
    if (unverifiedAnnouncementNames.size === 0) throw error;
    return undefined;
  });
  if (unverifiedAnnouncementNames.size === 0) return keysMatchingAllAnnouncements!;
  const serializeMaintenanceKeys = ({ epochs }: MasterBundle, epochCount: number): string =>
    JSON.stringify(
      epochs.slice(0, epochCount).map(({ keeperKey }) => Buffer.from(keeperKey).toString('hex')),
    );
  const keysMatchingOwnerAnnouncements = await unlockNewestMasterKeys(
    files,
    secrets,
    store.id,
    async (masterKeys, file) => {
      await requireKeysMatchAnnouncements(store, masterKeys, file, 'owner');
      const sharedEpochCount = Math.min(
        masterKeys.epochs.length,
        keysMatchingAllAnnouncements?.epochs.length ?? 0,
      );
      if (
        keysMatchingAllAnnouncements !== undefined &&
        serializeMaintenanceKeys(masterKeys, sharedEpochCount) !==
          serializeMaintenanceKeys(keysMatchingAllAnnouncements, sharedEpochCount)
      )
        await requireKeysMatchAnnouncements(store, masterKeys, file);
    },
  );
  if (keysMatchingOwnerAnnouncements.current > (keysMatchingAllAnnouncements?.current ?? 0))
    for (const name of unverifiedAnnouncementNames) store.warn?.(formatUnsignedAnnouncementWarning(name));
  return keysMatchingOwnerAnnouncements;
}

/**
 * Tries the key files that have a removal marker. A marker without a valid owner's signature is ignored.
 * @throws `key.removed`
 */
async function openKeyFileUnlessValidlyRemoved(
  storedFiles: readonly StoredKeyFile[],
  secrets: OwnerSecrets,
  store: Store,
): Promise<MasterBundle | undefined> {
  for (const { removalMarker, ...file } of storedFiles) {
    const masterKeys = removalMarker && (await tryOpenKeyFiles([file], secrets, store));
    if (masterKeys === undefined) continue;
    const removedAt = readVerifiedRemovalTime(masterKeys, removalMarker!);
    if (removedAt === undefined) return masterKeys;
    throw new KlosetStoreError(
      'key.removed',
      `An owner removed the key file ${file.name} at ${removedAt}. It has reappeared in the store, but is no longer accepted.`,
      { advice: 'Use the key of another owner, who can add you again with `etcd-kloset keys add`.' },
    );
  }
  return undefined;
}

async function recoverKeysFromRootCopies(
  store: Store,
  storedFiles: readonly StoredKeyFile[],
  secrets: OwnerSecrets,
  signal: AbortSignal | undefined,
): Promise<MasterBundle | undefined> {
  const { storage } = store;
  let recoverableBytesByName: ReadonlyMap<string, Buffer>;
  try {
    const rootFileCopies = await findRootCopies(storage, [store.id], signal);
    const damagedNames = new Set(
      storedFiles
        .map(({ name, bytes }) => [KEYS_PREFIX + name, bytes] as const)
        .filter((each) => !isIntactRootFile(...each))
        .map(([name]) => name),
    );
    const existingRootFileNames = (await listRootFiles(storage, signal)).map(({ name }) => name);
    recoverableBytesByName = findLostRootFiles(
      rootFileCopies,
      new Set(existingRootFileNames.filter((name) => !damagedNames.has(name))),
    );
  } catch (error) {
    if (isObjectError(error)) return undefined;
    throw error;
  }
  if (recoverableBytesByName.size === 0) return undefined;
  const recoveredFiles = Array.from(recoverableBytesByName, ([name, bytes]) => ({
    name: name.slice(KEYS_PREFIX.length),
    bytes,
  }));
  // An epoch's key file is encrypted with the previous epoch's keys, so the existing files are needed too.
  const intactFiles = storedFiles.filter(
    ({ name, removalMarker }) =>
      removalMarker === undefined && !recoverableBytesByName.has(KEYS_PREFIX + name),
  );
  const masterKeys = await tryOpenKeyFiles([...intactFiles, ...recoveredFiles], secrets, store);
  // If `kloset.json` is also lost, `store.restoreRootFiles` restores all root files together later.
  if (masterKeys === undefined || store.restoreRootFiles !== undefined) return masterKeys;
  await writeBackRootFiles(store, recoverableBytesByName, signal);
  return masterKeys;
}

async function tryOpenKeyFiles(
  files: readonly NamedKeyFile[],
  secrets: OwnerSecrets,
  store: Store,
): Promise<MasterBundle | undefined> {
  try {
    return await openKeysThatMatchAnnouncements(store, files, secrets);
  } catch (error) {
    if (error instanceof KlosetStoreError) return undefined;
    throw error;
  }
}

/**
 * Reads a writer or maintenance key file and verifies that it belongs to the store.
 *
 * @throws `key.wrong-store`, and the errors of {@link readCredentialRing}
 */
export async function openCredentialFile(
  store: Store,
  file: string,
  role: 'writer' | 'keeper',
  onWarning: (sentence: string) => void,
): Promise<KeyRing> {
  const ring = await readCredentialRing(file, role, onWarning);
  requireKeyBelongsToStore(store, ring, file);
  return ring;
}

/**
 * Reads a writer or maintenance key file before the store is open. Call {@link requireKeyBelongsToStore} afterwards.
 *
 * @throws `key.wrong-kind` for the key of another role; `key.file-failed`, `key.unreadable`,
 * `key.newer-format`
 */
export async function readCredentialRing(
  file: string,
  role: 'writer' | 'keeper',
  onWarning: (sentence: string) => void,
): Promise<KeyRing> {
  const { credential, warnings } = await readCredentialFile(file);
  warnings.forEach(onWarning);
  if (credential.role !== role) {
    throw new KlosetStoreError(
      'key.wrong-kind',
      `${file} holds a ${describeRole(credential.role)} key, but a ${describeRole(role)} key is needed here.`,
      { advice: `An owner can create one with \`etcd-kloset keys ${describeRole(role)}\`.` },
    );
  }
  return createCredentialRing(credential);
}

/**
 * @param file the source of the key ring, for the error message
 * @throws `key.wrong-store` if the key ring belongs to another store
 */
export function requireKeyBelongsToStore(store: Store, ring: KeyRing, file: string): void {
  if (ring.store === store.id) return;
  throw new KlosetStoreError(
    'key.wrong-store',
    `The ${describeRole(ring.role)} key in ${file} belongs to store ${ring.store}, but ${store.storage.url} is store ${store.id}.`,
    { advice: 'Use the key that was made for this store.' },
  );
}
