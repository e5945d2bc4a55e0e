import { mapConcurrently } from '@etcd-kloset/timing';
import { type KeyRing } from '../keys/key-ring.ts';
import { listClustersWithChangeLog } from '../change-log/segment-objects.ts';
import { selectClusters } from '../snapshots/snapshots.ts';
import { isStoreTooFullForChunk } from './full-store.ts';
import { pruneCluster } from './prune-cluster.ts';
import { type PrunedCluster } from './prune-run.ts';
import { type Store } from '../store/store.ts';
import { deleteStoreProbes } from './delete-leftovers.ts';
import { type DecidePrune } from './prune-decision.ts';

export interface PruneOptions {
  /** The name of the only cluster to prune. Default: all clusters. */
  readonly cluster?: string | undefined;
  /** Limits the prune to the clusters with these folder ids. */
  readonly clusterIds?: ReadonlySet<string> | undefined;
  /** Report what would be deleted, without changing anything. Default: false. */
  readonly dryRun?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly now?: (() => Date) | undefined;
}

export interface PruneReport {
  readonly clusters: readonly PrunedCluster[];
}

const CLUSTER_CONCURRENCY = 4;

/**
 * Deletes forgotten snapshots and unneeded objects. It is safe to run at any time, concurrently with any
 * other operation or prune, and to interrupt. prune-cluster.ts states the invariants.
 *
 * @throws KlosetStoreError `key.needs-keeper`; StorageError if the storage is unavailable; the signal's
 * reason
 */
export async function pruneStore(
  store: Store,
  ring: KeyRing,
  decide: DecidePrune,
  options: PruneOptions = {},
): Promise<PruneReport> {
  const { dryRun = false, signal, now = () => new Date() } = options;
  // This throws before anything is read if the ring has no maintenance key.
  ring.maintenancePrivateKey(ring.epoch);
  const clusters = (await selectClusters(store, ring, options.cluster)).filter(
    ({ id }) => options.clusterIds?.has(id) !== false,
  );
  const clusterIdsWithChangeLog = await listClustersWithChangeLog(store);
  if (!dryRun && ring.clusterOnly === undefined) await deleteStoreProbes(store, signal);
  let isStoreFullPromise: Promise<boolean> | undefined;
  return {
    clusters: await mapConcurrently(clusters, CLUSTER_CONCURRENCY, (cluster) => {
      // If the change logs could not be listed, try anyway, so that each cluster reports the error.
      const hasChangeLog = clusterIdsWithChangeLog?.has(cluster.id) ?? true;
      return pruneCluster(cluster, {
        dryRun,
        isStoreTooFullForChunk: () => (isStoreFullPromise ??= isStoreTooFullForChunk(store, signal)),
        hasChangeLog,
        decide,
        signal,
        now,
      });
    }),
  };
}
