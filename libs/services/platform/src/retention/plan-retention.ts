import {
  type Cluster,
  KEEP_ALL,
  listClusterObjects,
  listIds,
  readExpiryStart,
  type RetentionRules,
  readPolicy,
  snapshotRecordName,
  type SnapshotSummary,
  resolveClusterPolicy,
  type StoredPolicy,
} from '@etcd-kloset/kloset';

import { type ForgetPlan, planForget, listDueCopies } from '@etcd-kloset/retention';
import { type ClusterDefinition } from '../config/cluster-definition.ts';
import { type Configuration } from '../config/configuration.ts';
import { type StorePool } from '../stores/store-pool.ts';
import { toConfiguredOverrides, resolveTargetPolicy } from './configured-policy.ts';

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
  const stored = await readPolicy(cluster);
  const overrides = toConfiguredOverrides(context.config, store, definition, stored);
  const { policy, hasRules } = resolveClusterPolicy(cluster, stored, overrides);
  if (!hasRules) return undefined;

  const plan = await planForget(cluster, {
    overrides,
    // The targets themselves are more current than the stored result of replication.
    findAwaitedIds:
      context.config.stores[store]!.replicateTo.length === 0
        ? undefined
        : (summaries, expiringIds) =>
            findSnapshotsAwaitingReplication(
              context,
              store,
              definition,
              cluster,
              stored,
              summaries,
              expiringIds,
              signal,
            ),
    signal,
  });
  return { rules: policy.retention ?? KEEP_ALL, plan };
}

/** The expiring snapshots that a replication target still needs. One that the target's own policy would remove is not waited for. */
async function findSnapshotsAwaitingReplication(
  { config, stores }: Context,
  store: string,
  definition: ClusterDefinition | undefined,
  cluster: Cluster,
  { policy, layers }: StoredPolicy,
  summaries: ReadonlyMap<string, SnapshotSummary>,
  expiringIds: readonly string[],
  signal: AbortSignal | undefined,
): Promise<ReadonlySet<string>> {
  const awaitedIds = new Set<string>();
  for (const target of config.stores[store]!.replicateTo) {
    const targetPolicy = resolveTargetPolicy(config, target, definition, {
      policy,
      ownerPolicy: layers.owner,
    });
    const expiryStartsAt =
      targetPolicy.keepRetiredForMs === undefined
        ? undefined
        : await readExpiryStart(cluster, await listClusterObjects(cluster, signal));
    const dueIds = listDueCopies(
      [...summaries.keys()],
      await listIds(await stores.openWithoutKey(target), snapshotRecordName(cluster.id, ''), signal),
      targetPolicy,
      (id) => summaries.get(id),
      { expiryStartsAt },
    );
    for (const id of expiringIds) if (dueIds.has(id)) awaitedIds.add(id);
  }
  return awaitedIds;
}
