import {
  type Cluster,
  changeLogObjectName,
  putObject,
  readEncryptedChangeLogObject,
} from '@etcd-kloset/kloset';
import { type Boot, type RegisteredCluster } from '@etcd-kloset/platform';

/**
 * The maximum number of concurrent segment copies to each target store. Copies can overlap, because a roll-up is stored
 * right after a small segment, and a copy may outlast a short follow interval.
 */
const MAX_RUNNING_COPIES = 4;

/**
 * Copies each new change-log segment to the replication targets at once, so that the latest changes exist in
 * more than one store. A segment that fails, or finds its target busy, is copied with the next snapshot.
 */
export function createSegmentReplicator(
  { config, log, stores }: Pick<Boot, 'config' | 'log' | 'stores'>,
  { name, store }: Pick<RegisteredCluster, 'name' | 'store'>,
): (cluster: Cluster, id: string) => void {
  const runningCopyCountByStore = new Map<string, number>();
  const storesWarnedAsUnavailable = new Set<string>();
  const copySegmentToTarget = async (to: string, cluster: Cluster, id: string): Promise<void> => {
    try {
      const target = await stores.openWithoutKey(to);
      await putObject(
        target,
        changeLogObjectName(cluster.id, id),
        await readEncryptedChangeLogObject(cluster, id),
      );
      storesWarnedAsUnavailable.delete(to);
    } catch (error) {
      if (!storesWarnedAsUnavailable.has(to))
        log.warn('Could not replicate a change-log segment. It will be copied with the next snapshot.', {
          cluster: name,
          store: to,
          from: store,
          error,
        });
      storesWarnedAsUnavailable.add(to);
    }
  };
  return (cluster, id) => {
    for (const targetStoreName of config.stores[store]?.replicateTo ?? []) {
      const runningCopyCount = runningCopyCountByStore.get(targetStoreName) ?? 0;
      if (runningCopyCount >= MAX_RUNNING_COPIES) continue;
      runningCopyCountByStore.set(targetStoreName, runningCopyCount + 1);
      void copySegmentToTarget(targetStoreName, cluster, id).finally(() =>
        runningCopyCountByStore.set(targetStoreName, runningCopyCountByStore.get(targetStoreName)! - 1),
      );
    }
  };
}
