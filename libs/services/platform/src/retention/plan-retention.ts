import {
  type Cluster,
  type ForgetPlan,
  listIds,
  planForget,
  type RetentionRules,
  readPolicy,
  snapshotRecordName,
} from '@etcd-kloset/kloset';
import { listDueCopies } from '@etcd-kloset/tasks/due-copies';
import { type ClusterDefinition } from '../config/cluster-definition.ts';
import { type Configuration } from '../config/configuration.ts';
import { type StorePool } from '../stores/store-pool.ts';
import { selectAppliedPolicy, selectRetentionRules } from './configured-policy.ts';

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
  const policy = selectAppliedPolicy(context.config, store, definition, await readPolicy(cluster));
  const rules = policy.retention;
  if (rules === undefined) return undefined;

  const options = {
    rules,
    every: definition?.store === store && definition.schedule ? policy.snapshotIntervalMs : undefined,
    routineKeys: policy.massDeletion,
    // The targets themselves are more current than the stored result of replication.
    wantedElsewhere: context.config.stores[store]!.replicateTo.length > 0 ? new Set<string>() : undefined,
    signal,
  };
  const planIgnoringReplication = await planForget(cluster, options);
  const idsAwaitingReplication = await findSnapshotsAwaitingReplication(
    context,
    store,
    definition,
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
  store: string,
  definition: ClusterDefinition | undefined,
  { cluster, decisions }: Pick<ForgetPlan, 'cluster' | 'decisions'>,
  signal: AbortSignal | undefined,
): Promise<ReadonlySet<string>> {
  const idsAwaitingReplication = new Set<string>();
  const expiringIds = decisions.filter(({ keep }) => !keep).map(({ snapshot }) => snapshot.id);
  if (expiringIds.length === 0) return idsAwaitingReplication;
  const summariesById = new Map(decisions.map(({ snapshot }) => [snapshot.id, snapshot]));
  for (const target of config.stores[store]!.replicateTo) {
    const dueIds = listDueCopies(
      [...summariesById.keys()],
      await listIds(await stores.openWithoutKey(target), snapshotRecordName(cluster.id, ''), signal),
      selectRetentionRules(config, target, definition),
      (id) => summariesById.get(id),
    );
    for (const id of expiringIds) if (dueIds.has(id)) idsAwaitingReplication.add(id);
  }
  return idsAwaitingReplication;
}
