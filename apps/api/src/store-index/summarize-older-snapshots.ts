import { hash } from 'node:crypto';
import { keys, orRedisError, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type OpenedStore } from '@etcd-kloset/platform';
import { mapConcurrently } from '@etcd-kloset/timing';
import * as z from 'zod';
import { snapshotSchema } from '../contract/routes/snapshots.ts';
import { readSnapshotView } from './read-snapshot-list-entry.ts';
import {
  type ClusterSnapshots,
  countBefore,
  olderIds,
  type OlderSnapshots,
  type StoreContents,
} from './store-state.ts';

const READS_AT_ONCE = 8;

const countedSchema = z.object({
  last: z.string(),
  /** A digest of all ids up to `last`, to detect that the set has changed. */
  digest: z.string(),
  streamed: z.number(),
  unreadable: z.array(z.string()),
  newestProven: snapshotSchema.omit({ copies: true }).optional(),
});
type Counted = z.infer<typeof countedSchema>;

const NOTHING: Counted = { last: '', digest: digestCoveredIds([]), streamed: 0, unreadable: [] };

/**
 * Summarizes the snapshots that the index does not hold in memory. The summaries are cached in Redis, so each
 * record is normally read once across all replicas and restarts.
 */
export async function summarizeOlderSnapshots(
  opened: OpenedStore,
  redis: RedisHandle,
  contents: StoreContents,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, OlderSnapshots>> {
  const key = keys.schedule(redis.prefix, `older/${opened.config.name}`);
  const counts = new Map<string, OlderSnapshots>();
  for (const [folder, held] of contents) {
    if (olderIds(held).length === 0) continue;
    const remembered = await orRedisError(redis.client.hget(key, folder));
    const counted = await extendSummary(opened, folder, held, parseCachedSummary(remembered), signal);
    const text = JSON.stringify(counted);
    // Save each folder at once, so that a shutdown does not lose the progress.
    if (text !== remembered) await orRedisError(redis.client.hset(key, folder, text));
    counts.set(folder, counted);
  }
  return counts;
}

/** Extends the cached summary, or starts over if the snapshots that it covers have changed. */
async function extendSummary(
  opened: OpenedStore,
  folder: string,
  held: ClusterSnapshots,
  remembered: Counted,
  signal: AbortSignal,
): Promise<Counted> {
  // Another replica's summary may cover snapshots that this one holds in memory.
  const known = held.ids.slice(
    0,
    countBefore(held.ids, (id) => id <= remembered.last),
  );
  const from = digestCoveredIds(known) === remembered.digest ? remembered : NOTHING;
  const older = olderIds(held);
  const ahead = older.slice(countBefore(older, (id) => id <= from.last));
  let { streamed, newestProven } = from;
  const unreadable: string[] = [];
  await mapConcurrently([...from.unreadable, ...ahead], READS_AT_ONCE, async (id) => {
    signal.throwIfAborted();
    const view = await readSnapshotView(opened, folder, id);
    if (view === undefined) unreadable.push(id);
    else streamed += view.bytes.stream;
    if (view?.proof === 'proven' && id > (newestProven?.id ?? '')) newestProven = view;
  });
  const last = ahead.at(-1);
  const covered =
    last === undefined ? { last: from.last, digest: from.digest } : { last, digest: digestCoveredIds(older) };
  return { ...covered, streamed, unreadable: unreadable.sort(), ...(newestProven && { newestProven }) };
}

function parseCachedSummary(text: string | null): Counted {
  // Another version may have written a different format.
  return (text === null ? undefined : countedSchema.safeParse(JSON.parse(text)).data) ?? NOTHING;
}

/**
 * The first word versions the digest. Changing it invalidates the summaries of versions that checked less in
 * each record.
 */
function digestCoveredIds(ids: readonly string[]): string {
  return hash('sha256', ['names of clusters', ...ids].join(), 'base64url');
}
