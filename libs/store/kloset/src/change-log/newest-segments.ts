import { type Cluster } from '../cluster/cluster-folder.ts';
import { ignoreObjectError } from '../errors.ts';
import { recordsEtcdHistory } from './history-evidence.ts';
import { toSegmentOutline, type SegmentOutline, SKEW_MS } from './segment-header-summaries.ts';
import { readHeadersOfObject } from './object-headers.ts';
import { listOrdinaryObjects, listSegmentObjects } from './list-change-log.ts';
import { type StoredSegment } from './segment.ts';

/**
 * How many of the newest objects are read. Several followers may store the same revisions, so the newest object does
 * not always hold the end of the change log.
 */
const NEWEST_OBJECTS_READ = 3;

/**
 * Reads the segments in the newest objects of the change log. Unreadable objects are left out.
 *
 * @param since older objects are not listed
 * @throws StorageError; the signal's reason
 */
export async function readNewestSegments(
  cluster: Cluster,
  since: Date,
  signal: AbortSignal | undefined,
): Promise<readonly SegmentOutline[]> {
  const sinceMs = Math.min(since.getTime(), Date.now()) - SKEW_MS;
  // Treat a denied listing as empty, because credentials that were issued before continuous backup was set up may lack
  // permission to list the change log.
  const listedObjects =
    (await ignoreObjectError(listSegmentObjects(cluster, { sinceMs, signal }), signal)) ?? [];
  // Select the newest objects both by id and by arrival time. A wrong clock makes the id misleading, while a store
  // outage or a copy makes the arrival time misleading.
  const objectsInArrivalOrder = listedObjects.toSorted((a, b) => +a.modified - +b.modified);
  const newestObjects = new Set([
    ...listedObjects.slice(-NEWEST_OBJECTS_READ),
    ...objectsInArrivalOrder.slice(-NEWEST_OBJECTS_READ),
  ]);
  const headers = await Promise.all(
    Array.from(
      newestObjects,
      async (object) => (await ignoreObjectError(readHeadersOfObject(cluster, object, signal), signal)) ?? [],
    ),
  );
  return headers.flat().filter(recordsEtcdHistory).map(toSegmentOutline);
}

/**
 * Reads the header of the last ordinary segment with two requests. Unlike {@link readNewestSegments}, it may miss newer
 * segments, so it can only prove that a follower is alive.
 *
 * @throws StorageError
 */
export async function readLastSegmentHeader(
  cluster: Cluster,
  since: Date,
): Promise<StoredSegment | undefined> {
  const object = (await ignoreObjectError(listOrdinaryObjects(cluster, since.getTime())))?.at(-1);
  return object && (await ignoreObjectError(readHeadersOfObject(cluster, object)))?.at(-1);
}
