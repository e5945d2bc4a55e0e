import { isDeepStrictEqual } from 'node:util';
import { mapConcurrently } from '@etcd-kloset/timing';
import {
  emitEvent,
  type PruneRun,
  recordForgottenSnapshots,
  recordRun,
  reportChangedCluster,
  toJobFailure,
} from '@etcd-kloset/jobs/internal';
import {
  type Cluster,
  clusterById,
  withMarkersBufferedIfFull,
  listClusterIds,
  type PrunedCluster,
  requireCurrentMaintenanceKey,
  resolveClusterPolicy,
} from '@etcd-kloset/kloset';
import {
  type Boot,
  isStoreOutage,
  planRetention,
  type RegisteredCluster,
  recordConfiguredPolicy,
  toConfiguredOverrides,
} from '@etcd-kloset/platform';
import { type Executor, readTaskSchedule, runPruneTask, runRetentionTask } from '@etcd-kloset/tasks';
import { type ForgetPlan, type RetentionAnomaly } from '@etcd-kloset/retention';

type Context = Pick<Boot, 'config' | 'log' | 'metrics' | 'redis' | 'registry' | 'stores'>;
type StoppedCluster = PruneRun['stopped'][number];

const CLUSTERS_AT_ONCE = 4;
interface Forgotten {
  /** The cluster's name, or its folder if no snapshot reveals the name. */
  readonly name: string;
  readonly snapshots: readonly string[];
  readonly stopped: StoppedCluster | undefined;
}

/**
 * Applies retention to the clusters of a store for which it is due, and then prunes the objects that no snapshot needs.
 *
 * Invariants:
 * - Without a retention policy, no snapshot is forgotten.
 * - Before a snapshot is forgotten, the policy is confirmed against the definition in the store, never only
 *   against Redis.
 * - An unavailable store leaves the cluster's snapshots untouched.
 
 */
export async function applyRetentionAndPrune(
  context: Context,
  store: string,
  executor: Executor,
  signal: AbortSignal,
): Promise<PruneRun> {
  const { config, redis, registry, stores } = context;
  const startedAt = new Date().toISOString();
  const openedStore = await stores.open(store, 'keep');
  await requireCurrentMaintenanceKey(openedStore.store, openedStore.ring, (reason) => {
    context.log.warn('There is a problem with the maintenance key of a store.', { store, reason });
  });
  const markerBufferingStore = withMarkersBufferedIfFull(openedStore.store);
  const definitionsByClusterId = new Map(
    (await registry.list()).map((cluster) => [openedStore.ring.getClusterId(cluster.name), cluster]),
  );

  const dueClusterIds = new Set<string>();
  // A full store cannot record a weaker policy, so the wait after that would never end.
  let isStoreFull = false as boolean;
  const forgetResults = await mapConcurrently(
    await listClusterIds(openedStore.store),
    CLUSTERS_AT_ONCE,
    async (clusterId) => {
      signal.throwIfAborted();
      const cluster = clusterById(markerBufferingStore, openedStore.ring, clusterId);
      const definition = definitionsByClusterId.get(clusterId);
      await recordConfiguredPolicy(context, store, cluster, definition).then(
        (result) => (isStoreFull ||= result.isStoreFull),
        (error: unknown) => {
          // The definition may be in another store, whose outage must not stop the prune of this one.
          if (!isStoreOutage(error)) throw error;
        },
      );
      const { isDue } = await readTaskSchedule(cluster, executor);
      if (!(await isDue('prune')) && !(await isDue('retention'))) return [clusterId, undefined] as const;
      dueClusterIds.add(clusterId);
      return [clusterId, await applyRetention(context, store, cluster, definition, signal)] as const;
    },
  );
  const clusterNamesById = new Map([
    ...[...definitionsByClusterId].map(([clusterId, { name }]) => [clusterId, name] as const),
    ...forgetResults.flatMap(([clusterId, clusterForgetResult]) =>
      clusterForgetResult === undefined ? [] : [[clusterId, clusterForgetResult.name] as const],
    ),
  ]);
  const { clusters: clusterPruneResults } = await runPruneTask(
    markerBufferingStore,
    openedStore.ring,
    {
      clusterIds: dueClusterIds,
      skipsPolicyGrace: isStoreFull,
      overrides: (id, stored) => toConfiguredOverrides(config, store, definitionsByClusterId.get(id), stored),
      signal,
    },
    (sentence) => context.log.warn(sentence, { store }),
  );
  const pruneRunSummary = {
    startedAt,
    finishedAt: new Date().toISOString(),
    ...summarizePrune(clusterPruneResults),
    forgotten: forgetResults.reduce(
      (sum, [, clusterForgetResult]) => sum + (clusterForgetResult?.snapshots.length ?? 0),
      0,
    ),
    stopped: [
      ...forgetResults.flatMap(([, clusterForgetResult]) => clusterForgetResult?.stopped ?? []),
      ...clusterPruneResults.flatMap(({ cluster, stopped: pruneStopError }): StoppedCluster[] =>
        pruneStopError === undefined
          ? []
          : [
              {
                cluster: clusterNamesById.get(cluster) ?? cluster,
                what: 'prune',
                error: toJobFailure(pruneStopError),
              },
            ],
      ),
    ],
  };
  for (const { cluster, warnings } of clusterPruneResults)
    for (const warningText of warnings)
      context.log.warn('Pruning reported a warning for a cluster.', {
        store,
        cluster: clusterNamesById.get(cluster) ?? cluster,
        reason: warningText,
      });
  for (const id of dueClusterIds) await reportChangedCluster(redis, store, clusterNamesById.get(id) ?? id);
  const { removed, freed } = pruneRunSummary;
  if (freed.objects > 0) {
    context.metrics.freedBytes.add(freed.bytes, { store });
    await emitEvent(redis, 'store.pruned', { store, snapshots: removed, ...freed });
  }
  await recordRun(redis, store, 'prune', pruneRunSummary);
  return pruneRunSummary;
}

/** Applies retention to one cluster. @returns undefined if it has no retention policy */
async function applyRetention(
  context: Context,
  store: string,
  cluster: Cluster,
  knownDefinition: RegisteredCluster | undefined,
  signal: AbortSignal,
): Promise<Forgotten | undefined> {
  const { config, log, redis, registry } = context;
  let name = knownDefinition?.name ?? cluster.id;
  let confirmedForgetPlan: ForgetPlan;
  try {
    let rulesAndForgetPlan = await planRetention(context, store, cluster, knownDefinition, signal);
    if (rulesAndForgetPlan === undefined) return undefined;
    name = knownDefinition?.name ?? findClusterNameInPlan(cluster, rulesAndForgetPlan.plan);
    if (rulesAndForgetPlan.plan.decisions.some(({ keep }) => !keep)) {
      // Redis may have an outdated definition, whose labels select another policy.
      const storedDefinition = await registry.getFromStore(name);
      if (
        !isDeepStrictEqual(
          resolveClusterPolicy(cluster, rulesAndForgetPlan.plan.stored, (_, stored) =>
            toConfiguredOverrides(config, store, storedDefinition, stored),
          ).policy.retention,
          rulesAndForgetPlan.rules,
        )
      )
        rulesAndForgetPlan = await planRetention(context, store, cluster, storedDefinition, signal);
      if (rulesAndForgetPlan === undefined) return undefined;
    }
    confirmedForgetPlan = rulesAndForgetPlan.plan;
  } catch (error) {
    if (!isStoreOutage(error)) throw error;
    log.warn('Retention is skipped for a cluster while a store is unavailable.', {
      store,
      cluster: name,
      error,
    });
    return { name, snapshots: [], stopped: undefined };
  }
  const forgottenSnapshotIds = await runRetentionTask(
    confirmedForgetPlan,
    (sentence) => log.warn(sentence, { store }),
    signal,
  );
  await recordForgottenSnapshots(redis, store, cluster.id, forgottenSnapshotIds);
  const { anomaly } = confirmedForgetPlan;
  return { name, snapshots: forgottenSnapshotIds, stopped: anomaly && describeRetentionStop(name, anomaly) };
}

function describeRetentionStop(cluster: string, { code, message }: RetentionAnomaly): StoppedCluster {
  const advice = `Review GET /v1/clusters/${encodeURIComponent(cluster)}/retention. If the snapshots are legitimate, accept them there.`;
  return { cluster, what: 'forget', error: { code, message, advice } };
}

/**
 * The cluster name from the newest snapshot whose name matches the folder. The match is checked because a key that is
 * limited to one cluster's folder can write any name into a snapshot.
 */
function findClusterNameInPlan({ id, ring }: Cluster, { decisions }: Pick<ForgetPlan, 'decisions'>): string {
  return (
    decisions.findLast(({ snapshot }) => ring.getClusterId(snapshot.cluster) === id)?.snapshot.cluster ?? id
  );
}

function summarizePrune(clusters: readonly PrunedCluster[]): Pick<PruneRun, 'removed' | 'freed' | 'waiting'> {
  const freedTotals = { objects: 0, bytes: 0 };
  const waitingTotalsByReason = new Map<string, PruneRun['waiting'][number]>();
  for (const cluster of clusters) {
    freedTotals.objects += cluster.freed.objects;
    freedTotals.bytes += cluster.freed.bytes;
    for (const { why: waitReason, objects, bytes, from: deletableAt } of cluster.waiting) {
      const previousTotals = waitingTotalsByReason.get(waitReason) ?? {
        why: waitReason,
        objects: 0,
        bytes: 0,
        from: undefined,
      };
      const [earliestDeletableAt] = [previousTotals.from, deletableAt?.toISOString()]
        .filter((time) => time !== undefined)
        .sort();
      waitingTotalsByReason.set(waitReason, {
        why: waitReason,
        objects: previousTotals.objects + objects,
        bytes: previousTotals.bytes + bytes,
        ...(earliestDeletableAt === undefined ? {} : { from: earliestDeletableAt }),
      });
    }
  }
  const removedSnapshotCount = clusters.reduce((sum, cluster) => sum + cluster.removed.length, 0);
  return { removed: removedSnapshotCount, freed: freedTotals, waiting: [...waitingTotalsByReason.values()] };
}
