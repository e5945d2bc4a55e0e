import {
  chunkName,
  type Cluster,
  clusterConfigObjectName,
  type ClusterListing,
  ignoreObjectError,
  readRecordWithoutDecrypting,
  snapshotRecordName,
  STORE_FILE,
  tableName,
  type TaskResult,
  usesObjectLocks,
} from '@etcd-kloset/kloset';
import { isStorageError } from '@etcd-kloset/storage';
import { DAY_MS } from '@etcd-kloset/timing';
import { type ExpiringLock } from './problems/evidence.ts';

const SAMPLED_OBJECTS = 2;

export interface LockEvidence {
  /** Set if a lock expires soon. */
  readonly expiringLock?: Pick<ExpiringLock, 'until'> | undefined;
  /** Until when every kept restore point is locked. Null if that is unknown, and undefined if the store uses no locks. */
  readonly protectedUntil?: string | null | undefined;
}

/**
 * Combines the stored result of the last lock extension with a sample of real locks, because any host can store a result.
 * A lock with only a quarter of its period left shows that the locks are not being extended.
 *
 * @throws StorageError
 */
export async function readLockEvidence(
  cluster: Cluster,
  { configs: configNumbers }: Pick<ClusterListing, 'configs'>,
  snapshotId: string,
  now: Date,
  lastExtension?: TaskResult,
): Promise<LockEvidence> {
  const { storage, created: storeCreatedAt } = cluster.store;
  const { lock } = storage;
  if (lock === undefined || !(await usesObjectLocks(cluster.store))) return {};
  const claimedUntilMs = Date.parse(lastExtension?.protectedUntil ?? '');
  const toProtectedUntil = (untilMs: number): string | null =>
    untilMs > +now ? new Date(untilMs).toISOString() : null;
  const lockPeriodMs = lock.requestedTerms && lock.requestedTerms.days * DAY_MS;
  try {
    const { neededObjects = [] } =
      (await ignoreObjectError(readRecordWithoutDecrypting(cluster, snapshotId))) ?? {};
    // The oldest objects are those whose locks depend on an extension.
    const getStoredAtMs = (name: string): number => +(cluster.store.memo?.mirror.find(name)?.modified ?? now);
    const sampledObjectNames = [
      STORE_FILE,
      ...configNumbers.slice(-1).map((number) => clusterConfigObjectName(cluster.id, Number(number))),
      ...neededObjects
        .map(({ kind, digest }) => (kind === 'chunk' ? chunkName : tableName)(cluster.id, digest))
        .sort((a, b) => getStoredAtMs(a) - getStoredAtMs(b))
        .slice(0, SAMPLED_OBJECTS),
    ];
    const locks = await Promise.all(sampledObjectNames.map((name) => lock.getLock(name)));
    // The storage reports an expired lock like no lock at all.
    if (locks[0] === undefined && lastExtension !== undefined)
      return { protectedUntil: null, expiringLock: { until: now.toISOString() } };
    const earliestExpiryMs = Math.min(...locks.map((state) => state?.until?.getTime() ?? Infinity));
    // Writers cannot read a bucket's default lock period, so its upper bound is used instead: the time from the store's
    // creation to the earliest lock expiry.
    const warnBeforeExpiryMs =
      lockPeriodMs === undefined
        ? Math.min(2 * DAY_MS, (earliestExpiryMs - Date.parse(storeCreatedAt)) / 4)
        : Math.min(7 * DAY_MS, lockPeriodMs / 4);
    // Without `lock=` in the address, a snapshot from after the last extension has only the bucket's default lock, or none.
    const newestLocks =
      lockPeriodMs === undefined ? [await lock.getLock(snapshotRecordName(cluster.id, snapshotId))] : [];
    return {
      protectedUntil: [...locks, ...newestLocks].includes(undefined)
        ? null
        : toProtectedUntil(Math.min(claimedUntilMs, earliestExpiryMs, +(newestLocks[0]?.until ?? Infinity))),
      expiringLock:
        earliestExpiryMs - +now < warnBeforeExpiryMs
          ? { until: new Date(earliestExpiryMs).toISOString() }
          : undefined,
    };
  } catch (error) {
    if (!isStorageError(error) || error.retryable) throw error;
    const mayExpire = lockPeriodMs !== undefined && +now - Date.parse(storeCreatedAt) > 0.75 * lockPeriodMs;
    return {
      protectedUntil: toProtectedUntil(claimedUntilMs),
      expiringLock: mayExpire ? { until: undefined } : undefined,
    };
  }
}
