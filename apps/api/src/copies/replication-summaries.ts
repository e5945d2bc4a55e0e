/* The figures of replication that routes and gauges show. The notifier shares them with the other replicas through Redis. */
import { keys, orRedisError, type RedisHandle } from '@etcd-kloset/jobs/internal';
import * as z from 'zod';
import { COPY_STATES } from '../contract/routes/snapshots.ts';
import { type StoreComparison } from './reconcile-copies.ts';

const summarySchema = z.object({
  from: z.string(),
  to: z.string(),
  states: z.record(z.enum(COPY_STATES), z.number()),
  /** When the oldest snapshot that is not copied yet was taken. */
  oldestMissing: z.coerce.date().optional(),
  isLagging: z.boolean(),
});

export type ReplicationSummary = z.output<typeof summarySchema>;

export function summarizeComparison({ from, to, states, oldest, late }: StoreComparison): ReplicationSummary {
  return { from, to, states, oldestMissing: oldest?.time, isLagging: late.length > 0 };
}

export async function saveReplicationSummaries(
  { client, prefix }: RedisHandle,
  summaries: readonly ReplicationSummary[],
): Promise<void> {
  await orRedisError(client.set(keys.schedule(prefix, 'replications'), JSON.stringify(summaries)));
}

export async function loadReplicationSummaries({
  client,
  prefix,
}: RedisHandle): Promise<ReplicationSummary[]> {
  const json = await orRedisError(client.get(keys.schedule(prefix, 'replications')));
  return z.array(summarySchema).safeParse(JSON.parse(json ?? '[]')).data ?? [];
}
