/*
 * The times that turn a lock period into a guarantee. A backup reuses the objects of earlier ones, so everything that
 * the next backup or segment can build on must stay locked for the whole period after the next extension.
 */
import { LOCK_MARGIN_MS, type LockState } from '@etcd-kloset/storage';
import { DAY_MS } from '@etcd-kloset/timing';
import { ignoreObjectError } from '../errors.ts';
import { STORE_FILE } from '../format/object-names.ts';
import { type Store } from '../store/store.ts';

/** The guarantee holds if locks are extended at least this often. It is less than the margin of a new object's lock. */
const MAX_EXTENSION_GAP_MS = 1.5 * DAY_MS;

/** A renewal adds a quarter of the period, up to this limit, so that an object needs no request every day. */
export const MAX_RENEWAL_MS = 7 * DAY_MS;

/** Closed parts of the change log get half of the period, which their first lock covers in a short recovery window. */
export type LockShare = 'whole' | 'half';

export interface LockSchedule {
  /** A lock that ends before this time is extended. */
  readonly minimum: Date;
  readonly renewUntil: Date;
}

export function computeLockSchedule(days: number, share: LockShare, now: Date): LockSchedule {
  const periodMs = days * DAY_MS;
  const promisedUntilMs = +now + (share === 'whole' ? periodMs : periodMs / 2);
  const renewUntilMs = promisedUntilMs + LOCK_MARGIN_MS + Math.min(periodMs / 4, MAX_RENEWAL_MS);
  return {
    minimum: new Date(promisedUntilMs + MAX_EXTENSION_GAP_MS),
    // Servers store whole seconds, and some reject fractions.
    renewUntil: new Date(Math.ceil(renewUntilMs / 1000) * 1000),
  };
}

/** Whether new objects are locked, by the store's address or by the bucket's default. @throws StorageError */
export async function usesObjectLocks(store: Pick<Store, 'storage'>): Promise<boolean> {
  return (
    store.storage.lock?.requestedTerms !== undefined || (await tryReadLock(store, STORE_FILE)) !== undefined
  );
}

/** @returns undefined if the object has no lock, or if the credentials may not read it @throws StorageError */
export async function tryReadLock(
  { storage: { lock } }: Pick<Store, 'storage'>,
  name: string,
  signal?: AbortSignal,
): Promise<LockState | undefined> {
  return lock && ignoreObjectError(lock.getLock(name, { signal }), signal);
}
