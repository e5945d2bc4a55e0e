import { hash } from 'node:crypto';
import { keys, orRedisError, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type OpenedStore } from '@etcd-kloset/platform';
import { mapConcurrently } from '@etcd-kloset/timing';
import * as z from 'zod';
import { readSnapshotView } from './read-snapshot-list-entry.ts';
import {
  type ClusterSnapshots,
  countBefore,
  listOlderIds,
  type OlderSnapshots,
  type StoreContents,
} from './store-state.ts';

const READS_AT_ONCE = 8;

const cachedSummarySchema = z.object({
  last: z.string(),
  /** A digest of all ids up to `last`, to detect that the set has changed. */
  digest: z.string(),
  streamed: z.number(),
  unreadable: z.array(z.string()),
});
type CachedSummary = z.infer<typeof cachedSummarySchema>;

const EMPTY_SUMMARY: CachedSummary = { last: '', digest: digestCoveredIds([]), streamed: 0, unreadable: [] };

/**
 * Summarizes the snapshots that the index does not hold in memory. The summaries are cached in Redis, so each
 * record is normally read once across all replicas and restarts.
 */
export async function summarizeOlderSnapshots(
  openedStore: OpenedStore,
  redis: RedisHandle,
  contents: StoreContents,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, OlderSnapshots>> {
  const summaryCacheRedisKey = keys.schedule(redis.prefix, `older/${openedStore.config.name}`);
  const summariesByFolder = new Map<string, OlderSnapshots>();
  for (const [folder, indexedCluster] of contents) {
    if (listOlderIds(indexedCluster).length === 0) continue;
    const cachedJson = await orRedisError(redis.client.hget(summaryCacheRedisKey, folder));
    const summary = await extendSummary(
      openedStore,
      folder,
      indexedCluster,
      parseCachedSummary(cachedJson),
      signal,
    );
    const summaryJson = JSON.stringify(summary);
    // Save each folder at once, so that a shutdown does not lose the progress.
    if (summaryJson !== cachedJson)
      await orRedisError(redis.client.hset(summaryCacheRedisKey, folder, summaryJson));
    summariesByFolder.set(folder, summary);
  }
  return summariesByFolder;
}

/** Extends the cached summary, or starts over if the snapshots that it covers have changed. */
async function extendSummary(
  openedStore: OpenedStore,
  folder: string,
  indexedCluster: ClusterSnapshots,
  cachedSummary: CachedSummary,
  signal: AbortSignal,
): Promise<CachedSummary> {
  // Another replica's summary may cover snapshots that this one holds in memory.
  const coveredIds = indexedCluster.ids.slice(
    0,
    countBefore(indexedCluster.ids, (id) => id <= cachedSummary.last),
  );
  const baseSummary = digestCoveredIds(coveredIds) === cachedSummary.digest ? cachedSummary : EMPTY_SUMMARY;
  const allOlderIds = listOlderIds(indexedCluster);
  const uncoveredIds = allOlderIds.slice(countBefore(allOlderIds, (id) => id <= baseSummary.last));
  let { streamed: streamedBytes } = baseSummary;
  const unreadableIds: string[] = [];
  await mapConcurrently([...baseSummary.unreadable, ...uncoveredIds], READS_AT_ONCE, async (id) => {
    signal.throwIfAborted();
    const view = await readSnapshotView(openedStore, folder, id);
    if (view === undefined) unreadableIds.push(id);
    else streamedBytes += view.bytes.stream;
  });
  const lastId = uncoveredIds.at(-1);
  const lastIdAndDigest =
    lastId === undefined
      ? { last: baseSummary.last, digest: baseSummary.digest }
      : { last: lastId, digest: digestCoveredIds(allOlderIds) };
  return {
    ...lastIdAndDigest,
    streamed: streamedBytes,
    unreadable: unreadableIds.sort(),
  };
}

function parseCachedSummary(text: string | null): CachedSummary {
  // The cached summary is validated, because another version may have written a different format.
  return (text === null ? undefined : cachedSummarySchema.safeParse(JSON.parse(text)).data) ?? EMPTY_SUMMARY;
}

/**
 * The constant first element acts as a version. Changing it invalidates the summaries cached by earlier releases, which
 * validated records less strictly.
 */
function digestCoveredIds(ids: readonly string[]): string {
  return hash('sha256', ['names of clusters', ...ids].join(), 'base64url');
}
