import { type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { orRedisError } from '../redis/redis-errors.ts';
import { redisScript, runScript } from '../redis/run-script.ts';

/** How long Redis remembers a newly stored snapshot. This is longer than the interval between two scans of a store. */
const RECENT_MS = 10 * 60_000;

/** A snapshot that a worker has written to a store, by backup or by replication. */
export interface Arrival {
  readonly cluster: string;
  readonly snapshot: string;
}

export interface RecentArrival extends Arrival {
  /** The time of arrival, according to the worker's clock. */
  readonly at: Date;
}

/** Records a new snapshot. Call this before emitting its event, so that consumers of the event find it. */
export async function recordArrival(
  { client, prefix }: RedisHandle,
  { store, cluster, snapshot }: Arrival & { readonly store: string },
): Promise<void> {
  const encodedArrival = `${snapshot} ${cluster}`;
  await runScript(client, RECORD_ARRIVAL, keys.arrivals(prefix, store), [
    encodedArrival,
    Date.now(),
    RECENT_MS,
  ]);
}

/** Lists the snapshots that arrived in a store within the last ten minutes, oldest first. */
export async function recentArrivals(
  { client, prefix }: RedisHandle,
  store: string,
): Promise<RecentArrival[]> {
  const sinceMs = Date.now() - RECENT_MS;
  const membersAndScores = await orRedisError(
    client.zrangebyscore(keys.arrivals(prefix, store), sinceMs, '+inf', 'WITHSCORES'),
  );
  return membersAndScores.flatMap((encodedArrival, at) => {
    if (at % 2 === 1) return [];
    // Cluster names may contain spaces, so only the first space is a separator.
    const separatorIndex = encodedArrival.indexOf(' ');
    const cluster = encodedArrival.slice(separatorIndex + 1);
    return [
      {
        cluster,
        snapshot: encodedArrival.slice(0, separatorIndex),
        at: new Date(Number(membersAndScores[at + 1])),
      },
    ];
  });
}

const RECORD_ARRIVAL = redisScript(`
redis.call('ZADD', KEYS[1], ARGV[2], ARGV[1])
redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', ARGV[2] - ARGV[3])
return redis.call('PEXPIRE', KEYS[1], ARGV[3])
`);
