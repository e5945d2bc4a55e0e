import {
  chunkName,
  type Cluster,
  clusterConfigObjectName,
  type ClusterListing,
  ignoreObjectError,
  readRecordWithoutDecrypting,
  type Store,
  STORE_FILE,
  tableName,
} from '@etcd-kloset/kloset';
import { isStorageError } from '@etcd-kloset/storage';
import { type ExpiringLock } from './problems/evidence.ts';

const DAY_MS = 86_400_000;
const SAMPLED_OBJECTS = 4;

/**
 * Finds out whether the locks that protect a snapshot are about to expire. `locks extend` renews a lock when half of its period is
 * left, so a lock with only a quarter left shows that the command is not being run. A sample is enough: it includes the
 * oldest objects, which expire first.
 *
 * @returns undefined if no lock expires soon, or if the store uses none
 * @throws StorageError
 */
export async function findExpiringLock(
  cluster: Cluster,
  { configs: configNumbers }: Pick<ClusterListing, 'configs'>,
  snapshotId: string,
  now: Date,
): Promise<Pick<ExpiringLock, 'until'> | undefined> {
  const { storage, created: storeCreatedAt } = cluster.store;
  const { lock } = storage;
  if (lock === undefined || !(await usesObjectLocks(cluster.store))) return undefined;
  const lockPeriodMs = lock.requestedTerms && lock.requestedTerms.days * DAY_MS;
  try {
    const { neededObjects = [] } =
      (await ignoreObjectError(readRecordWithoutDecrypting(cluster, snapshotId))) ?? {};
    const sampledObjectNames = [
      STORE_FILE,
      ...configNumbers.slice(-1).map((number) => clusterConfigObjectName(cluster.id, Number(number))),
      ...neededObjects
        .slice(0, SAMPLED_OBJECTS)
        .map(({ kind, digest }) => (kind === 'chunk' ? chunkName : tableName)(cluster.id, digest)),
    ];
    const locks = await Promise.all(sampledObjectNames.map((name) => lock.getLock(name)));
    const earliestExpiryMs = Math.min(...locks.map((state) => state?.until?.getTime() ?? Infinity));
    // Writers cannot read a bucket's default lock period, so its upper bound is used instead: the time from the store's
    // creation to the earliest lock expiry.
    const warnBeforeExpiryMs =
      lockPeriodMs === undefined
        ? Math.min(2 * DAY_MS, (earliestExpiryMs - Date.parse(storeCreatedAt)) / 4)
        : Math.min(7 * DAY_MS, lockPeriodMs / 4);
    return earliestExpiryMs - +now < warnBeforeExpiryMs
      ? { until: new Date(earliestExpiryMs).toISOString() }
      : undefined;
  } catch (error) {
    if (!isStorageError(error) || error.retryable) throw error;
    const mayExpire = lockPeriodMs !== undefined && +now - Date.parse(storeCreatedAt) > 0.75 * lockPeriodMs;
    return mayExpire ? { until: undefined } : undefined;
  }
}

/** Whether new objects are locked, by the store's address or by the bucket's default. @throws StorageError */
async function usesObjectLocks({ storage: { lock } }: Pick<Store, 'storage'>): Promise<boolean> {
  try {
    return (
      lock !== undefined &&
      (lock.requestedTerms !== undefined || (await lock.getLock(STORE_FILE)) !== undefined)
    );
  } catch (error) {
    if (!isStorageError(error) || error.retryable) throw error;
    return false;
  }
}
