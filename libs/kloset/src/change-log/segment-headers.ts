import { mapConcurrently, mapInOrder } from '@etcd-kloset/timing';
import { isObjectError, KlosetStoreError, ignoreObjectError } from '../errors.ts';
import {
  segmentHeadersCacheName,
  changeLogObjectName,
  hourOfId,
  isJoinedId,
  newTimestampedId,
  timeOfId,
} from '../format/object-names.ts';
import { verifyChecksumTrailer, TRAILER_BYTES } from '../crypto/digests.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { arrivedAfterEpochEnd } from '../keys/late-writes-with-retired-keys.ts';
import { SEGMENT_BYTES, openSegmentHeader, splitSegmentObject, type SegmentHeader } from './segment.ts';
import { findHeadersEnd, verifyAndListSegmentsUnlessRevoked } from './joined-segments.ts';
import {
  readHeaderBytes,
  sortUniqueById,
  type ListedSegment,
  listSegmentObjects,
  listObjectsOfHour,
} from './segment-objects.ts';
import { readObject } from '../store/read-object.ts';

/** A segment's header, and the location of its rows. */
export interface StoredSegment extends SegmentHeader {
  /** When the segment was stored, by the store's clock. */
  readonly arrived: Date;
  readonly rows: {
    /** The id of the object that contains the rows. */
    readonly object: string;
    readonly offset: number;
    readonly size: number;
  };
}

/** The requests are small, so latency dominates their time. */
const AT_ONCE = 8;

/** An object of the change log that readers cannot use. */
export interface SkippedObject extends ListedSegment {
  readonly reason: 'corrupt' | 'revoked-key';
}

/**
 * Reads the headers of all segments since a time, in the order of their ids. Corrupt segments, and segments
 * written with a revoked key, are skipped.
 *
 * @throws StorageError; the signal's reason
 */
export async function* readSegmentHeaders(
  cluster: Cluster,
  since: Date,
  signal?: AbortSignal,
  onSkipped: (object: SkippedObject) => void = () => undefined,
): AsyncGenerator<StoredSegment> {
  const after = changeLogObjectName(cluster.id, newTimestampedId(new Date(since.getTime() - 1)));
  // Credentials that were issued before continuous backup was set up may not list this prefix.
  const listed = (await ignoreObjectError(listSegmentObjects(cluster, { after, signal }), signal)) ?? [];
  const hours = Map.groupBy(listed, ({ id }) => hourOfId(id));
  for await (const { result } of mapInOrder(hours.values(), AT_ONCE, (hour) =>
    readHeadersOfHour(cluster, hour, signal),
  )) {
    result.skipped.forEach(onSkipped);
    for (const head of result.headers) if (timeOfId(head.id) >= since) yield head;
  }
}

/** @param objects all objects with segments of one hour */
async function readHeadersOfHour(
  cluster: Cluster,
  objects: readonly ListedSegment[],
  signal: AbortSignal | undefined,
  isSecondLook = false,
): Promise<{ readonly headers: readonly StoredSegment[]; readonly skipped: readonly SkippedObject[] }> {
  const skipped: SkippedObject[] = [];
  let gone = 0;
  const read = async (object: ListedSegment): Promise<readonly StoredSegment[]> => {
    try {
      const all = await readHeadersOfObject(cluster, object, signal);
      const valid = all.filter((head) => arrivedBeforeRevocation(cluster, head));
      if (valid.length < all.length) skipped.push({ ...object, reason: 'revoked-key' });
      return valid;
    } catch (error) {
      if (signal?.aborted === true || !isObjectError(error)) throw error;
      if (error.code === 'storage.not-found' || error.code === 'object.missing') gone++;
      else skipped.push({ ...object, reason: error.code === 'key.ended' ? 'revoked-key' : 'corrupt' });
      return [];
    }
  };
  const joined = (
    await mapConcurrently(
      objects.filter(({ id }) => isJoinedId(id)),
      AT_ONCE,
      read,
    )
  ).flat();
  const known = new Set(joined.map(({ id }) => id));
  const single = objects.filter(({ id }) => !isJoinedId(id) && !known.has(id));
  const heads = [...joined, ...(await mapConcurrently(single, AT_ONCE, read)).flat()];
  // A prune has merged some objects since they were listed.
  if (gone > 0 && !isSecondLook)
    return readHeadersOfHour(cluster, await listObjectsOfHour(cluster, objects[0]!.id, signal), signal, true);
  return { headers: sortUniqueById(heads), skipped };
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
  const name = changeLogObjectName(cluster.id, object.id);
  const isMany = isJoinedId(object.id);
  const decodeHeaders = (bytes: Uint8Array): readonly StoredSegment[] =>
    (isMany ? decodeMergedHeaders : decodeSingleHeader)(cluster, object, bytes);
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
    if (isMany) await cache?.put(keptAs, beginning.subarray(0, findHeadersEnd(beginning, name)));
    return heads;
  } catch (error) {
    if (!isObjectError(error) || cluster.store.onRecovered === undefined) throw error;
    // A versioned bucket may still have an intact older version.
    const verifyAndDecodeHeaders = (bytes: Buffer): readonly StoredSegment[] =>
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
