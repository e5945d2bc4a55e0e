import * as z from 'zod';
import { type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { redisScript, runScript } from '../redis/run-script.ts';

const heldKeySchema = z.object({
  store: z.string(),
  service: z.string(),
  epoch: z.number().int().positive(),
});

/** Says that at least one replica of a service has a key of this epoch for the store. */
export type HeldKey = z.infer<typeof heldKeySchema>;

/** How often each process reports its keys. */
export const KEY_REPORT_INTERVAL_MS = 10_000;
/** A report outlasts the restart of its process, so that a restart does not count as a change of key. */
const EXPIRY_MS = 3 * KEY_REPORT_INTERVAL_MS;

/** Reports the keys of this process, and returns those of all running services. */
export async function exchangeHeldKeys(
  { client, prefix }: RedisHandle,
  ownKeys: readonly HeldKey[],
): Promise<HeldKey[]> {
  const reports = ownKeys.map(({ store, service, epoch }) => `${store} ${service} ${epoch}`);
  const allReports = (await runScript(client, EXCHANGE, keys.heldKeys(prefix), [
    EXPIRY_MS,
    ...reports,
  ])) as string[];
  return allReports.flatMap((report) => {
    const [store, service, epoch] = report.split(' ');
    return heldKeySchema.safeParse({ store, service, epoch: Number(epoch) }).data ?? [];
  });
}

/** It uses the clock of Redis, because the services' clocks may differ. */
const EXCHANGE = redisScript(`
local now = redis.call('TIME')[1] * 1000
for i = 2, #ARGV do redis.call('ZADD', KEYS[1], now + ARGV[1], ARGV[i]) end
redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now)
return redis.call('ZRANGE', KEYS[1], 0, -1)
`);
