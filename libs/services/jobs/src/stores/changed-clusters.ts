/* Tells the API to read a cluster now, instead of in its turn. Losing such a hint only delays that reading. */
import { type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { orRedisError } from '../redis/redis-errors.ts';

const KEEP_MS = 10 * 60_000;

/** Call this after the change is stored. */
export async function reportChangedCluster(
  { client, prefix }: RedisHandle,
  store: string,
  cluster: string,
): Promise<void> {
  const key = keys.schedule(prefix, `changed/${store}`);
  await orRedisError(client.zadd(key, Date.now(), cluster));
  await orRedisError(client.zremrangebyscore(key, '-inf', Date.now() - KEEP_MS));
}

/** Returns when each cluster was last reported, by the clock of the reporter. */
export async function listChangedClusters(
  { client, prefix }: RedisHandle,
  store: string,
): Promise<Map<string, string>> {
  const reply = await orRedisError(
    client.zrangebyscore(
      keys.schedule(prefix, `changed/${store}`),
      Date.now() - KEEP_MS,
      '+inf',
      'WITHSCORES',
    ),
  );
  return new Map(
    reply.flatMap((cluster, index) => (index % 2 === 0 ? [[cluster, reply[index + 1]!] as const] : [])),
  );
}
