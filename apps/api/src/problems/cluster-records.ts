/* What Redis remembers about each cluster for its health. If Redis loses it, the cluster counts as just added. */
import { keys, orRedisError, type RedisHandle, unwrapReplies } from '@etcd-kloset/jobs/internal';
import { backsItselfUp, getActiveFollowSeconds, type RegisteredCluster } from '@etcd-kloset/platform';

export interface ClusterRecord {
  /** When the cluster was registered or first seen (RFC 3339). */
  readonly registeredAt: string;
  /** When the cluster's continuous backup was enabled (RFC 3339). */
  readonly continuousSince: string;
  /** The newest snapshot that the name had when the cluster was registered. */
  readonly inheritedSnapshot: string | undefined;
  /** When the cluster was last seen to be suspended (RFC 3339). */
  readonly suspendedUntil: string | undefined;
  /** When a join job last confirmed the cluster's connection and host files (RFC 3339). Default: `registeredAt`. */
  readonly joinConfirmedAt: string;
}

const FIRST_SEEN = 'first-seen';
const CONTINUOUS_SINCE = 'followed-since';
const INHERITED = 'inherited-snapshots';
const SUSPENDED_UNTIL = 'suspended-until';
const JOIN_CONFIRMED = 'join-confirmed';

/** Reads the clusters' records from Redis, in the same order. A time that is not recorded yet defaults to `now`. */
export async function readClusterRecords(
  { client, prefix }: RedisHandle,
  names: readonly string[],
  now: Date,
): Promise<ClusterRecord[]> {
  if (names.length === 0) return [];
  const redisPipeline = client.pipeline();
  for (const hashName of [FIRST_SEEN, CONTINUOUS_SINCE, INHERITED, SUSPENDED_UNTIL, JOIN_CONFIRMED])
    redisPipeline.call('HMGET', [keys.schedule(prefix, hashName), ...names]);
  const [firstSeenMs, continuousBackupSinceMs, inheritedSnapshotIds, suspendedUntilTimes, joinConfirmedMs] =
    (await unwrapReplies(redisPipeline.exec())) as (string | null)[][];
  const toIsoTimeOrNow = (ms: string | null | undefined): string => new Date(Number(ms ?? now)).toISOString();
  return names.map((_, index) => ({
    registeredAt: toIsoTimeOrNow(firstSeenMs![index]),
    continuousSince: toIsoTimeOrNow(continuousBackupSinceMs![index]),
    inheritedSnapshot: inheritedSnapshotIds![index] ?? undefined,
    suspendedUntil: suspendedUntilTimes![index] ?? undefined,
    joinConfirmedAt: toIsoTimeOrNow(joinConfirmedMs![index] ?? firstSeenMs![index]),
  }));
}

export async function recordJoinConfirmation({ client, prefix }: RedisHandle, name: string): Promise<void> {
  await orRedisError(client.hset(keys.schedule(prefix, JOIN_CONFIRMED), name, Date.now()));
}

/** Removes what {@link recordRegistration} has written for a name whose registration was then refused. */
export async function discardRegistration({ client, prefix }: RedisHandle, name: string): Promise<void> {
  await orRedisError(client.hdel(keys.schedule(prefix, FIRST_SEEN), name));
}

/** Starts the first RPO period of a cluster, and discards the state of an earlier cluster with its name. */
export async function recordRegistration(
  { client, prefix }: RedisHandle,
  name: string,
  inheritedSnapshot: string | undefined,
): Promise<void> {
  const redisPipeline = client.pipeline().hset(keys.schedule(prefix, FIRST_SEEN), name, Date.now());
  for (const hashName of [CONTINUOUS_SINCE, INHERITED, SUSPENDED_UNTIL, JOIN_CONFIRMED])
    redisPipeline.hdel(keys.schedule(prefix, hashName), name);
  if (inheritedSnapshot !== undefined)
    redisPipeline.hset(keys.schedule(prefix, INHERITED), name, inheritedSnapshot);
  await unwrapReplies(redisPipeline.exec());
}

/**
 * Records when each cluster was first seen and when its continuous backup was enabled, unless Redis already has these
 * times. Clusters from the configuration file, for example, get them here. It also records which clusters are suspended now.
 */
export async function recordClusterFirstSeenTimes(
  { client, prefix }: RedisHandle,
  clusters: readonly RegisteredCluster[],
  now: Date,
): Promise<void> {
  const [firstSeenKey, continuousSinceKey] = [
    keys.schedule(prefix, FIRST_SEEN),
    keys.schedule(prefix, CONTINUOUS_SINCE),
  ];
  const seenClusters = new Set(await orRedisError(client.hkeys(firstSeenKey)));
  const clustersWithFollowStartTime = new Set(await orRedisError(client.hkeys(continuousSinceKey)));
  const redisPipeline = client.pipeline();
  for (const cluster of clusters.filter((each) => !backsItselfUp(each))) {
    const { name } = cluster;
    const followSeconds = getActiveFollowSeconds(cluster);
    if (cluster.suspended === true)
      redisPipeline.hset(keys.schedule(prefix, SUSPENDED_UNTIL), name, now.toISOString());
    if (!seenClusters.has(name)) redisPipeline.hsetnx(firstSeenKey, name, +now);
    if (followSeconds !== undefined && !clustersWithFollowStartTime.has(name))
      redisPipeline.hsetnx(continuousSinceKey, name, +now);
    if (followSeconds === undefined && clustersWithFollowStartTime.has(name))
      redisPipeline.hdel(continuousSinceKey, name);
  }
  await unwrapReplies(redisPipeline.exec());
}
