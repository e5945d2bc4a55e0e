import { mapConcurrently, mapInOrder, Semaphore } from '@etcd-kloset/timing';
import { isObjectError, KlosetStoreError, ignoreObjectError } from '../errors.ts';
import { isRecentId } from '../format/change-log-names.ts';
import {
  segmentHeadersCacheName,
  changeLogObjectName,
  hourOfId,
  isJoinedId,
  segmentIdOf,
  timeOfId,
} from '../format/object-names.ts';
import { verifyChecksumTrailer, TRAILER_BYTES } from '../crypto/digests.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { arrivedAfterEpochEnd } from '../keys/late-writes-with-retired-keys.ts';
import { decodeHeader } from '../objects/header.ts';
import { SEGMENT_BYTES, openSegmentHeader, splitSegmentObject, type StoredSegment } from './segment.ts';
import { fromIndexEntry, type HeaderIndex, readIndexesSince, withoutRedundantTimes } from './header-index.ts';
import { findHeadersEnd, verifyAndListSegmentsUnlessRevoked } from './joined-segments.ts';
import {
  type ListedSegment,
  listObjectsOfHour,
  listSegmentObjects,
  listSegmentsBehindRollUps,
} from './list-change-log.ts';
import { magicOfId, readHeaderBytes, sortUniqueById } from './segment-objects.ts';
import { readOnce } from '../store/read-memo.ts';
import { readObject } from '../store/read-object.ts';

const HOURS_AT_ONCE = 8;
/** The requests are small, so latency dominates their time. */
const READS_AT_ONCE = 32;
/** Reading up to this many ordinary objects takes no longer than finding and reading an index. */
const MAX_READS_WITHOUT_INDEX = 9;

/** An object of the change log that readers cannot use. */
export interface SkippedObject extends ListedSegment {
  readonly reason: 'corrupt' | 'revoked-key';
}

interface ObjectHeaders {
  readonly object: ListedSegment;
  /** The key epoch of the object itself. */
  readonly epoch: number;
  readonly headers: readonly StoredSegment[];
}

type ReadHeaders = (object: ListedSegment) => Promise<ObjectHeaders>;

/**
 * Reads the headers of all segments since a time, hour by hour in the order of their ids. Corrupt segments, and segments
 * written with a revoked key, are skipped. A recent segment is left out if its roll-up is readable.
 *
 * @param source `objects` uses no index, and returns complete headers. Otherwise see `withoutRedundantTimes` and `readActivity`.
 * @throws StorageError; the signal's reason
 */
export async function* readSegmentHeaders(
  cluster: Cluster,
  since: Date,
  signal?: AbortSignal,
  onSkipped: (object: SkippedObject) => void = () => undefined,
  source: 'indexes' | 'objects' = 'indexes',
): AsyncGenerator<StoredSegment> {
  const sinceMs = since.getTime();
  // Credentials that were issued before continuous backup was set up may not list this prefix.
  const listed = (await ignoreObjectError(listSegmentObjects(cluster, { sinceMs, signal }), signal)) ?? [];
  // A writer key can forge an index. Backups and maintenance commands have no memo, and read the objects themselves.
  const needsIndexes =
    source === 'indexes' && cluster.store.memo !== undefined && listed.length > MAX_READS_WITHOUT_INDEX;
  const read: ReadHeaders =
    source === 'objects'
      ? (object) => readObjectHeaders(cluster, object, signal)
      : createHeaderReader(
          cluster,
          needsIndexes ? await readIndexesSince(cluster, sinceMs, signal) : [],
          signal,
        );
  const hours = Map.groupBy(listed, ({ id }) => hourOfId(id));
  for await (const { result } of mapInOrder(hours.values(), HOURS_AT_ONCE, (hour) =>
    readHeadersOfHour(cluster, hour, read, signal),
  )) {
    result.skipped.forEach(onSkipped);
    const headers = sortUniqueById(result.found.flatMap((each) => each.headers));
    const first = headers.findIndex(({ id }) => timeOfId(id) >= since);
    if (first !== -1) yield* headers.slice(first);
  }
}

/** Reads the valid headers of those objects that a reader would use. */
export async function readHeadersByObject(
  cluster: Cluster,
  objects: readonly ListedSegment[],
  indexes: readonly HeaderIndex[],
  signal: AbortSignal | undefined,
): Promise<ObjectHeaders[]> {
  const read = createHeaderReader(cluster, indexes, signal);
  const all: ObjectHeaders[] = [];
  for (const hour of Map.groupBy(objects, ({ id }) => hourOfId(id)).values()) {
    const { found, skipped } = await readHeadersOfHour(cluster, hour, read, signal);
    // A key that lacks an epoch does not see the segments of that epoch, and must not hide them from other readers.
    all.push(
      ...found.filter(
        ({ object, epoch }) =>
          epoch <= cluster.ring.epoch && !skipped.some(({ id }) => id === segmentIdOf(object.id)),
      ),
    );
  }
  return all;
}

function createHeaderReader(
  cluster: Cluster,
  indexes: readonly HeaderIndex[],
  signal: AbortSignal | undefined,
): ReadHeaders {
  const { store, ring } = cluster;
  const requests = new Semaphore(READS_AT_ONCE);
  const read: ReadHeaders = async (object) => {
    for (const index of indexes) {
      const entry = index.objects.get(object.id);
      const isUsable =
        entry?.size === object.size &&
        !(isJoinedId(object.id) && arrivedAfterEpochEnd(ring, entry.epoch, object.modified, 0));
      if (isUsable) return { object, epoch: entry.epoch, headers: fromIndexEntry(index, entry, object) };
    }
    const release = await requests.acquire();
    const found = await readObjectHeaders(cluster, object, signal).finally(release);
    return { ...found, headers: found.headers.map(withoutRedundantTimes) };
  };
  return (object) =>
    readOnce(store, `headers ${cluster.id} ${object.id} ${object.size} ${+object.modified}`, () =>
      read(object),
    );
}

/** @param objects all objects with segments of one hour */
async function readHeadersOfHour(
  cluster: Cluster,
  objects: readonly ListedSegment[],
  readHeaders: ReadHeaders,
  signal: AbortSignal | undefined,
  isSecondLook = false,
): Promise<{ readonly found: readonly ObjectHeaders[]; readonly skipped: readonly SkippedObject[] }> {
  const skipped: SkippedObject[] = [];
  let gone = 0;
  const skip = (object: ListedSegment, reason: SkippedObject['reason']): void =>
    void skipped.push({ ...object, id: segmentIdOf(object.id), reason });
  const read = async (object: ListedSegment): Promise<readonly ObjectHeaders[]> => {
    try {
      const all = await readHeaders(object);
      const headers = all.headers.filter((head) => arrivedBeforeRevocation(cluster, head));
      if (headers.length < all.headers.length) skip(object, 'revoked-key');
      return [{ ...all, headers }];
    } catch (error) {
      if (signal?.aborted === true || !isObjectError(error)) throw error;
      if (error.code === 'storage.not-found' || error.code === 'object.missing') gone++;
      else skip(object, error.code === 'key.ended' ? 'revoked-key' : 'corrupt');
      return [];
    }
  };
  const readAll = async (some: readonly ListedSegment[]) =>
    (await mapConcurrently(some, READS_AT_ONCE, read)).flat();
  const joined = await readAll(objects.filter(({ id }) => isJoinedId(id)));
  const known = new Set(joined.flatMap(({ headers }) => headers.map(({ id }) => id)));
  const isUnknown = ({ id }: ListedSegment): boolean => !isJoinedId(id) && !known.has(segmentIdOf(id));
  const single = await readAll(objects.filter(isUnknown));
  // A prune has merged some objects since they were listed.
  if (gone > 0 && !isSecondLook) {
    const current = [
      ...(await listObjectsOfHour(cluster, objects[0]!.id, signal)),
      ...objects.filter(({ id }) => isRecentId(id)),
    ];
    return readHeadersOfHour(cluster, current, readHeaders, signal, true);
  }
  const behind = await listSegmentsBehindRollUps(cluster, skipped.filter(isUnknown), signal);
  return { found: [...joined, ...single, ...(await readAll(behind.filter(isUnknown)))], skipped };
}

/** Whether a segment arrived before its key was revoked. */
function arrivedBeforeRevocation(
  { ring }: Cluster,
  { epoch, arrived }: Pick<StoredSegment, 'epoch' | 'arrived'>,
): boolean {
  return !arrivedAfterEpochEnd(ring, epoch, arrived);
}

/**
 * Returns the headers in an object, without those that were written with a revoked key.
 *
 * @param bytes the object's first bytes, including all headers
 * @throws the errors of `readHeadersOfObject`, except `key.ended`
 */
export function decodeValidHeaders(
  cluster: Cluster,
  object: ListedSegment,
  bytes: Uint8Array,
): readonly StoredSegment[] {
  try {
    const heads = (isJoinedId(object.id) ? decodeMergedHeaders : decodeSingleHeader)(cluster, object, bytes);
    return heads.filter((head) => arrivedBeforeRevocation(cluster, head));
  } catch (error) {
    if (error instanceof KlosetStoreError && error.code === 'key.ended') return [];
    throw error;
  }
}

/**
 * Reads the headers of all segments in an object, usually with one small request.
 *
 * @throws `object.*`, `seal.*`, `key.epoch`, `store.newer-format`, StorageError; `key.ended` if it was merged
 * with a revoked maintenance key
 */
export async function readHeadersOfObject(
  cluster: Cluster,
  object: ListedSegment,
  signal?: AbortSignal,
): Promise<readonly StoredSegment[]> {
  return (await readObjectHeaders(cluster, object, signal)).headers;
}

async function readObjectHeaders(
  cluster: Cluster,
  object: ListedSegment,
  signal: AbortSignal | undefined,
): Promise<ObjectHeaders> {
  const name = changeLogObjectName(cluster.id, object.id);
  const isMany = isJoinedId(object.id);
  const decodeHeaders = (bytes: Uint8Array): ObjectHeaders => ({
    object,
    headers: (isMany ? decodeMergedHeaders : decodeSingleHeader)(cluster, object, bytes),
    epoch: decodeHeader(magicOfId(object.id), bytes, name),
  });
  // A single segment is not cached, because it will soon be merged.
  const cache = isMany ? cluster.store.cache : undefined;
  const keptAs = segmentHeadersCacheName(cluster.id, object.id);
  const kept = await cache?.get(keptAs);
  if (kept !== undefined) {
    try {
      return decodeHeaders(kept);
    } catch (error) {
      if (!(error instanceof KlosetStoreError)) throw error;
      await cache?.forget(keptAs);
    }
  }
  try {
    const beginning = await readHeaderBytes(cluster, object, signal);
    const heads = decodeHeaders(beginning);
    // A replay of the newest writes would otherwise read each of these small objects twice.
    if (isRecentId(object.id) && beginning.length === object.size) cluster.store.memo?.set(name, beginning);
    if (isMany) await cache?.put(keptAs, beginning.subarray(0, findHeadersEnd(beginning, name)));
    return heads;
  } catch (error) {
    if (!isObjectError(error) || cluster.store.onRecovered === undefined) throw error;
    // A versioned bucket may still have an intact older version.
    const verifyAndDecodeHeaders = (bytes: Buffer): ObjectHeaders =>
      decodeHeaders(verifyChecksumTrailer(bytes, name));
    return readObject(cluster.store, name, SEGMENT_BYTES, verifyAndDecodeHeaders, signal);
  }
}

function decodeSingleHeader(
  cluster: Cluster,
  { id, modified: arrived, size }: ListedSegment,
  beginning: Uint8Array,
): readonly StoredSegment[] {
  const { epoch, head, chunkAt: offset } = splitSegmentObject(beginning, changeLogObjectName(cluster.id, id));
  const rows = { object: id, offset, size: size - offset - TRAILER_BYTES };
  return [{ ...openSegmentHeader(cluster, { id, epoch, head }), arrived, rows }];
}

function decodeMergedHeaders(
  cluster: Cluster,
  object: ListedSegment,
  beginning: Uint8Array,
): readonly StoredSegment[] {
  const held = new Set(cluster.ring.epochs.map((each) => each.epoch));
  return verifyAndListSegmentsUnlessRevoked(cluster, object, beginning)
    .filter((each) => held.has(each.epoch))
    .map(({ arrived, offset, size, ...sealed }) => ({
      ...openSegmentHeader(cluster, sealed),
      arrived,
      rows: { object: object.id, offset, size },
    }));
}
