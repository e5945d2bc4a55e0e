import { type Cluster, withoutCacheOrOlderVersions } from '../cluster/cluster-folder.ts';
import { type ListedSegment } from '../change-log/list-change-log.ts';
import { SEGMENT_BYTES } from '../change-log/segment.ts';
import { decodeUnrevokedHeaders } from '../change-log/object-headers.ts';
import { listSegmentsInObject } from '../change-log/segment-objects.ts';
import { decodeAndVerifySegments } from '../change-log/segment-rows.ts';
import { ignoreObjectError } from '../errors.ts';
import {
  parseBatchFromRecentId,
  batchPrefix,
  createRollUpLookup,
  SERIES_MS,
} from '../format/change-log-names.ts';
import { changeLogObjectName, isMergedObjectId, parseIdTime } from '../format/object-names.ts';
import { readObject } from '../store/read-object.ts';
import { SETTLED_MS } from './join-segments.ts';

interface RemainingSegments {
  /** The recent segments without an intact roll-up. They are merged like ordinary segments. */
  readonly segmentsWithoutRollUp: readonly ListedSegment[];
  /** The time of the first series whose deletion was refused, or Infinity. */
  readonly firstRefusedSeriesMs: number;
}

/**
 * Deletes the recent segments whose roll-up is an hour old and has been read completely.
 *
 * @param ordinary all other segments and merged objects
 * @param remove returns false if the storage refuses. Object locks expire in write order, so later roll-ups are then not read.
 * @throws StorageError; the signal's reason
 */
export async function deleteRolledUpSegments(
  cluster: Cluster,
  {
    recent: recentSegments,
    ordinary: nonRecentObjects,
  }: { readonly recent: readonly ListedSegment[]; readonly ordinary: readonly ListedSegment[] },
  now: Date,
  remove: (segments: readonly ListedSegment[]) => Promise<boolean>,
  signal: AbortSignal | undefined,
): Promise<RemainingSegments> {
  const segmentsWithoutRollUp: ListedSegment[] = [];
  let firstUndeletableSeriesMs = Infinity;
  const segmentsBySeries = [
    ...Map.groupBy(recentSegments, ({ id }) => parseBatchFromRecentId(id).series),
  ].sort(([a], [b]) => (a < b ? -1 : 1));
  for (const [seriesId, seriesSegments] of segmentsBySeries) {
    // Search an extra hour for merged objects, because a merged object has the time of its last segment, which may be
    // an hour later than the roll-up.
    const objectsInSeriesPeriod = nonRecentObjects.filter(({ id }) => {
      const msAfterSeriesStart = +parseIdTime(id) - +parseIdTime(seriesId);
      return msAfterSeriesStart >= 0 && msAfterSeriesStart < (isMergedObjectId(id) ? 2 : 1) * SERIES_MS;
    });
    const rollUpCandidates: { readonly id: string; readonly object: ListedSegment }[] = [];
    for (const object of objectsInSeriesPeriod)
      for (const { id } of await listSegmentsInObject(cluster, object, signal))
        rollUpCandidates.push({ id, object });
    const findRollUp = createRollUpLookup(
      rollUpCandidates.sort((a, b) => +a.object.modified - +b.object.modified),
    );
    const intactIdsByObject = new Map<ListedSegment, ReadonlySet<string>>();
    for (const segmentsOfOneRollUp of Map.groupBy(seriesSegments, ({ id }) =>
      batchPrefix(parseBatchFromRecentId(id)),
    ).values()) {
      const { id, object: rollUpObject } =
        findRollUp(parseBatchFromRecentId(segmentsOfOneRollUp[0]!.id))?.rollUp ?? {};
      if (
        rollUpObject !== undefined &&
        (firstUndeletableSeriesMs < Infinity || +now - +rollUpObject.modified < SETTLED_MS)
      )
        continue;
      if (rollUpObject !== undefined && !intactIdsByObject.has(rollUpObject))
        intactIdsByObject.set(rollUpObject, await readIntactSegmentIds(cluster, rollUpObject, signal));
      if (rollUpObject === undefined || !intactIdsByObject.get(rollUpObject)!.has(id!))
        segmentsWithoutRollUp.push(...segmentsOfOneRollUp);
      else if (!(await remove(segmentsOfOneRollUp))) firstUndeletableSeriesMs = +parseIdTime(seriesId);
    }
  }
  return { segmentsWithoutRollUp, firstRefusedSeriesMs: firstUndeletableSeriesMs };
}

/** Reads and verifies a whole object, and returns the ids of the segments in it that readers accept. */
async function readIntactSegmentIds(
  cluster: Cluster,
  object: ListedSegment,
  signal: AbortSignal | undefined,
): Promise<ReadonlySet<string>> {
  const verifyAndListIds = (bytes: Buffer): string[] => {
    decodeAndVerifySegments(cluster, object.id, bytes);
    return decodeUnrevokedHeaders(cluster, object, bytes).map(({ id }) => id);
  };
  const { store } = withoutCacheOrOlderVersions(cluster);
  const name = changeLogObjectName(cluster.id, object.id);
  return new Set(
    await ignoreObjectError(readObject(store, name, SEGMENT_BYTES, verifyAndListIds, signal), signal),
  );
}
