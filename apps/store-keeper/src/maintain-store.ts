/* Describes a job of the maintenance worker to the dispatcher, which the hosts of `setup` use too. */
import { isDeepStrictEqual } from 'node:util';
import { recordForgottenSnapshots } from '@etcd-kloset/jobs/internal';
import {
  type Cluster,
  type ClusterOverrides,
  listClusters,
  requireCurrentMaintenanceKey,
  resolveClusterPolicy,
  selectClusters,
  usesObjectLocks,
} from '@etcd-kloset/kloset';
import {
  type Boot,
  isStoreOutage,
  planRetention,
  recordConfiguredPolicy,
  type RegisteredCluster,
  toConfiguredOverrides,
} from '@etcd-kloset/platform';
import { type ForgetPlan } from '@etcd-kloset/retention';
import { type Executor, runDueTasks, type TaskRun, TASKS } from '@etcd-kloset/tasks';
import { mapConcurrently } from '@etcd-kloset/timing';

type Context = Pick<Boot, 'config' | 'log' | 'redis' | 'registry' | 'stores'>;

export type ScheduledJob = NonNullable<(typeof TASKS)['prune']['job']>;

export interface StoreJob {
  readonly store: string;
  readonly job: ScheduledJob;
  readonly executor: Executor;
  /** When this process last extended the locks, by store and cluster. */
  readonly locksExtendedAtMs: Map<string, number>;
  readonly signal: AbortSignal;
}

export interface MaintainedCluster {
  /** The cluster's name, or its folder if the name is unknown. */
  readonly name: string;
  readonly runs: readonly TaskRun[];
  readonly finishedAt: string;
}

const CLUSTERS_AT_ONCE: Readonly<Record<ScheduledJob, number>> = { locks: 1, prune: 4, check: 1 };

/**
 * Runs the due tasks of a job for each cluster of a store. A cluster that fails does not stop the others.
 *
 * @throws the error of an outage
 */
export async function maintainStore(
  context: Context,
  { store: storeName, job, executor, locksExtendedAtMs, signal }: StoreJob,
): Promise<MaintainedCluster[]> {
  const { config, log, redis, registry, stores } = context;
  const { store, ring } = await stores.open(storeName, 'keep');
  const { lock } = store.storage;
  if (job === 'locks' && lock === undefined) return [];
  if (job === 'prune')
    await requireCurrentMaintenanceKey(store, ring, (reason) => {
      log.warn('There is a problem with the maintenance key of a store.', { store: storeName, reason });
    });
  const isStoreLocked =
    job === 'locks' &&
    (lock!.requestedTerms ?? (await lock!.verifyEnforcement({ signal })).byDefault) !== undefined;
  // Locks must be extended even while the definitions are unavailable.
  const definitions = await registry.list().catch((error: unknown) => {
    if (job === 'prune') throw error;
    return [];
  });
  const definitionsById = new Map(definitions.map((each) => [ring.getClusterId(each.name), each]));
  const storedNames = job === 'check' ? await listClusters(store, ring) : [];
  const overrides: ClusterOverrides = (id, stored) =>
    toConfiguredOverrides(config, storeName, definitionsById.get(id), stored);
  const pruneRound = {};
  return mapConcurrently(await selectClusters(store, ring), CLUSTERS_AT_ONCE[job], async (cluster) => {
    signal.throwIfAborted();
    const definition = definitionsById.get(cluster.id);
    const name = definition?.name ?? storedNames.find((each) => each.cluster.id === cluster.id)?.name;
    const fields = { store: storeName, cluster: name ?? cluster.id };
    const lockKey = `${storeName} ${cluster.id}`;
    const runs = await runDueTasks({
      executor: { ...executor, overrides, extendedLocksAtMs: locksExtendedAtMs.get(lockKey) },
      settings: {
        overrides,
        temporaryFolder: config.limits.spoolFolder,
        planRetention: (opened) => planConfirmedRetention(context, storeName, opened, definition, signal),
        // A full store cannot record a weaker policy, so the wait after that would never end.
        skipsPolicyGrace:
          job === 'prune' && (await recordPolicyUnlessFull(context, storeName, cluster, definition)),
        pruneRound,
      },
      async isEnabled(task, schedule) {
        if (TASKS[task].job !== job) return false;
        if (task !== 'locks' || isStoreLocked) return true;
        // A replica receives the policy of its source, even if its own bucket has no locks.
        return (schedule === undefined || schedule.policy?.lock !== undefined) && usesObjectLocks(store);
      },
      withCluster: async (task, work) =>
        work(
          task === 'locks'
            ? { ...cluster, store: (await stores.openForCluster(storeName, 'keep', cluster)).store }
            : cluster,
        ),
      // Locks expire during an outage, so monitoring must learn of that failure at once.
      isRetried: (error) => job !== 'locks' && isStoreOutage(error),
      report: {
        note: () => undefined,
        warn: (reason) => log.warn('A maintenance task reported a warning.', { ...fields, reason }),
      },
      reportFailure(task, failure) {
        log.warn('A maintenance task failed for a cluster.', { ...fields, task, reason: failure.message });
        return failure;
      },
      signal,
    });
    for (const { task, error, isStored, forgottenIds } of runs) {
      // If the store cannot take the failure either, the other clusters would only wait for the same outage.
      if (isStoreOutage(error) && !isStored) throw error;
      if (task === 'locks' && error === undefined) locksExtendedAtMs.set(lockKey, Date.now());
      if (forgottenIds !== undefined)
        await recordForgottenSnapshots(redis, storeName, cluster.id, forgottenIds);
    }
    const plan = runs.find((run) => run.plan !== undefined)?.plan;
    return { name: name ?? findClusterNameInPlan(cluster, plan), runs, finishedAt: new Date().toISOString() };
  });
}

/** @returns whether the store was too full to record the configured policy */
async function recordPolicyUnlessFull(...given: Parameters<typeof recordConfiguredPolicy>): Promise<boolean> {
  try {
    return (await recordConfiguredPolicy(...given)).isStoreFull;
  } catch (error) {
    // The definition may be in another store, whose outage must not stop the prune of this one.
    if (!isStoreOutage(error)) throw error;
    return false;
  }
}

/**
 * Plans retention. Before a snapshot is forgotten, the rules are confirmed against the definition in the store, because Redis
 * may have an outdated one, whose labels select other rules.
 *
 * @returns undefined if the cluster has no rules, or a store is unavailable
 */
async function planConfirmedRetention(
  context: Context,
  store: string,
  cluster: Cluster,
  knownDefinition: RegisteredCluster | undefined,
  signal: AbortSignal,
): Promise<ForgetPlan | undefined> {
  const { config, log, registry } = context;
  try {
    const planned = await planRetention(context, store, cluster, knownDefinition, signal);
    if (planned === undefined || planned.plan.decisions.every(({ keep }) => keep)) return planned?.plan;
    const { plan, rules } = planned;
    const definition = await registry.getFromStore(
      knownDefinition?.name ?? findClusterNameInPlan(cluster, plan),
    );
    const overrides = toConfiguredOverrides(config, store, definition, plan.stored);
    return isDeepStrictEqual(resolveClusterPolicy(cluster, plan.stored, overrides).policy.retention, rules)
      ? plan
      : (await planRetention(context, store, cluster, definition, signal))?.plan;
  } catch (error) {
    if (!isStoreOutage(error)) throw error;
    log.warn('Retention is skipped for a cluster while a store is unavailable.', {
      store,
      cluster: knownDefinition?.name ?? cluster.id,
      error,
    });
    return undefined;
  }
}

/**
 * The cluster name from the newest snapshot whose name matches the folder. The match is checked because a key that is
 * limited to one cluster's folder can write any name into a snapshot.
 */
function findClusterNameInPlan({ id, ring }: Cluster, plan: ForgetPlan | undefined): string {
  return (
    plan?.decisions.findLast(({ snapshot }) => ring.getClusterId(snapshot.cluster) === id)?.snapshot
      .cluster ?? id
  );
}
