import {
  type Candidate,
  chooseSnapshotsToKeep,
  type Cluster,
  clusterPrefix,
  type ForgetPlan,
  mergeRulesKeepingMost,
  parseObjectName,
  planForget,
  rankCompleteSnapshot,
  type RetentionRules,
  type SnapshotSummary,
  parseIdTime,
} from '@etcd-kloset/kloset';
import { type ClusterDefinition } from '../config/cluster-definition.ts';
import { type Configuration } from '../config/configuration.ts';
import { computeShortestIntervalMs } from '../config/definition-schema.ts';
import { type StorePool } from '../stores/store-pool.ts';
import { hasLabels } from '../auth/authorize.ts';

interface PlannedRetention {
  readonly rules: RetentionRules;
  readonly plan: ForgetPlan;
}

interface Context {
  readonly config: Pick<Configuration, 'stores'>;
  readonly stores: StorePool;
}

/**
 * Decides which snapshots of a cluster a store keeps, and why. The API's preview and the maintenance worker
 * both use it.
 *
 * Invariants:
 * - A snapshot is kept while a replication target lacks it and would keep it.
 * - A target's snapshots are listed from the target store itself, never taken from Redis. If a target is unavailable,
 *   planning fails.
 * - The policy is selected by the labels of the definition, never by those of snapshots.
 *
 * @param definition undefined for a cluster without one
 * @returns undefined if there is no policy, so everything is kept
 * @throws the error of the store or of a replication target
 */
export async function planRetention(
  context: Context,
  store: string,
  cluster: Cluster,
  definition: ClusterDefinition | undefined,
  signal?: AbortSignal,
): Promise<PlannedRetention | undefined> {
  const rules = selectRetentionRules(context.config, store, definition);
  if (rules === undefined) return undefined;
  const schedule = definition?.store === store ? definition.schedule : undefined;
  const intervalMs = schedule === undefined ? undefined : computeShortestIntervalMs(schedule);
  const options = {
    rules,
    every: intervalMs,
    routineKeys: context.config.stores[store]?.massDeletion,
    signal,
  };
  const planIgnoringReplication = await planForget(cluster, options);
  const idsAwaitingReplication = await findSnapshotsAwaitingReplication(
    context,
    { store, definition, every: intervalMs },
    planIgnoringReplication,
    signal,
  );
  if (idsAwaitingReplication.size === 0) return { rules, plan: planIgnoringReplication };
  return {
    rules,
    plan: await planForget(cluster, { ...options, wantedElsewhere: idsAwaitingReplication }),
  };
}

/**
 * The expired snapshots that a replication target still needs. A snapshot that the target's own policy would
 * remove is not waited for.
 */
async function findSnapshotsAwaitingReplication(
  { config, stores }: Context,
  {
    store,
    definition,
    every: intervalMs,
  }: {
    readonly store: string;
    readonly definition: ClusterDefinition | undefined;
    readonly every: number | undefined;
  },
  { cluster, decisions }: Pick<ForgetPlan, 'cluster' | 'decisions'>,
  signal: AbortSignal | undefined,
): Promise<ReadonlySet<string>> {
  const idsAwaitingReplication = new Set<string>();
  const expiringIds = decisions.filter(({ keep }) => !keep).map(({ snapshot }) => snapshot.id);
  if (expiringIds.length === 0) return idsAwaitingReplication;
  for (const targetStoreName of config.stores[store]!.replicateTo) {
    const targetCandidatesById = new Map<string, Candidate>();
    const { storage } = await stores.openWithoutKey(targetStoreName);
    for await (const { name, modified } of storage.list(`${clusterPrefix(cluster.id)}snapshots/`, {
      signal,
    })) {
      const { id } = parseObjectName(name);
      // The target is opened without a key, so the snapshot's proof cannot be read and it counts as unverified.
      targetCandidatesById.set(id, { id, time: parseIdTime(id), arrived: modified, retentionRank: 1 });
    }
    const expiringIdsMissingInTarget = expiringIds.filter((id) => !targetCandidatesById.has(id));
    if (expiringIdsMissingInTarget.length === 0) continue;
    const targetRetentionRules = selectRetentionRules(config, targetStoreName, definition);
    for (const { snapshot } of decisions)
      targetCandidatesById.set(snapshot.id, toRetentionCandidate(snapshot));
    const targetKeepReasonsById =
      targetRetentionRules === undefined
        ? undefined
        : chooseSnapshotsToKeep([...targetCandidatesById.values()], targetRetentionRules, {
            every: intervalMs,
          });
    for (const id of expiringIdsMissingInTarget)
      if (targetKeepReasonsById?.has(id) !== false) idsAwaitingReplication.add(id);
  }
  return idsAwaitingReplication;
}

/** Treats the snapshot as if it had arrived in the target on time. */
function toRetentionCandidate({ id, time, proof, lastUnambiguousId }: SnapshotSummary): Candidate {
  const takenAt = new Date(time);
  return {
    id,
    time: takenAt,
    arrived: takenAt,
    retentionRank: rankCompleteSnapshot({ proof, lastUnambiguousId }),
  };
}

/**
 * The retention policy of a cluster in a store, or undefined to keep everything. A cluster's own policy
 * applies only in its own store, and replication targets use theirs.
 *
 * Snapshot labels are ignored, because any writer can choose them. A cluster without a definition gets the
 * most generous of the store's policies, because its definition may have been removed or be unreadable.
 *
 * @param cluster undefined for a cluster without a definition
 */
export function selectRetentionRules(
  { stores }: Pick<Configuration, 'stores'>,
  store: string,
  cluster: Pick<ClusterDefinition, 'store' | 'labels' | 'retention'> | undefined,
): RetentionRules | undefined {
  if (cluster?.store === store && cluster.retention !== undefined) return cluster.retention;
  const { retention, retentionFor } = stores[store]!;
  if (retention === undefined || retentionFor.length === 0 || cluster !== undefined) {
    return retentionFor.find(({ labels }) => hasLabels(cluster?.labels ?? {}, labels))?.rules ?? retention;
  }
  return retentionFor.reduce(
    (mergedRules, { rules }) => mergeRulesKeepingMost(mergedRules, rules),
    retention,
  );
}
