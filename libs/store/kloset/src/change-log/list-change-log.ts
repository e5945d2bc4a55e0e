/* Lists the objects of a change log. It needs no key. */
import { type ListOptions } from '@etcd-kloset/storage';
import { mapConcurrently } from '@etcd-kloset/timing';
import { type Cluster } from '../cluster/cluster-folder.ts';
import {
  BEFORE_ORDINARY_IDS,
  parseBatchFromRecentId,
  batchPrefix,
  createRollUpLookup,
  isWithinSeriesPeriod,
  INDEX_FOLDER,
  MAX_BATCHES,
  RECENT_FOLDER,
  SERIES_MS,
  seriesPrefix,
} from '../format/change-log-names.ts';
import {
  changeLogObjectName,
  getIdHourPrefix,
  newTimestampedId,
  parseObjectName,
  getSegmentId,
  parseIdTime,
  getIdMillisecondPrefix,
} from '../format/object-names.ts';

type Place = Pick<Cluster, 'store' | 'id'>;

/** A listing entry for an object of the change log. */
export interface ListedSegment {
  /** The object's name below the cluster's change-log prefix. */
  readonly id: string;
  /** When it was written, by the store's clock. */
  readonly modified: Date;
  readonly size: number;
}

const SERIES_AT_ONCE = 16;

/** Lists a folder of the change log. `after` and `before` are object ids, and both bounds are exclusive. */
async function listFolder(
  { store, id: clusterId }: Place,
  folder: string,
  { after, before, signal }: ListOptions & { readonly before?: string | undefined },
): Promise<ListedSegment[]> {
  const objects: ListedSegment[] = [];
  const options = { after: after === undefined ? undefined : changeLogObjectName(clusterId, after), signal };
  for await (const { name, modified, size } of store.storage.list(
    changeLogObjectName(clusterId, folder),
    options,
  )) {
    const { kind, id } = parseObjectName(name);
    if (kind !== 'followed') continue;
    if (before !== undefined && id >= before) break;
    objects.push({ id, modified, size });
  }
  return objects;
}

/** Returns a text that sorts directly before all ids of a time. */
function buildIdLowerBound(timeMs: number): string {
  return timeMs <= 0 ? BEFORE_ORDINARY_IDS : getIdMillisecondPrefix(newTimestampedId(new Date(timeMs)));
}

/** Lists everything, including header indexes and the recent segments that have a roll-up. */
export function listAllChangeLogObjects(cluster: Place, signal?: AbortSignal): Promise<ListedSegment[]> {
  return listFolder(cluster, '', { signal });
}

/** Lists the header indexes whose period ends after a time. */
export function listHeaderIndexes(
  cluster: Place,
  sinceMs: number,
  signal?: AbortSignal,
): Promise<ListedSegment[]> {
  return listFolder(cluster, INDEX_FOLDER, {
    after: INDEX_FOLDER + buildIdLowerBound(Math.max(1, sinceMs + 1)),
    signal,
  });
}

/** Lists the ordinary segments and merged objects since a time. */
export function listOrdinaryObjects(
  cluster: Place,
  sinceMs: number,
  signal?: AbortSignal,
): Promise<ListedSegment[]> {
  return listFolder(cluster, '', { after: buildIdLowerBound(sinceMs), signal });
}

/** Lists the ordinary objects of the hour in which the segment with this id lies. */
export function listObjectsOfHour(
  cluster: Place,
  id: string,
  signal: AbortSignal | undefined,
): Promise<ListedSegment[]> {
  return listFolder(cluster, '', { after: getIdHourPrefix(id), before: `${getIdHourPrefix(id)}~`, signal });
}

/**
 * Lists the objects that a reader needs, oldest first: ordinary segments, merged objects, and the recent segments that have no roll-up.
 * During a merge, a segment can be in two objects.
 */
export async function listSegmentObjects(
  cluster: Place,
  { sinceMs = 0, signal }: { readonly sinceMs?: number; readonly signal?: AbortSignal | undefined } = {},
): Promise<readonly ListedSegment[]> {
  return (await listChangeLog(cluster, sinceMs, signal)).objects;
}

/**
 * Like {@link listSegmentObjects}. It also returns the series (folders of recent segments) that may have segments since
 * `sinceMs`.
 */
export async function listChangeLog(
  cluster: Place,
  sinceMs: number,
  signal: AbortSignal | undefined,
): Promise<{ readonly objects: readonly ListedSegment[]; readonly series: readonly string[] }> {
  const recentSeriesIds = (await listRecentSegmentSeries(cluster, signal)).filter(
    (each) => +parseIdTime(each) + SERIES_MS > sinceMs,
  );
  // The roll-ups since the start of a series show which of its segments are needed.
  const firstTimeMs = recentSeriesIds.length === 0 ? sinceMs : sinceMs - SERIES_MS;
  const nonRecentObjects = await listOrdinaryObjects(cluster, firstTimeMs, signal);
  // List the recent segments last, so that a roll-up written between the two listings cannot hide any segment.
  const recentSegments =
    recentSeriesIds.length === 0
      ? []
      : await listRecentSegmentsWithoutRollUp(cluster, recentSeriesIds, nonRecentObjects, signal);
  const { memo } = cluster.store;
  if (memo !== undefined) memo.hasSeenRecentSegments ||= recentSeriesIds.length > 0;
  const idLowerBound = buildIdLowerBound(sinceMs);
  return {
    objects: sortBySegmentId(
      [...nonRecentObjects, ...recentSegments].filter(({ id }) => getSegmentId(id) > idLowerBound),
    ),
    series: recentSeriesIds,
  };
}

export function sortBySegmentId(objects: readonly ListedSegment[]): ListedSegment[] {
  return objects.toSorted((a, b) => (getSegmentId(a.id) < getSegmentId(b.id) ? -1 : 1));
}

/** Returns the ids of all series. A series is a folder of recent segments from one follower, and may be empty. */
export async function listRecentSegmentSeries(
  { store, id }: Place,
  signal: AbortSignal | undefined,
): Promise<string[]> {
  const folders = await store.storage.folders(changeLogObjectName(id, RECENT_FOLDER), { signal });
  return folders.filter((name) => /^\d{8}t\d{9}z-[0-9a-f]{8}$/.test(name));
}

/**
 * Lists the recent segments that have no roll-up. A series whose roll-ups all exist costs no request.
 *
 * @param nonRecentObjects the objects from the time of the first series on
 */
export async function listRecentSegmentsWithoutRollUp(
  cluster: Place,
  seriesIds: readonly string[],
  nonRecentObjects: readonly ListedSegment[],
  signal: AbortSignal | undefined,
): Promise<ListedSegment[]> {
  const findRollUp = createRollUpLookup(nonRecentObjects);
  const listSeriesSegmentsWithoutRollUp = async (seriesId: string): Promise<ListedSegment[]> => {
    let batchNumber = 0;
    while (
      batchNumber < MAX_BATCHES - 1 &&
      findRollUp({ series: seriesId, number: batchNumber })?.isLast === false
    )
      batchNumber++;
    if (findRollUp({ series: seriesId, number: batchNumber })?.isLast === true) return [];
    const listedObjects = await listFolder(cluster, seriesPrefix(seriesId), {
      after: batchPrefix({ series: seriesId, number: batchNumber }),
      signal,
    });
    return listedObjects.filter(({ id }) => findRollUp(parseBatchFromRecentId(id)) === undefined);
  };
  return (await mapConcurrently(seriesIds, SERIES_AT_ONCE, listSeriesSegmentsWithoutRollUp)).flat();
}

/** Finds the object of a recent segment by the segment's id. */
export async function findRecentSegment(
  cluster: Place,
  id: string,
  signal: AbortSignal | undefined,
): Promise<ListedSegment | undefined> {
  for (const seriesId of await listRecentSegmentSeries(cluster, signal)) {
    if (!isWithinSeriesPeriod(seriesId, parseIdTime(id))) continue;
    const listedObjects = await listFolder(cluster, seriesPrefix(seriesId), { signal });
    const segmentObject = listedObjects.find((each) => getSegmentId(each.id) === id);
    if (segmentObject !== undefined) return segmentObject;
  }
  return undefined;
}

/**
 * Lists the recent segments that these roll-ups have replaced, if a prune has not deleted them yet. Entries of
 * `rollUps` that are not roll-ups are ignored.
 *
 * @param listedSeries the series ids, if the caller has already listed them. This saves a request.
 */
export async function listSegmentsReplacedByRollUps(
  cluster: Place,
  rollUps: readonly { readonly id: string }[],
  signal: AbortSignal | undefined,
  listedSeries?: readonly string[],
): Promise<ListedSegment[]> {
  if (rollUps.length === 0) return [];
  const allSeriesIds = listedSeries ?? (await listRecentSegmentSeries(cluster, signal));
  const findRollUp = createRollUpLookup(rollUps);
  const mayHaveRolledUpSegments = (seriesId: string): boolean =>
    rollUps.some(({ id }) => isWithinSeriesPeriod(seriesId, parseIdTime(id)));
  const objectsPerSeries = await mapConcurrently(
    allSeriesIds.filter(mayHaveRolledUpSegments),
    SERIES_AT_ONCE,
    (seriesId) => listFolder(cluster, seriesPrefix(seriesId), { signal }),
  );
  return objectsPerSeries.flat().filter(({ id }) => findRollUp(parseBatchFromRecentId(id)) !== undefined);
}
