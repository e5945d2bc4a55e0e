import { emitOnce, keys, orRedisError, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type RegisteredCluster, effectiveRpoSeconds } from '@etcd-kloset/platform';
import { type StoreIndexService } from '../store-index/store-index.service.ts';
import {
  type ClusterSnapshots,
  findIndexedCluster,
  findNewestClusterSnapshots,
  type StoreState,
} from '../store-index/store-state.ts';
import { nextRuns } from './due-times.ts';

/** A cluster's state with respect to its recovery point objective (RPO). */
interface RpoState extends ObjectiveTimes {
  /**
   * When the current RPO period began: at the newest verified snapshot, or at the cluster's registration if
   * that is later.
   */
  readonly since: number;
  readonly provenAt: number | undefined;
  readonly phase: 'met' | 'due' | 'overdue';
}

/**
 * Emits `cluster.due` when the RPO is at risk, `cluster.overdue` when it is missed, and `cluster.recovered`
 * when it is met again, once each. A new cluster has one RPO period for its first backup, regardless of older
 * snapshots under its name.
 */
export async function emitRpoEvents(
  redis: RedisHandle,
  storeIndex: Pick<StoreIndexService, 'get' | 'scanCluster'>,
  clusters: readonly RegisteredCluster[],
  now: Date,
): Promise<void> {
  const { client, prefix } = redis;
  const reported = new Map(Object.entries(await orRedisError(client.hgetall(reportedClustersKey(prefix)))));
  for (const cluster of clusters) {
    const { name, store } = cluster;
    const objectiveSeconds = effectiveRpoSeconds(cluster);
    const before = reported.get(name);
    if (objectiveSeconds === undefined) {
      if (before !== undefined) await orRedisError(client.hdel(reportedClustersKey(prefix), name));
      continue;
    }
    const standing = await readFreshRpoState(redis, storeIndex, { ...cluster, objectiveSeconds }, now);
    if (standing === undefined) continue;
    const { phase, since, provenAt, missedAt } = standing;
    const age = provenAt === undefined ? {} : { ageMs: now.getTime() - provenAt };
    const data = { cluster: name, store, objectiveMs: objectiveSeconds * 1000, ...age };
    const buildEventOptions = (what: string): { id: string } => ({ id: `${store}/${name}/${what}/${since}` });
    if (phase === 'overdue') await emitOnce(redis, 'cluster.overdue', data, buildEventOptions('overdue'));
    else if (phase === 'due') {
      const due = { ...data, missedAt: new Date(missedAt).toISOString() };
      await emitOnce(redis, 'cluster.due', due, buildEventOptions('due'));
    } else if (before !== undefined) {
      const recovered = { ...data, wasOverdue: before === 'overdue' };
      await emitOnce(redis, 'cluster.recovered', recovered, buildEventOptions('recovered'));
    }
    if (phase === 'met' && before !== undefined)
      await orRedisError(client.hdel(reportedClustersKey(prefix), name));
    else if (phase !== 'met' && phase !== before && before !== 'overdue')
      await orRedisError(client.hset(reportedClustersKey(prefix), name, phase));
  }
}

type WithObjective = RegisteredCluster & { readonly objectiveSeconds: number };

/** The cluster's RPO state, or undefined until its store has been scanned. */
async function readFreshRpoState(
  redis: RedisHandle,
  storeIndex: Pick<StoreIndexService, 'get' | 'scanCluster'>,
  cluster: WithObjective,
  now: Date,
): Promise<RpoState | undefined> {
  const { name, store } = cluster;
  const state = storeIndex.get(store);
  const standing = state && (await computeRpoState(redis, state, cluster, now));
  if (standing === undefined || standing.phase === 'met') return standing;
  // Rescan before raising an alarm, because another program may have made a backup since the last scan.
  const held = findIndexedCluster(state!.contents, name);
  const began = standing.phase === 'overdue' ? standing.missedAt : standing.atRiskFrom;
  if (held === undefined || performance.now() - held.scanStartedAt <= now.getTime() - began) return standing;
  await storeIndex.scanCluster(store, name);
  return computeRpoState(redis, storeIndex.get(store)!, cluster, now);
}

async function computeRpoState(
  redis: RedisHandle,
  state: StoreState,
  cluster: WithObjective,
  now: Date,
): Promise<RpoState | undefined> {
  const { newestProven, snapshots } = findNewestClusterSnapshots(state, cluster.name);
  if (snapshots === undefined) return undefined;
  const provenAt = newestProven === undefined ? undefined : Date.parse(newestProven.time);
  const since = await readRpoPeriodStart(redis, cluster.name, provenAt, now);
  const held = findIndexedCluster(state.contents, cluster.name);
  const times = computeRpoTimes(cluster, cluster.objectiveSeconds, since, held);
  const phase =
    now.getTime() > times.missedAt ? 'overdue' : now.getTime() >= times.atRiskFrom ? 'due' : 'met';
  return { ...times, since, provenAt, phase };
}

/** Records that a cluster was just registered, which starts its first RPO period. */
export async function markFirstSeen({ client, prefix }: RedisHandle, name: string): Promise<void> {
  await orRedisError(client.hset(firstSeenKey(prefix), name, Date.now()));
  await orRedisError(client.hdel(reportedClustersKey(prefix), name));
}

/**
 * When the cluster was registered or first seen, in milliseconds since 1970. Undefined if that is not
 * recorded yet.
 */
export async function readFirstSeenTime(
  { client, prefix }: RedisHandle,
  name: string,
): Promise<number | undefined> {
  const noted = await orRedisError(client.hget(firstSeenKey(prefix), name));
  return noted === null ? undefined : Number(noted);
}

async function readRpoPeriodStart(
  { client, prefix }: RedisHandle,
  name: string,
  provenAt: number | undefined,
  now: Date,
): Promise<number> {
  const key = firstSeenKey(prefix);
  if (provenAt === undefined) await orRedisError(client.hsetnx(key, name, now.getTime()));
  return Math.max(provenAt ?? 0, Number(await orRedisError(client.hget(key, name))));
}

function firstSeenKey(prefix: string): string {
  return keys.schedule(prefix, 'first-seen');
}

/**
 * A Redis hash of the clusters that were reported as due or overdue. If Redis loses it, no
 * `cluster.recovered` follows.
 */
function reportedClustersKey(prefix: string): string {
  return keys.schedule(prefix, 'objectives');
}

/** The deadlines of a cluster's RPO, in milliseconds since 1970. */
interface ObjectiveTimes {
  /** The RPO is missed at this time unless a newer verified snapshot arrives. */
  readonly missedAt: number;
  /** From this time on the RPO is at risk. */
  readonly atRiskFrom: number;
}

/** The RPO is never at risk during the first three quarters of its period. */
const LEAST_SHARE = 0.75;

/**
 * The RPO is at risk halfway between the next expected snapshot and the deadline. For example, a nightly
 * backup with an RPO of 26 hours is at risk after 25.
 *
 * @param since the time of the newest verified snapshot
 */
export function computeRpoTimes(
  cluster: RegisteredCluster,
  objectiveSeconds: number,
  since: number,
  held: Pick<ClusterSnapshots, 'newest'> | undefined,
): ObjectiveTimes {
  const objectiveMs = objectiveSeconds * 1000;
  const missedAt = since + objectiveMs;
  const earliest = since + objectiveMs * LEAST_SHARE;
  const [run] = nextRuns(cluster, new Date(since), 1);
  const expectedAt = run?.getTime() ?? since + lastBackupInterval(held);
  // If the RPO is shorter than the backup interval, it is missed every time.
  const atRiskFrom = expectedAt < missedAt ? Math.max(earliest, (expectedAt + missedAt) / 2) : earliest;
  return { missedAt, atRiskFrom };
}

/**
 * The interval between the last two verified snapshots. It predicts the next backup of a cluster without a
 * schedule.
 */
function lastBackupInterval(held: Pick<ClusterSnapshots, 'newest'> | undefined): number {
  const proven = [...(held?.newest.values() ?? [])].filter(({ proof }) => proof === 'proven');
  const [before, last] = proven.slice(-2).map(({ time }) => Date.parse(time));
  return before === undefined || last === undefined ? 0 : Math.max(0, last - before);
}
