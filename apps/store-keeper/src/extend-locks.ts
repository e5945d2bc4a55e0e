import { KlosetStoreError, selectClusters, usesObjectLocks } from '@etcd-kloset/kloset';
import { type Boot } from '@etcd-kloset/platform';
import {
  type Executor,
  readTaskSchedule,
  runLockTask,
  storeTaskResult,
  toTaskFailure,
} from '@etcd-kloset/tasks';

/**
 * Extends the object locks of each cluster for which that is due. A cluster that fails does not stop the others.
 *
 * @param extendedAtMs when this process last extended the locks, by store and cluster
 * @throws the first error
 */
export async function extendDueLocks(
  { log, stores }: Pick<Boot, 'log' | 'stores'>,
  storeName: string,
  executor: Executor,
  extendedAtMs: Map<string, number>,
  signal: AbortSignal,
): Promise<void> {
  const { store, ring } = await stores.open(storeName, 'keep');
  const { lock } = store.storage;
  if (lock === undefined) return;
  const errors: unknown[] = [];
  const warn = (reason: string): void => void errors.push(new KlosetStoreError('store.not-locked', reason));
  const storeTerms = lock.requestedTerms ?? (await lock.verifyEnforcement({ signal })).byDefault;
  for (const cluster of await selectClusters(store, ring)) {
    const key = `${storeName} ${cluster.id}`;
    try {
      const { policy, isDue } = await readTaskSchedule(cluster, {
        ...executor,
        extendedLocksAtMs: extendedAtMs.get(key),
      });
      // A replica receives the policy of its source, even if its own bucket has no locks.
      const isLocked =
        storeTerms !== undefined || (policy?.lock !== undefined && (await usesObjectLocks(store)));
      if (!isLocked || !(await isDue('locks'))) continue;
      const { reason } = await runLockTask(
        (await stores.openForCluster(storeName, 'keep', cluster)).store,
        { ring, cluster: cluster.id, signal },
        (sentence) => log.warn(sentence, { store: storeName }),
        warn,
      );
      extendedAtMs.set(key, Date.now());
      if (reason !== undefined) warn(reason);
    } catch (error) {
      signal.throwIfAborted();
      // If the store cannot take the failure either, the other clusters would only wait for the same outage.
      if (!(await storeTaskResult(cluster, 'locks', { failure: toTaskFailure(error) }, warn))) throw error;
      errors.push(error);
    }
  }
  if (errors.length > 0) throw errors[0];
}
