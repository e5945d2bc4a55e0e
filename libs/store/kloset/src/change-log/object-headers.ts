/* Reads the segment headers of one object of the change log. */
import { type Cluster } from '../cluster/cluster-folder.ts';
import { TRAILER_BYTES, verifyAndStripChecksumTrailer } from '../crypto/digests.ts';
import { isObjectError, KlosetStoreError } from '../errors.ts';
import { changeLogObjectName, isMergedObjectId, segmentHeadersCacheName } from '../format/object-names.ts';
import { isChangeLogObjectRevoked } from '../keys/late-writes-with-retired-keys.ts';
import { decodeHeader } from '../objects/header.ts';
import { readObject } from '../store/read-object.ts';
import { findHeadersEnd, verifyAndListSegmentsUnlessRevoked } from './joined-segments.ts';
import { type ListedSegment } from './list-change-log.ts';
import { getObjectMagic, readHeaderBytes } from './segment-objects.ts';
import {
  decryptSegmentHeader,
  findHeaderEnd,
  SEGMENT_BYTES,
  splitSegmentObject,
  type StoredSegment,
} from './segment.ts';

export interface ObjectHeaders {
  readonly object: ListedSegment;
  /** The key epoch of the object itself. */
  readonly epoch: number;
  readonly headers: readonly StoredSegment[];
}

/** Whether a segment arrived before its key was revoked. */
export function arrivedBeforeRevocation(
  { ring }: Cluster,
  { id, epoch, arrived }: Pick<StoredSegment, 'id' | 'epoch' | 'arrived'>,
): boolean {
  return !isChangeLogObjectRevoked(ring, epoch, id, arrived);
}

/**
 * Returns the headers in an object, without those that were written with a revoked key.
 *
 * @param bytes the object's first bytes, including all headers
 * @throws the errors of `readHeadersOfObject`, except `key.ended`
 */
export function decodeUnrevokedHeaders(
  cluster: Cluster,
  object: ListedSegment,
  bytes: Uint8Array,
): readonly StoredSegment[] {
  try {
    const decodedHeaders = (isMergedObjectId(object.id) ? decodeMergedHeaders : decodeSingleHeader)(
      cluster,
      object,
      bytes,
    );
    return decodedHeaders.filter((head) => arrivedBeforeRevocation(cluster, head));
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

export async function readObjectHeaders(
  cluster: Cluster,
  object: ListedSegment,
  signal: AbortSignal | undefined,
): Promise<ObjectHeaders> {
  const name = changeLogObjectName(cluster.id, object.id);
  const isMergedObject = isMergedObjectId(object.id);
  const decodeHeaders = (bytes: Uint8Array): ObjectHeaders => ({
    object,
    headers: (isMergedObject ? decodeMergedHeaders : decodeSingleHeader)(cluster, object, bytes),
    epoch: decodeHeader(getObjectMagic(object.id), bytes, name),
  });
  // A single segment is not cached on disk, because it will soon be merged.
  const cache = isMergedObject ? cluster.store.cache : cluster.store.memo?.copies;
  const cacheEntryName = isMergedObject ? segmentHeadersCacheName(cluster.id, object.id) : name;
  const cachedBytes = await cache?.get(cacheEntryName);
  if (cachedBytes !== undefined) {
    try {
      return decodeHeaders(cachedBytes);
    } catch (error) {
      if (!(error instanceof KlosetStoreError)) throw error;
      await cache?.evict(cacheEntryName);
    }
  }
  try {
    const headerBytes = await readHeaderBytes(cluster, object, signal);
    const decodedHeaders = decodeHeaders(headerBytes);
    const headersEnd = (isMergedObject ? findHeadersEnd : findHeaderEnd)(headerBytes, name);
    await cache?.put(cacheEntryName, headerBytes.subarray(0, headersEnd));
    return decodedHeaders;
  } catch (error) {
    if (!isObjectError(error) || cluster.store.onRecovered === undefined) throw error;
    // A versioned bucket may still have an intact older version.
    const verifyAndDecodeHeaders = (bytes: Buffer): ObjectHeaders =>
      decodeHeaders(verifyAndStripChecksumTrailer(bytes, name));
    return readObject(cluster.store, name, SEGMENT_BYTES, verifyAndDecodeHeaders, signal);
  }
}

function decodeSingleHeader(
  cluster: Cluster,
  { id, modified: arrived, size }: ListedSegment,
  firstBytes: Uint8Array,
): readonly StoredSegment[] {
  const {
    epoch,
    head: encryptedHeader,
    chunkAt: chunkOffset,
  } = splitSegmentObject(firstBytes, changeLogObjectName(cluster.id, id));
  const chunkLocation = { object: id, offset: chunkOffset, size: size - chunkOffset - TRAILER_BYTES };
  return [{ ...decryptSegmentHeader(cluster, { id, epoch, head: encryptedHeader }), arrived, chunkLocation }];
}

function decodeMergedHeaders(
  cluster: Cluster,
  object: ListedSegment,
  firstBytes: Uint8Array,
): readonly StoredSegment[] {
  const availableEpochs = new Set(cluster.ring.epochs.map((each) => each.epoch));
  return verifyAndListSegmentsUnlessRevoked(cluster, object, firstBytes)
    .filter((each) => availableEpochs.has(each.epoch))
    .map(({ arrived, offset, size, ...encryptedHeader }) => ({
      ...decryptSegmentHeader(cluster, encryptedHeader),
      arrived,
      chunkLocation: { object: object.id, offset, size },
    }));
}
