import { emitOnce, keys, type LastRuns, orRedisError, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type RegisteredCluster } from '@etcd-kloset/platform';

/** The progress of one cluster's continuous backup. */
export interface ContinuousBackupProgress {
  readonly cluster: RegisteredCluster & { readonly followSeconds: number };
  /** All changes up to this time are stored (RFC 3339). Undefined if no follower has reported yet. */
  readonly until: string | undefined;
  /**
   * The time from which the lag is measured: `until`, or when continuous backup was enabled if that is later.
   * In milliseconds since 1970.
   */
  readonly since: number;
}

type ReadRuns = (store: string) => Promise<Pick<LastRuns, 'followed'> | undefined>;

/** The progress of each cluster with continuous backup. Clusters with no recorded state are left out. */
export async function readContinuousBackupProgress(
  { client, prefix }: RedisHandle,
  runsOf: ReadRuns,
  clusters: readonly RegisteredCluster[],
): Promise<ContinuousBackupProgress[]> {
  const wanted = clusters.filter(hasContinuousBackup);
  if (wanted.length === 0) return [];
  const wantedSince = await orRedisError(client.hgetall(keys.schedule(prefix, WANTED)));
  const found = await Promise.all(
    wanted.map(async (cluster): Promise<ContinuousBackupProgress[]> => {
      const until = (await runsOf(cluster.store))?.followed.get(cluster.name)?.until;
      const times = [wantedSince[cluster.name], until === undefined ? undefined : Date.parse(until)];
      const since = Math.max(...times.filter((time) => time !== undefined).map(Number));
      return Number.isFinite(since) ? [{ cluster, until, since }] : [];
    }),
  );
  return found.flat();
}

const INTERVALS = 5;
const LEAST_SECONDS = 5 * 60;

/** The lag at which `cluster.behind` is emitted. */
export function computeLagThresholdSeconds(followSeconds: number): number {
  return Math.max(INTERVALS * followSeconds, LEAST_SECONDS);
}

/** Emits `cluster.behind` when a continuous backup lags too far, and `cluster.caught-up` when it recovers. */
export async function emitContinuousBackupLag(
  redis: RedisHandle,
  runsOf: ReadRuns,
  clusters: readonly RegisteredCluster[],
  now: Date,
): Promise<void> {
  const { client, prefix } = redis;
  const [wantedKey, behindKey] = [WANTED, BEHIND].map((name) => keys.schedule(prefix, name)) as [
    string,
    string,
  ];
  const wanted = new Set(clusters.filter(hasContinuousBackup).map(({ name }) => name));
  const known = new Set(await orRedisError(client.hkeys(wantedKey)));
  for (const name of wanted)
    if (!known.has(name)) await orRedisError(client.hsetnx(wantedKey, name, now.getTime()));
  for (const name of known)
    if (!wanted.has(name))
      await Promise.all([wantedKey, behindKey].map((key) => orRedisError(client.hdel(key, name))));

  const reported = await orRedisError(client.hgetall(behindKey));
  for (const { cluster, until, since } of await readContinuousBackupProgress(redis, runsOf, clusters)) {
    const { name, store, followSeconds } = cluster;
    const of = { cluster: name, store };
    const behindMs = now.getTime() - since;
    const isBehind = behindMs > computeLagThresholdSeconds(followSeconds) * 1000;
    const before = reported[name];
    if (isBehind && before === undefined) {
      await emitOnce(
        redis,
        'cluster.behind',
        { ...of, behindMs, until },
        { id: `${store}/${name}/behind/${since}` },
      );
      await orRedisError(client.hset(behindKey, name, since));
    } else if (!isBehind && before !== undefined && until !== undefined) {
      await emitOnce(
        redis,
        'cluster.caught-up',
        { ...of, until },
        { id: `${store}/${name}/caught-up/${before}` },
      );
      await orRedisError(client.hdel(behindKey, name));
    }
  }
}

function hasContinuousBackup(cluster: RegisteredCluster): cluster is ContinuousBackupProgress['cluster'] {
  return cluster.followSeconds !== undefined;
}

/** A Redis hash of when continuous backup was enabled for each cluster. */
const WANTED = 'followed-since';
/**
 * A Redis hash of the clusters that were reported as behind. If Redis loses it, no `cluster.caught-up`
 * follows.
 */
const BEHIND = 'followed-behind';
