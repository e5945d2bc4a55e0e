/* Tells the API to look at a cluster now, instead of in its turn. Losing such a hint only delays that. */
import { type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { orRedisError } from '../redis/redis-errors.ts';

const KEEP_MS = 10 * 60_000;

/** `changed`: a worker has changed the cluster's folder. `read`: a replica of the API has shared a new reading of it. */
type Report = 'changed' | 'read';

/** Call this after the change is stored. */
export async function reportChangedCluster(
  { client, prefix }: RedisHandle,
  store: string,
  cluster: string,
  report: Report = 'changed',
  timeMs = Date.now(),
): Promise<void> {
  const key = keys.schedule(prefix, `${report}/${store}`);
  await Promise.all([
    orRedisError(client.zadd(key, timeMs, cluster)),
    orRedisError(client.zremrangebyscore(key, '-inf', Date.now() - KEEP_MS)),
  ]);
}

/** Returns when each cluster was last reported, by the clock of the reporter. */
export async function listChangedClusters(
  { client, prefix }: RedisHandle,
  store: string,
  report: Report = 'changed',
): Promise<Map<string, string>> {
  const reply = await orRedisError(
    client.zrangebyscore(
      keys.schedule(prefix, `${report}/${store}`),
      Date.now() - KEEP_MS,
      '+inf',
      'WITHSCORES',
    ),
  );
  return new Map(
    reply.flatMap((cluster, index) => (index % 2 === 0 ? [[cluster, reply[index + 1]!] as const] : [])),
  );
}
