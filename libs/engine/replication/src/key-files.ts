import {
  requireKeyFileMatchesDigest,
  isObjectError,
  createStoreWithSameKeys,
  epochAnnouncementName,
  parseKeyFileEpoch,
  readUnverifiedObject,
  type KeyFile,
  KEYS_PREFIX,
  KlosetStoreError,
  parseObjectName,
  putObject,
  readObject,
  parseRemovedKeyFileDigest,
  type Store,
  withoutRemovedKeyFiles,
} from '@etcd-kloset/kloset';
import { isKlosetError } from '@etcd-kloset/errors';
import { isStorageError, type Storage } from '@etcd-kloset/storage';
import { abortableStore, preferAbortReason, SnapshotOperationError } from '@etcd-kloset/snapshot-io';

interface CopiedKeyFiles {
  /** The names of the copied key files, without their folder. */
  readonly carried: readonly string[];
  /** Key files that only the target has. They were removed from the source or added to the target. */
  readonly onlyThere: readonly string[];
  /** An error message for each corrupt key file in the source, which was skipped. */
  readonly damaged: readonly string[];
}

/**
 * Copies the key files that the target lacks, and the markers of keys that an owner removed. A key with such
 * a marker opens neither store. Nothing is deleted from the target, so a key file that was deleted without a
 * marker still opens it; the caller should report `onlyThere`.
 *
 * @param scope `all` key files, or only those of later `epochs`. The key files of later epochs are never removed, so they may be
 * copied in both directions.
 * @throws SnapshotOperationError `copy.other-keys`; StorageError; the signal's reason
 */
export async function copyKeyFiles(
  from: Store,
  to: Store,
  signal?: AbortSignal,
  scope: 'all' | 'epochs' = 'all',
): Promise<CopiedKeyFiles> {
  try {
    signal?.throwIfAborted();
    requireSameKeys(from, to);
    const source = abortableStore(from, signal);
    const target = abortableStore(to, signal);
    const isKeyFileInScope = (name: string): boolean =>
      scope === 'all' || parseKeyFileEpoch(name) !== undefined;
    const targetNames = (await listKeyFileNames(target.storage)).filter(isKeyFileInScope);
    const sourceNames = (await listKeyFileNames(source.storage)).filter(isKeyFileInScope);
    await requireSameRotations(source, target, sourceNames, targetNames);
    const copiedNames: string[] = [];
    const corruptFileMessages: string[] = [];
    const namesInEitherStore = [...sourceNames, ...targetNames];
    const isRemovalMarker = (name: string): boolean => parseRemovedKeyFileDigest(name) !== undefined;
    const namesToCopy = [
      ...sourceNames.filter(isRemovalMarker),
      ...withoutRemovedKeyFiles(sourceNames, namesInEitherStore),
    ];
    for (const name of namesToCopy.filter((each) => !targetNames.includes(each))) {
      try {
        await target.storage.put(KEYS_PREFIX + name, await readKeyFile(source, name));
        if (isRemovalMarker(name)) continue;
        await copyEpochAnnouncement(source, target, name);
        copiedNames.push(name);
      } catch (error) {
        if (!isKlosetError(error) || isStorageError(error)) throw error;
        corruptFileMessages.push(error.message);
      }
    }
    // The target lacks the announcements of its key files if it is new, or if an earlier copy was interrupted.
    if (scope === 'all') for (const name of targetNames) await copyEpochAnnouncement(source, target, name);
    return {
      carried: copiedNames,
      onlyThere: targetNames.filter((each) => !isRemovalMarker(each) && !sourceNames.includes(each)),
      damaged: corruptFileMessages,
    };
  } catch (error) {
    throw preferAbortReason(error, signal);
  }
}

/**
 * Two stores that were rotated separately have different keys for the same epoch, so the target could not decrypt the copies.
 *
 * @throws SnapshotOperationError `copy.other-keys`
 */
async function requireSameRotations(
  from: Store,
  to: Store,
  sourceNames: readonly string[],
  targetNames: readonly string[],
): Promise<void> {
  const listOwnEpochs = (names: readonly string[], others: readonly string[]): number[] =>
    names.filter((name) => !others.includes(name)).flatMap((name) => parseKeyFileEpoch(name) ?? []);
  const targetEpochs = listOwnEpochs(targetNames, sourceNames);
  for (const epoch of listOwnEpochs(sourceNames, targetNames).filter((each) => targetEpochs.includes(each))) {
    // A rotation that was interrupted leaves a key file without an announcement.
    const name = epochAnnouncementName(epoch);
    if ((await from.storage.stat(name)) === undefined || (await to.storage.stat(name)) === undefined)
      continue;
    const announcement = await readUnverifiedObject(from, name, MAX_KEY_FILE_BYTES);
    if (announcement.equals(await readUnverifiedObject(to, name, MAX_KEY_FILE_BYTES))) continue;
    throw new SnapshotOperationError(
      'copy.other-keys',
      `the keys of ${from.storage.url} and ${to.storage.url} were rotated separately, so the target could not decrypt the backups of key epoch ${epoch}`,
      {
        advice: `Copy to a new store (etcd-kloset init NEW --copy-keys-from ${from.storage.url}). The old target keeps the backups that it has.`,
      },
    );
  }
}

/**
 * Copies the announcement that authenticates a key file's epoch. Without one, the key file is trusted as it
 * is.
 */
async function copyEpochAnnouncement(from: Store, to: Store, keyFile: string): Promise<void> {
  const epoch = parseKeyFileEpoch(keyFile);
  if (epoch === undefined) return;
  const name = epochAnnouncementName(epoch);
  try {
    if ((await to.storage.stat(name)) !== undefined) return;
    await putObject(to, name, await readUnverifiedObject(from, name, MAX_KEY_FILE_BYTES));
  } catch (error) {
    if (!isObjectError(error)) throw error;
  }
}

export interface StoreLike {
  readonly store: Store;
  /** The names of the new store's key files, without their folder. */
  readonly keyFiles: readonly string[];
}

/**
 * Creates a store with the `kloset.json` and key files of another. No key is needed. Objects encrypted for
 * one store can then be decrypted in the other, so snapshots can be copied between them unchanged.
 *
 * @param warn receives a warning for each corrupt key file, which is skipped
 * @throws KlosetStoreError `store.exists`, and `key.unreadable` if no key file is intact; StorageError
 */
export async function createStoreWithCopiedKeys(
  storage: Storage,
  source: Store,
  warn: (sentence: string) => void,
): Promise<StoreLike> {
  const keyFiles: KeyFile[] = [];
  const names = await listKeyFileNames(source.storage);
  const unremovedKeyFileNames = withoutRemovedKeyFiles(names);
  for (const name of names.filter(
    (each) => parseRemovedKeyFileDigest(each) !== undefined || unremovedKeyFileNames.includes(each),
  )) {
    try {
      keyFiles.push({ name: KEYS_PREFIX + name, bytes: await readKeyFile(source, name) });
    } catch (error) {
      if (!isKlosetError(error) || isStorageError(error)) throw error;
      warn(`a key file was not copied: ${error.message}`);
    }
  }
  const copiedNames = withoutRemovedKeyFiles(keyFiles.map(({ name }) => name.slice(KEYS_PREFIX.length)));
  if (copiedNames.length === 0) throw noKeyFileError(source);
  const store = await createStoreWithSameKeys(storage, source, keyFiles);
  return { store, keyFiles: copiedNames };
}

function noKeyFileError({ storage }: Store): KlosetStoreError {
  return new KlosetStoreError(
    'key.unreadable',
    `${storage.url} has no intact key file, so a store with its keys could not be opened`,
    { advice: 'Restore its key files from a copy, or add one with `etcd-kloset keys add`.' },
  );
}

/** The size limit for a key file. Real key files are far smaller. */
const MAX_KEY_FILE_BYTES = 1024 * 1024;

/** Lists the names of the key files, without their folder. */
async function listKeyFileNames(storage: Storage): Promise<string[]> {
  const names: string[] = [];
  for await (const { name } of storage.list(KEYS_PREFIX)) {
    if (parseObjectName(name).kind === 'key') names.push(name.slice(KEYS_PREFIX.length));
  }
  return names;
}

/** @throws KlosetStoreError `object.rotten`, `object.missing` */
async function readKeyFile(store: Store, name: string): Promise<Buffer> {
  return readObject(store, KEYS_PREFIX + name, MAX_KEY_FILE_BYTES, (bytes) => {
    requireKeyFileMatchesDigest(name, bytes);
    return bytes;
  });
}

/** Whether two stores share their keys. A store's id is derived from the secret in its keys. */
export function haveSameKeys(one: Pick<Store, 'id'>, other: Pick<Store, 'id'>): boolean {
  return one.id === other.id;
}

/** @throws SnapshotOperationError `copy.other-keys` */
export function requireSameKeys(from: Store, to: Store): void {
  if (haveSameKeys(from, to)) return;
  throw new SnapshotOperationError(
    'copy.other-keys',
    `${from.storage.url} is store ${from.id} and ${to.storage.url} is store ${to.id}: they have different keys, ` +
      'so objects of one cannot be decrypted in the other',
    {
      advice:
        `Create the target store with the same keys (etcd-kloset init NEW --copy-keys-from ${from.storage.url}), ` +
        'or copy with keys for both stores, which re-encrypts everything. That needs the owner key of the source, and a writer or owner key of the target.',
    },
  );
}
