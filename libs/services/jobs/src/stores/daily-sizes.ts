import * as z from 'zod';
import { type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { orRedisError } from '../redis/redis-errors.ts';

const sizes = z.object({
  snapshots: z.number(),
  /** The total size in bytes of the databases in all snapshots. */
  streamed: z.number(),
  objects: z.number(),
  /** The total size in bytes of all objects in the store. */
  kept: z.number(),
});

/** The last measurement of a store on one day. */
export interface DailySizes extends z.infer<typeof sizes> {
  /** The date in UTC, such as `2026-12-21`. */
  readonly day: string;
}

/** The size history is kept for two years. */
const MAX_DAYS = 731;

export async function recordDailySizes(
  { client, prefix }: RedisHandle,
  store: string,
  { day, ...sizes }: DailySizes,
): Promise<void> {
  const key = keys.sizes(prefix, store);
  await orRedisError(client.hset(key, day, JSON.stringify(sizes)));
  const expiredDays = (await orRedisError(client.hkeys(key))).sort().slice(0, -MAX_DAYS);
  if (expiredDays.length > 0) await orRedisError(client.hdel(key, ...expiredDays));
}

/** Returns the size history, oldest day first. The history starts over if Redis loses its data. */
export async function dailySizes({ client, prefix }: RedisHandle, store: string): Promise<DailySizes[]> {
  const dayAndJsonPairs = Object.entries(await orRedisError(client.hgetall(keys.sizes(prefix, store))));
  return dayAndJsonPairs
    .flatMap(([day, sizesJson]) => {
      const { data: parsedSizes } = sizes.safeParse(JSON.parse(sizesJson));
      return parsedSizes === undefined ? [] : [{ day, ...parsedSizes }];
    })
    .sort((a, b) => (a.day < b.day ? -1 : 1));
}
