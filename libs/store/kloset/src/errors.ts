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
  | 'store.not-a-store'
  | 'store.exists'
  | 'store.newer-format'
  | 'store.incomplete'
  | 'store.too-many-objects'
  | 'store.no-such-cluster'
  | 'store.clock-skew'
  | 'store.backup-too-long'
  | 'store.conflict'
  | 'store.bad-definition'
  | 'store.no-locks'
  | 'store.not-locked'
  | 'store.endangered'
  | 'retention.bad-rules'
  | 'retention.collapse'
  | 'retention.too-many'
  | 'retention.wrong-time'
  | 'prune.unknown-names'
  | 'prune.unreadable'
  | 'prune.incomplete'
  | 'prune.too-slow'
  /** The store is full, and a snapshot that prune could not delete cannot be marked as forgotten. */
  | 'prune.store-full'
  /** A prune could not delete something that it should have deleted. */
  | 'prune.not-deleted'
  /** A scheduled check could not store its report, which records how much of the data has been read. */
  | 'check.report-not-stored'
  | 'snapshot.not-found'
  | 'snapshot.ambiguous'
  | 'snapshot.none'
  | 'snapshot.stays'
  | 'snapshot.incomplete'
  | 'object.rotten'
  | 'object.missing'
  | 'object.malformed'
  | 'object.unreadable'
  | 'object.too-large'
  | 'object.other-cluster'
  | 'key.wrong-passphrase'
  | 'key.wrong-identity'
  | 'key.needs-owner'
  | 'key.wrong-store'
  | 'key.wrong-cluster'
  | 'key.needs-writer'
  | 'key.needs-keeper'
  | 'key.unreadable'
  | 'key.wrong-kind'
  | 'key.removed'
  | 'key.newer-format'
  | 'key.epoch'
  | 'key.ended'
  | 'key.not-announced'
  | 'key.bad-recipient'
  | 'key.bad-label'
  | 'key.file-exists'
  | 'key.file-failed'
  | 'key.needs-newer-node'
  | 'seal.does-not-open'
  | 'seal.not-the-keeper';

/** The advice for a damaged or missing object. */
export const REPAIR_ADVICE =
  'Run `etcd-kloset check` before the next backup. It lists the snapshots that need this object and shows how to fix it with `etcd-kloset repair`.';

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
