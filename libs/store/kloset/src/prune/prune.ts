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
import { clusterById } from '../cluster/cluster-folder.ts';

/** What a prune learns about the whole store. Calls for single clusters share one such object, which starts empty. */
export interface PruneRound {
  survey?: Promise<{
    readonly clusterIds: readonly string[];
    readonly idsWithChangeLog: ReadonlySet<string> | undefined;
  }>;
  isStoreFull?: Promise<boolean>;
}

export interface PruneOptions {
  /** The name of the only cluster to prune. Default: all clusters. */
  readonly cluster?: string | undefined;
  /** Limits the prune to the clusters with these folder ids. */
  readonly clusterIds?: ReadonlySet<string> | undefined;
  readonly round?: PruneRound | undefined;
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
  const { dryRun = false, signal, now = () => new Date(), round = {} } = options;
  // This throws before anything is read if the ring has no maintenance key.
  ring.maintenancePrivateKey(ring.epoch);
  const surveyStore = async (): NonNullable<PruneRound['survey']> => {
    const clusterIds = (await selectClusters(store, ring, options.cluster)).map(({ id }) => id);
    const idsWithChangeLog = await listClustersWithChangeLog(store);
    if (!dryRun && ring.clusterOnly === undefined) await deleteStoreProbes(store, signal);
    return { clusterIds, idsWithChangeLog };
  };
  const { clusterIds, idsWithChangeLog } = await (round.survey ??= surveyStore());
  const clusters = clusterIds
    .filter((id) => options.clusterIds?.has(id) !== false)
    .map((id) => clusterById(store, ring, id));
  return {
    clusters: await mapConcurrently(clusters, CLUSTER_CONCURRENCY, (cluster) => {
      // If the change logs could not be listed, try anyway, so that each cluster reports the error.
      const hasChangeLog = idsWithChangeLog?.has(cluster.id) ?? true;
      return pruneCluster(cluster, {
        dryRun,
        isStoreTooFullForChunk: () => (round.isStoreFull ??= isStoreTooFullForChunk(store, signal)),
        hasChangeLog,
        decide,
        signal,
        now,
      });
    }),
  };
}
