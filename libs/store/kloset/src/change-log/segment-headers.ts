import { mapConcurrently, mapConcurrentlyInOrder } from '@etcd-kloset/timing';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { readDamagedDigests } from '../damage/damage-notes.ts';
import { ignoreObjectError, isObjectError } from '../errors.ts';
import { isRecentSegmentId } from '../format/change-log-names.ts';
import {
  getIdHourPrefix,
  isMergedObjectId,
  damageNoteName,
  getSegmentId,
  parseIdTime,
} from '../format/object-names.ts';
import { listIds } from '../store/list-ids.ts';
import { readThroughMemo } from '../store/read-memo.ts';
import { type HeaderIndex, readIndexesSince } from './header-index.ts';
import { createHeaderReader, HEADER_READS_AT_ONCE, type ReadHeaders } from './header-reader.ts';
import {
  listChangeLog,
  type ListedSegment,
  listObjectsOfHour,
  listSegmentsReplacedByRollUps,
} from './list-change-log.ts';
import { arrivedBeforeRevocation, type ObjectHeaders } from './object-headers.ts';
import { sortUniqueById } from './segment-objects.ts';
import { type StoredSegment } from './segment.ts';

const HOURS_AT_ONCE = 8;
/** This many of the newest objects are never taken from an index, because they show which timeline is the current one. */
const NEWEST_OBJECTS_READ = 3;
/** Reading up to this many ordinary objects takes no longer than finding and reading an index. */
const MAX_READS_WITHOUT_INDEX = 9;

/** An object of the change log that readers cannot use. */
export interface SkippedObject extends ListedSegment {
  readonly reason: 'corrupt' | 'revoked-key';
}

interface HeaderSource {
  readonly readHeaders: ReadHeaders;
  /** The series that may still have the recent segments of a damaged roll-up. */
  readonly series: readonly string[];
  /** The digests of the rows that are known to be corrupt. */
  readonly corrupt: ReadonlySet<string>;
}

/**
 * Reads the headers of all segments since a time, hour by hour in the order of their ids. Corrupt segments, and segments
 * written with a revoked key, are skipped. A recent segment is left out if its roll-up is not known to be damaged.
 *
 * A store handle with a memo takes headers from header indexes. See `withoutRedundantTimes` and `readActivity` for how
 * such headers differ from the originals.
 *
 * @throws StorageError; the signal's reason
 */
export async function* readSegmentHeadersByHour(
  cluster: Cluster,
  since: Date,
  signal?: AbortSignal,
  onSkipped: (object: SkippedObject) => void = () => undefined,
): AsyncGenerator<readonly StoredSegment[]> {
  const sinceMs = since.getTime();
  // Treat a denied listing as empty, because credentials that were issued before continuous backup was set up may lack
  // permission to list the change log.
  const { objects: listedObjects = [], series: recentSeriesIds = [] } =
    (await ignoreObjectError(listChangeLog(cluster, sinceMs, signal), signal)) ?? {};
  const [headerIndexes, corruptDigests] = await Promise.all([
    listedObjects.length > MAX_READS_WITHOUT_INDEX ? readIndexesSince(cluster, sinceMs, signal) : [],
    recentSeriesIds.length > 0 ? readCorruptDigests(cluster, signal) : new Set<string>(),
  ]);
  const newestIds = new Set(listedObjects.slice(-NEWEST_OBJECTS_READ).map(({ id }) => id));
  const headerSource = {
    readHeaders: createHeaderReader(cluster, headerIndexes, signal, newestIds),
    series: recentSeriesIds,
    corrupt: corruptDigests,
  };
  const objectsByHour = Map.groupBy(listedObjects, ({ id }) => getIdHourPrefix(id));
  const readHourHeadersCached = async (objects: readonly ListedSegment[]) => {
    const loadHourHeaders = async () => {
      const { found: foundHeaders, skipped } = await readHeadersOfHour(
        cluster,
        objects,
        headerSource,
        signal,
      );
      return { headers: sortUniqueById(foundHeaders.flatMap((each) => each.headers)), skipped };
    };
    if (headerIndexes.length === 0 || corruptDigests.size > 0 || objects.some(({ id }) => newestIds.has(id)))
      return loadHourHeaders();
    // Cache each hour's result, because a restore iterates over a week of headers several times. An hour with skipped
    // objects is read again each time.
    const hourMemoKey = `hour ${cluster.id} ${objects.map(({ id, size, modified }) => `${id} ${size} ${+modified}`).join()}`;
    const hourHeadersAndSkipped = await readThroughMemo(cluster.store, hourMemoKey, loadHourHeaders);
    if (hourHeadersAndSkipped.skipped.length > 0) cluster.store.memo?.results.delete(hourMemoKey);
    return hourHeadersAndSkipped;
  };
  for await (const { result: hourHeadersAndSkipped } of mapConcurrentlyInOrder(
    objectsByHour.values(),
    HOURS_AT_ONCE,
    readHourHeadersCached,
  )) {
    hourHeadersAndSkipped.skipped.forEach(onSkipped);
    const firstWantedHeaderPosition = hourHeadersAndSkipped.headers.findIndex(
      ({ id }) => parseIdTime(id) >= since,
    );
    if (firstWantedHeaderPosition !== -1)
      yield hourHeadersAndSkipped.headers.slice(firstWantedHeaderPosition);
  }
}

/** Like {@link readSegmentHeadersByHour}, but yields one header at a time. */
export async function* readSegmentHeaders(
  ...request: Parameters<typeof readSegmentHeadersByHour>
): AsyncGenerator<StoredSegment> {
  for await (const headers of readSegmentHeadersByHour(...request)) yield* headers;
}

/** Reads the valid headers of those objects that a reader would use. */
export async function readHeadersByObject(
  cluster: Cluster,
  objects: readonly ListedSegment[],
  headerIndexes: readonly HeaderIndex[],
  signal: AbortSignal | undefined,
): Promise<ObjectHeaders[]> {
  const headerSource = {
    readHeaders: createHeaderReader(cluster, headerIndexes, signal),
    series: [],
    corrupt: new Set<string>(),
  };
  const allHeaders: ObjectHeaders[] = [];
  for (const objectsOfHour of Map.groupBy(objects, ({ id }) => getIdHourPrefix(id)).values()) {
    const { found: foundHeaders, skipped: skippedObjects } = await readHeadersOfHour(
      cluster,
      objectsOfHour,
      headerSource,
      signal,
    );
    // Leave out objects from an epoch that this key lacks. The key cannot read their segments, and must not hide those
    // segments from other readers.
    allHeaders.push(
      ...foundHeaders.filter(
        ({ object, epoch }) =>
          epoch <= cluster.ring.epoch && !skippedObjects.some(({ id }) => id === getSegmentId(object.id)),
      ),
    );
  }
  return allHeaders;
}

async function readCorruptDigests(
  cluster: Cluster,
  signal: AbortSignal | undefined,
): Promise<ReadonlySet<string>> {
  const { store } = cluster;
  const damageNotePrefix = damageNoteName(cluster.id, '');
  const digestsFromDamageNotes = await readThroughMemo(store, damageNotePrefix, async () =>
    readDamagedDigests(cluster, await listIds(store, damageNotePrefix, signal), () => undefined),
  );
  return new Set([...digestsFromDamageNotes, ...(store.memo?.corruptDigests ?? [])]);
}

/** @param objects all objects with segments of one hour */
async function readHeadersOfHour(
  cluster: Cluster,
  objects: readonly ListedSegment[],
  headerSource: HeaderSource,
  signal: AbortSignal | undefined,
  isRetryAfterRelisting = false,
): Promise<{ readonly found: readonly ObjectHeaders[]; readonly skipped: readonly SkippedObject[] }> {
  const skippedObjects: SkippedObject[] = [];
  let missingCount = 0;
  const skipObject = (object: ListedSegment, reason: SkippedObject['reason']): void =>
    void skippedObjects.push({ ...object, id: getSegmentId(object.id), reason });
  const readValidHeaders = async (object: ListedSegment): Promise<readonly ObjectHeaders[]> => {
    try {
      const unfilteredObjectHeaders = await headerSource.readHeaders(object);
      const headers = unfilteredObjectHeaders.headers.filter((head) =>
        arrivedBeforeRevocation(cluster, head),
      );
      if (headers.length < unfilteredObjectHeaders.headers.length) skipObject(object, 'revoked-key');
      return [{ ...unfilteredObjectHeaders, headers }];
    } catch (error) {
      if (signal?.aborted === true || !isObjectError(error)) throw error;
      if (error.code === 'storage.not-found' || error.code === 'object.missing') missingCount++;
      else skipObject(object, error.code === 'key.ended' ? 'revoked-key' : 'corrupt');
      return [];
    }
  };
  const readValidHeadersOfObjects = async (batch: readonly ListedSegment[]) =>
    (await mapConcurrently(batch, HEADER_READS_AT_ONCE, readValidHeaders)).flat();
  const mergedObjectHeaders = await readValidHeadersOfObjects(
    objects.filter(({ id }) => isMergedObjectId(id)),
  );
  const mergedSegmentIds = new Set(mergedObjectHeaders.flatMap(({ headers }) => headers.map(({ id }) => id)));
  const isUnmergedSegment = ({ id }: ListedSegment): boolean =>
    !isMergedObjectId(id) && !mergedSegmentIds.has(getSegmentId(id));
  const unmergedObjectHeaders = await readValidHeadersOfObjects(objects.filter(isUnmergedSegment));
  // A prune has merged some objects since they were listed.
  if (missingCount > 0 && !isRetryAfterRelisting) {
    const relistedObjects = [
      ...(await listObjectsOfHour(cluster, objects[0]!.id, signal)),
      ...objects.filter(({ id }) => isRecentSegmentId(id)),
    ];
    return readHeadersOfHour(cluster, relistedObjects, headerSource, signal, true);
  }
  const segmentsWithCorruptRows =
    headerSource.corrupt.size === 0
      ? []
      : [...mergedObjectHeaders, ...unmergedObjectHeaders].flatMap(({ headers }) =>
          headers.filter(({ digest }) => headerSource.corrupt.has(digest)),
        );
  const fallbackRecentSegments = await listSegmentsReplacedByRollUps(
    cluster,
    [...skippedObjects.filter(isUnmergedSegment), ...segmentsWithCorruptRows],
    signal,
    headerSource.series,
  );
  return {
    found: [
      ...mergedObjectHeaders,
      ...unmergedObjectHeaders,
      ...(await readValidHeadersOfObjects(fallbackRecentSegments.filter(isUnmergedSegment))),
    ],
    skipped: skippedObjects,
  };
}
