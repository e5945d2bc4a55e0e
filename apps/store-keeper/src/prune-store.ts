import { isDeepStrictEqual } from 'node:util';
import { mapConcurrently } from '@etcd-kloset/timing';
import {
  emitEvent,
  toJobFailure,
  lastRuns,
  recordForgottenSnapshots,
  recordRun,
  type PruneRun,
} from '@etcd-kloset/jobs/internal';
import {
  type Cluster,
  clusterById,
  deferMarkersIfFull,
  listClusterIds,
  applyForgetPlan,
  type ForgetPlan,
  prune,
  type PrunedCluster,
  requireCurrentMaintenanceKey,
  type RetentionAnomaly,
} from '@etcd-kloset/kloset';
import {
  type Boot,
  isStoreOutage,
  planRetention,
  type RegisteredCluster,
  selectRetentionRules,
} from '@etcd-kloset/platform';

type Context = Pick<Boot, 'config' | 'log' | 'metrics' | 'redis' | 'registry' | 'stores'>;
type Stopped = PruneRun['stopped'][number];

const CLUSTERS_AT_ONCE = 4;
/** An event lists at most this many snapshot ids. */
const MAX_EVENT_SNAPSHOTS = 1000;

interface Forgotten {
  /** The cluster's name, or its folder if no snapshot reveals the name. */
  readonly name: string;
  readonly snapshots: readonly string[];
  readonly stopped: Stopped | undefined;
}

/**
 * Applies retention to every cluster of a store, and then prunes the objects that no snapshot needs.
 *
 * Invariants:
 * - Without a retention policy, no snapshot is forgotten.
 * - Before a snapshot is forgotten, the policy is confirmed against the definition in the store, never only
 *   against Redis.
 * - A suspicious history or an unavailable store leaves the cluster's snapshots untouched.
 * - Events are emitted only after the records are removed.
 */
export async function pruneStore(context: Context, store: string, signal: AbortSignal): Promise<PruneRun> {
  const { config, redis, registry, stores } = context;
  const startedAt = new Date().toISOString();
  const opened = await stores.open(store, 'keep');
  await requireCurrentMaintenanceKey(opened.store, opened.ring, (reason) => {
    context.log.warn('There is a problem with the maintenance key of a store.', { store, reason });
  });
  const deferringStore = deferMarkersIfFull(opened.store);
  const definitions = new Map(
    (await registry.list()).map((cluster) => [opened.ring.clusterIdOf(cluster.name), cluster]),
  );
  const { retention, retentionFor, maintenance } = config.stores[store]!;
  const isLimited =
    retention !== undefined ||
    retentionFor.length > 0 ||
    Object.values(config.clusters).some((each) => each.store === store && each.retention !== undefined);
  const forgotten = await mapConcurrently(
    isLimited ? await listClusterIds(opened.store) : [],
    CLUSTERS_AT_ONCE,
    async (folder) => {
      signal.throwIfAborted();
      const cluster = clusterById(deferringStore, opened.ring, folder);
      return [
        folder,
        await applyRetention(context, store, cluster, definitions.get(folder), signal),
      ] as const;
    },
  );
  const names = new Map([
    ...[...definitions].map(([folder, { name }]) => [folder, name] as const),
    ...forgotten.flatMap(([folder, its]) => (its === undefined ? [] : [[folder, its.name] as const])),
  ]);
  const { clusters } = await prune(deferringStore, opened.ring, {
    keepFollowedMs: maintenance.keepFollowed,
    massDeletion: config.stores[store]!.massDeletion,
    signal,
  });
  const run = {
    startedAt,
    finishedAt: new Date().toISOString(),
    ...summarizePrune(clusters),
    forgotten: forgotten.reduce((sum, [, its]) => sum + (its?.snapshots.length ?? 0), 0),
    stopped: [
      ...forgotten.flatMap(([, its]) => its?.stopped ?? []),
      ...clusters.flatMap(({ cluster, stopped }): Stopped[] =>
        stopped === undefined
          ? []
          : [{ cluster: names.get(cluster) ?? cluster, what: 'prune', error: toJobFailure(stopped) }],
      ),
    ],
  };
  for (const { cluster, warnings } of clusters)
    for (const reason of warnings)
      context.log.warn('Pruning reported a warning for a cluster.', {
        store,
        cluster: names.get(cluster) ?? cluster,
        reason,
      });
  await emitPruneEvents(
    context,
    store,
    run,
    forgotten.flatMap(([, its]) => its ?? []),
  );
  await recordRun(redis, store, 'prune', run);
  return run;
}

/** Applies retention to one cluster. @returns undefined if it has no retention policy */
async function applyRetention(
  context: Context,
  store: string,
  cluster: Cluster,
  known: RegisteredCluster | undefined,
  signal: AbortSignal,
): Promise<Forgotten | undefined> {
  const { config, log, redis, registry } = context;
  let name = known?.name ?? cluster.id;
  let plan: ForgetPlan;
  try {
    let planned = await planRetention(context, store, cluster, known, signal);
    if (planned === undefined) return undefined;
    name = known?.name ?? readClusterName(cluster, planned.plan);
    if (planned.plan.decisions.some(({ keep }) => !keep)) {
      // Redis may have an outdated definition, whose labels select another policy.
      const certain = await registry.getFromStore(name);
      if (!isDeepStrictEqual(selectRetentionRules(config, store, certain), planned.rules))
        planned = await planRetention(context, store, cluster, certain, signal);
      if (planned === undefined) return undefined;
    }
    plan = planned.plan;
  } catch (error) {
    if (!isStoreOutage(error)) throw error;
    log.warn('Retention is skipped for a cluster while a store is unavailable.', {
      store,
      cluster: name,
      error,
    });
    return { name, snapshots: [], stopped: undefined };
  }
  if (plan.stopped !== undefined)
    return { name, snapshots: [], stopped: describeRetentionStop(name, plan.stopped) };
  const snapshots = await applyForgetPlan(plan, new Date(), signal);
  await recordForgottenSnapshots(redis, store, cluster.id, snapshots);
  return { name, snapshots, stopped: undefined };
}

function describeRetentionStop(cluster: string, { code, message }: RetentionAnomaly): Stopped {
  const advice = `Review GET /v1/clusters/${encodeURIComponent(cluster)}/retention. If the snapshots are legitimate, accept them there.`;
  return { cluster, what: 'forget', error: { code, message, advice } };
}

/**
 * The cluster name from the newest snapshot whose name matches the folder. A key for one folder can write any
 * name.
 */
function readClusterName({ id, ring }: Cluster, { decisions }: Pick<ForgetPlan, 'decisions'>): string {
  return (
    decisions.findLast(({ snapshot }) => ring.clusterIdOf(snapshot.cluster) === id)?.snapshot.cluster ?? id
  );
}

function summarizePrune(clusters: readonly PrunedCluster[]): Pick<PruneRun, 'removed' | 'freed' | 'waiting'> {
  const freed = { objects: 0, bytes: 0 };
  const waiting = new Map<string, PruneRun['waiting'][number]>();
  for (const cluster of clusters) {
    freed.objects += cluster.freed.objects;
    freed.bytes += cluster.freed.bytes;
    for (const { why, objects, bytes, from } of cluster.waiting) {
      const before = waiting.get(why) ?? { why, objects: 0, bytes: 0, from: undefined };
      const [earliest] = [before.from, from?.toISOString()].filter((time) => time !== undefined).sort();
      waiting.set(why, {
        why,
        objects: before.objects + objects,
        bytes: before.bytes + bytes,
        ...(earliest === undefined ? {} : { from: earliest }),
      });
    }
  }
  const removed = clusters.reduce((sum, cluster) => sum + cluster.removed.length, 0);
  return { removed, freed, waiting: [...waiting.values()] };
}

/**
 * Emits the events of a prune. Call it after the records are removed, so that clients no longer find them.
 */
async function emitPruneEvents(
  { metrics, redis }: Pick<Context, 'metrics' | 'redis'>,
  store: string,
  { removed, freed, stopped }: PruneRun,
  forgotten: readonly Forgotten[],
): Promise<void> {
  for (const { name: cluster, snapshots } of forgotten) {
    if (snapshots.length === 0) continue;
    const named = snapshots.slice(0, MAX_EVENT_SNAPSHOTS);
    await emitEvent(redis, 'snapshots.forgotten', {
      cluster,
      store,
      count: snapshots.length,
      snapshots: named,
    });
  }
  if (freed.objects > 0) metrics.freedBytes.add(freed.bytes, { store });
  if (freed.objects > 0) await emitEvent(redis, 'store.pruned', { store, snapshots: removed, ...freed });
  const stopReasonKey = ({ cluster, error }: Stopped): string => `${cluster} ${error.code}`;
  const before = (await lastRuns(redis, store)).prune?.stopped ?? [];
  const known = new Set(before.map(stopReasonKey));
  for (const each of stopped) {
    const { cluster, error } = each;
    if (!known.has(stopReasonKey(each)))
      await emitEvent(redis, 'retention.stopped', { cluster, store, error });
  }
  const still = new Set(stopped.map(({ cluster }) => cluster));
  for (const cluster of new Set(before.map((each) => each.cluster)))
    if (!still.has(cluster)) await emitEvent(redis, 'retention.resumed', { cluster, store });
}
