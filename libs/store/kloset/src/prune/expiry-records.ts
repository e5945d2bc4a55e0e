/*
 * Retention normally deletes only the start of a change log. After a hold, it deletes a part in the middle, which every
 * release would report as damage unless a segment accounts for the missing revisions.
 */
import { HOUR_MS } from '@etcd-kloset/timing';
import {
  buildClusterTimelineKey,
  isExpiryRecord,
  type RevisionSpan,
} from '../change-log/change-log-holes.ts';
import { recordsEtcdHistory } from '../change-log/history-evidence.ts';
import { type ListedSegment } from '../change-log/list-change-log.ts';
import { readSegmentOutlines, type SegmentOutline } from '../change-log/segment-header-summaries.ts';
import { readSegmentChunkIfIntact } from '../change-log/segment-rows.ts';
import { type SegmentDescription } from '../change-log/segment-schema.ts';
import { encodeSegmentObject, NO_ROWS } from '../change-log/segment.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { changeLogObjectName, newTimestampedId } from '../format/object-names.ts';
import { isStoreFull } from '../markers/deferred-markers.ts';

interface ExpiryRecord {
  readonly description: SegmentDescription;
  readonly chunk: Uint8Array;
}

/**
 * Records the gaps that the deletion of these objects leaves, and calls `deleteObjects`. The records come first, so that an
 * interrupted prune leaves no unexplained hole. Only a full store gets them afterwards.
 *
 * @param now the store's time
 * @throws StorageError; the signal's reason
 */
export async function withExpiryRecords(
  cluster: Cluster,
  expiredObjects: readonly ListedSegment[],
  now: Date,
  deleteObjects: () => Promise<unknown>,
  signal: AbortSignal | undefined,
): Promise<void> {
  const records = await planExpiryRecords(cluster, expiredObjects, signal);
  const putRecords = async (): Promise<void> => {
    for (; records.length > 0; records.shift()) {
      const { description, chunk } = records[0]!;
      // An older date would let the record's own lock delay later deletions. The hosts take the newest segment for the follower's.
      const id = newTimestampedId(new Date(+now - HOUR_MS));
      const parts = encodeSegmentObject(cluster, id, description, NO_ROWS, chunk);
      await cluster.store.storage.put(changeLogObjectName(cluster.id, id), parts, { signal });
    }
  };
  await putRecords().catch((error: unknown) => {
    if (!isStoreFull(error)) throw error;
  });
  await deleteObjects();
  await putRecords();
}

async function planExpiryRecords(
  cluster: Cluster,
  expiredObjects: readonly ListedSegment[],
  signal: AbortSignal | undefined,
): Promise<ExpiryRecord[]> {
  const records: ExpiryRecord[] = [];
  const expiredIds = new Set(expiredObjects.map(({ id }) => id));
  const outlines = await readSegmentOutlines(cluster, new Date(1), signal);
  for (const segments of Map.groupBy(outlines, ({ etcdCluster, timeline }) =>
    buildClusterTimelineKey(etcdCluster, timeline),
  ).values()) {
    const { expired = [], remaining = [] } = Object.groupBy(segments, ({ chunkLocation }) =>
      expiredIds.has(chunkLocation.object) ? 'expired' : 'remaining',
    );
    const expiredSpans = expired.map((each): RevisionSpan =>
      isExpiryRecord(each) ? { after: each.lost![0], to: each.lost![1] } : each,
    );
    for (const { after, to } of findGaps(remaining.filter(recordsEtcdHistory))) {
      const isRecorded = remaining.some(
        (each) => isExpiryRecord(each) && each.lost![0] <= after && to <= each.lost![1],
      );
      if (isRecorded || !expiredSpans.some((each) => each.after < to && each.to > after)) continue;
      const { etcdCluster, timeline } = segments[0]!;
      const chunk = await readSmallestChunk(cluster, expired, signal);
      if (chunk !== undefined)
        records.push({
          description: { etcdCluster, timeline, after, to: after, times: [], lost: [after, to] },
          chunk,
        });
    }
  }
  return records;
}

/** Every segment needs a valid chunk, which a maintenance key cannot encrypt. No restore reads the rows of a record. */
async function readSmallestChunk(
  cluster: Cluster,
  segments: readonly SegmentOutline[],
  signal: AbortSignal | undefined,
): Promise<Uint8Array | undefined> {
  for (const segment of segments.toSorted((a, b) => a.chunkLocation.size - b.chunkLocation.size)) {
    const chunk = await readSegmentChunkIfIntact(cluster, segment, signal);
    if (chunk !== undefined) return chunk;
  }
  return undefined;
}

function findGaps(spans: readonly RevisionSpan[]): RevisionSpan[] {
  const gaps: RevisionSpan[] = [];
  let reachedRevision: number | undefined;
  for (const { after, to } of spans.toSorted((a, b) => a.after - b.after)) {
    if (after > (reachedRevision ?? after)) gaps.push({ after: reachedRevision!, to: after });
    reachedRevision = Math.max(reachedRevision ?? to, to);
  }
  return gaps;
}
