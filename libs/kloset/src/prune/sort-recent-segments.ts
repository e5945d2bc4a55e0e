import { type Cluster, withoutCacheOrOlderVersions } from '../cluster/cluster-folder.ts';
import { type ListedSegment } from '../change-log/list-change-log.ts';
import { SEGMENT_BYTES } from '../change-log/segment.ts';
import { decodeValidHeaders } from '../change-log/object-headers.ts';
import { listSegmentsInObject } from '../change-log/segment-objects.ts';
import { openSegments } from '../change-log/segment-rows.ts';
import { ignoreObjectError } from '../errors.ts';
import { batchOfId, batchPrefix, createRollUpLookup, SERIES_MS } from '../format/change-log-names.ts';
import { changeLogObjectName, isJoinedId, timeOfId } from '../format/object-names.ts';
import { readObject } from '../store/read-object.ts';
import { SETTLED_MS } from './join-segments.ts';

/**
 * Decides what a prune does with recent segments. Those whose roll-up is less than an hour old are in neither list.
 *
 * @param ordinary all other segments and merged objects
 * @returns `redundant`: an intact roll-up has their content. `uncovered`: they are merged like ordinary segments.
 * @throws StorageError; the signal's reason
 */
export async function sortRecentSegments(
  cluster: Cluster,
  recent: readonly ListedSegment[],
  ordinary: readonly ListedSegment[],
  now: Date,
  signal: AbortSignal | undefined,
): Promise<{ readonly redundant: ListedSegment[]; readonly uncovered: ListedSegment[] }> {
  const sorted = { redundant: [] as ListedSegment[], uncovered: [] as ListedSegment[] };
  for (const [series, members] of Map.groupBy(recent, ({ id }) => batchOfId(id).series)) {
    // A merged object has the time of its last segment, which may be an hour later than the roll-up.
    const nearby = ordinary.filter(({ id }) => {
      const ageMs = +timeOfId(id) - +timeOfId(series);
      return ageMs >= 0 && ageMs < (isJoinedId(id) ? 2 : 1) * SERIES_MS;
    });
    const candidates: { readonly id: string; readonly object: ListedSegment }[] = [];
    for (const object of nearby)
      for (const { id } of await listSegmentsInObject(cluster, object, signal))
        candidates.push({ id, object });
    const findRollUp = createRollUpLookup(candidates.sort((a, b) => +a.object.modified - +b.object.modified));
    const intactIds = new Map<ListedSegment, ReadonlySet<string>>();
    for (const batch of Map.groupBy(members, ({ id }) => batchPrefix(batchOfId(id))).values()) {
      const { id, object } = findRollUp(batchOfId(batch[0]!.id))?.rollUp ?? {};
      if (object !== undefined && +now - +object.modified < SETTLED_MS) continue;
      if (object !== undefined && !intactIds.has(object))
        intactIds.set(object, await readIntactIds(cluster, object, signal));
      const isCovered = object !== undefined && intactIds.get(object)!.has(id!);
      sorted[isCovered ? 'redundant' : 'uncovered'].push(...batch);
    }
  }
  return sorted;
}

/** Reads and verifies a whole object, and returns the ids of the segments in it that readers accept. */
async function readIntactIds(
  cluster: Cluster,
  object: ListedSegment,
  signal: AbortSignal | undefined,
): Promise<ReadonlySet<string>> {
  const open = (bytes: Buffer): string[] => {
    openSegments(cluster, object.id, bytes);
    return decodeValidHeaders(cluster, object, bytes).map(({ id }) => id);
  };
  const { store } = withoutCacheOrOlderVersions(cluster);
  const name = changeLogObjectName(cluster.id, object.id);
  return new Set(await ignoreObjectError(readObject(store, name, SEGMENT_BYTES, open, signal), signal));
}
