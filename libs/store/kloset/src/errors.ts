import { KlosetError } from '@etcd-kloset/errors';
import { isStorageError, type StorageError, type StorageErrorCode } from '@etcd-kloset/storage';

/** Permanent errors that affect the whole storage rather than one object. */
const STORAGE_WIDE_ERRORS: readonly StorageErrorCode[] = [
  'storage.unreachable',
  'storage.missing',
  'storage.not-a-folder',
  'storage.bad-credentials',
  'storage.host-key',
  'storage.wrong-region',
  'storage.clock-skew',
  'storage.unsupported',
  'storage.closed',
];

export type StoreErrorCode =
  /** There is no store at this address, or the store has lost its root files. */
  | 'store.not-a-store'
  /** There is already a store at this address. */
  | 'store.exists'
  /** A newer release wrote this data. Upgrade etcd-kloset. */
  | 'store.newer-format'
  /** Objects are missing from the store after they were written. */
  | 'store.incomplete'
  /** The store lists more objects than this process has memory for. */
  | 'store.too-many-objects'
  /** The store has no cluster of this name. */
  | 'store.no-such-cluster'
  /** The clock of this machine differs too much from the store's. */
  | 'store.clock-skew'
  /** The backup took so long that the objects it reuses may have been pruned. */
  | 'store.backup-too-long'
  /** Another process made a conflicting change at the same time. */
  | 'store.conflict'
  /** The cluster definition cannot be stored, because it is not valid. */
  | 'store.bad-definition'
  /** This storage cannot lock objects. */
  | 'store.no-locks'
  /** The store's URL requests object locks, but the storage does not enforce them. */
  | 'store.not-locked'
  /** A setting of the bucket, such as a lifecycle rule, would endanger the store. */
  | 'store.endangered'
  /** The retention rules are not valid. */
  | 'retention.bad-rules'
  /** Retention holds earlier restore points, because a snapshot suggests that the cluster lost its data. */
  | 'retention.collapse'
  /** Retention holds earlier restore points, because the time of a snapshot is not plausible. */
  | 'retention.wrong-time'
  /** The named incidents can only be closed together with others that were not named. */
  | 'retention.inseparable-incidents'
  /** Prune stopped, because the store has objects that this release does not recognize. */
  | 'prune.unknown-names'
  /** Prune stopped, because it cannot read which objects a snapshot needs. */
  | 'prune.unreadable'
  /** Objects that snapshots need are missing from the store. */
  | 'prune.incomplete'
  /** The store responds too slowly for prune to delete safely. */
  | 'prune.too-slow'
  /** The store is full, and a snapshot that prune could not delete cannot be marked as forgotten. */
  | 'prune.store-full'
  /** A prune could not delete something that it should have deleted. */
  | 'prune.not-deleted'
  /** A scheduled check could not store its report, which records how much of the data has been read. */
  | 'check.report-not-stored'
  /** No snapshot has this id. */
  | 'snapshot.not-found'
  /** The id prefix or `latest` could mean several snapshots. Give a full id. */
  | 'snapshot.ambiguous'
  /** There is no usable snapshot. */
  | 'snapshot.none'
  /** The snapshot is protected, and cannot be forgotten. */
  | 'snapshot.stays'
  /** The snapshot has permanently lost some of its data. */
  | 'snapshot.incomplete'
  /** A stored object is corrupt. Run `check`, and then `repair`. */
  | 'object.rotten'
  /** An object is missing from the store. Run `check`, and then `repair`. */
  | 'object.missing'
  /** A stored object does not have the format or the content that its name implies. */
  | 'object.malformed'
  /** A stored object cannot be read. */
  | 'object.unreadable'
  /** A stored object needs more memory than this process has. */
  | 'object.too-large'
  /** A stored object belongs to another cluster than its folder. */
  | 'object.other-cluster'
  /** The passphrase opens no key file of the store. */
  | 'key.wrong-passphrase'
  /** The owner key opens no key file of the store. */
  | 'key.wrong-identity'
  /** This operation needs the owner key. */
  | 'key.needs-owner'
  /** The key belongs to another store. */
  | 'key.wrong-store'
  /** The key is not valid for this cluster. */
  | 'key.wrong-cluster'
  /** This operation needs a writer key or the owner key. */
  | 'key.needs-writer'
  /** This operation needs a maintenance key or the owner key. */
  | 'key.needs-keeper'
  /** The key cannot be read, or is malformed. */
  | 'key.unreadable'
  /** The file contains another kind of key than this operation needs. */
  | 'key.wrong-kind'
  /** An owner removed this key file, so the store no longer accepts it. */
  | 'key.removed'
  /** A newer release wrote this key. Upgrade etcd-kloset. */
  | 'key.newer-format'
  /** The object is encrypted for a key epoch that the given key does not include. */
  | 'key.epoch'
  /** The given key, or the key that wrote an object, was replaced by a key rotation. */
  | 'key.ended'
  /** A key file contradicts the keys that the store announces. One of the two may be forged. */
  | 'key.not-announced'
  /** The recipient is not a usable public key. */
  | 'key.bad-recipient'
  /** The label cannot be the name of a key file. */
  | 'key.bad-label'
  /** The output file already exists. It was not overwritten, because it may contain a key. */
  | 'key.file-exists'
  /** The key file cannot be read or created. */
  | 'key.file-failed'
  /** This version of Node.js lacks ML-KEM, which the encryption needs. */
  | 'key.needs-newer-node'
  /** An object cannot be decrypted, because it is corrupt, altered or misplaced. */
  | 'seal.does-not-open'
  /** An object lacks a valid signature by the store's maintenance key. */
  | 'seal.not-the-keeper';

/** The advice for a damaged or missing object. */
export const REPAIR_ADVICE =
  'Run `etcd-kloset check` before the next backup. It lists the snapshots that need this object and shows how to fix it with `etcd-kloset repair`.';

/** The advice for a hidden or overwritten object. */
export const TAMPERING_ADVICE =
  'Follow "After an intrusion" in the manual: revoke the access key of the hosts, and read the store as it was with --as-of TIME. Only if your own team did it, `etcd-kloset check --undelete` restores the objects.';

/** An error about a store, its keys or its objects. */
export class KlosetStoreError extends KlosetError<StoreErrorCode> {}

/**
 * Whether an error is about the one object being read: it is damaged, missing or not accessible. A caller
 * that can do without the object may continue. An unavailable storage or an interruption is not an object
 * error.
 */
export function isObjectError(error: unknown): error is KlosetStoreError | StorageError {
  if (isStorageError(error)) return !error.retryable && !STORAGE_WIDE_ERRORS.includes(error.code);
  return error instanceof KlosetStoreError;
}

/** Resolves to undefined on an object error (see {@link isObjectError}) and rethrows all other errors. */
export async function ignoreObjectError<T>(
  pendingRead: Promise<T>,
  signal?: AbortSignal,
): Promise<T | undefined> {
  try {
    return await pendingRead;
  } catch (error) {
    if (signal?.aborted === true || !isObjectError(error)) throw error;
    return undefined;
  }
}

/** Joins items for use in a sentence: `a, b and c`. */
export function joinWithAnd(parts: readonly string[]): string {
  return parts.length < 2 ? parts.join('') : `${parts.slice(0, -1).join(', ')} and ${parts.at(-1)!}`;
}
