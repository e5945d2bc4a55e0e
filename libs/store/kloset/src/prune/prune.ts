import { type KeyRing } from '../keys/key-ring.ts';
import { hasChangeLog } from '../change-log/segment-objects.ts';
import { selectClusters } from '../snapshots/snapshots.ts';
import { isStoreTooFullForChunk } from './full-store.ts';
import { pruneCluster } from './prune-cluster.ts';
import { notDeletedError } from './prune-errors.ts';
import { type PrunedCluster, PruneRun } from './prune-run.ts';
import { mapReadableClusters } from '../cluster/refused-objects.ts';
import { type Store } from '../store/store.ts';
import { deleteStoreProbes } from './delete-leftovers.ts';
import { type DecidePrune } from './prune-decision.ts';
import { clusterById } from '../cluster/cluster-folder.ts';

/** What a prune learns about the whole store. Calls for single clusters share one such object, which starts empty. */
export interface PruneRound {
  probesDeleted?: Promise<void>;
  isStoreFull?: Promise<boolean>;
}

export interface PruneOptions {
  /** The name of the only cluster to prune. Default: all clusters. */
  readonly cluster?: string | undefined;
  /** Prunes the clusters with these folder ids, without listing the others. */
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
  const clusters =
    options.clusterIds === undefined
      ? await selectClusters(store, ring, options.cluster)
      : Array.from(options.clusterIds, (id) => clusterById(store, ring, id));
  if (!dryRun && ring.clusterOnly === undefined)
    await (round.probesDeleted ??= deleteStoreProbes(store, signal));
  const clusterOptions = {
    dryRun,
    isStoreTooFullForChunk: () => (round.isStoreFull ??= isStoreTooFullForChunk(store, signal)),
    decide,
    signal,
    now,
  };
  return {
    clusters: await mapReadableClusters(
      clusters,
      async (cluster) =>
        // If the change log cannot be listed, try anyway, so that the cluster reports the error.
        pruneCluster(cluster, {
          ...clusterOptions,
          hasChangeLog: (await hasChangeLog(cluster, signal)) ?? true,
        }),
      (cluster, { message, advice }) => ({
        ...new PruneRun(cluster, { ...clusterOptions, hasChangeLog: false }).buildReport(),
        stopped: notDeletedError(message.replace(/\.$/, ''), advice),
      }),
      CLUSTER_CONCURRENCY,
    ),
  };
}
