import { hash } from 'node:crypto';
import { mapConcurrently, mapConcurrentlyInOrder } from '@etcd-kloset/timing';
import { isObjectError, ignoreObjectError } from '../errors.ts';
import { changeLogObjectName, isMergedObjectId, getSegmentId } from '../format/object-names.ts';
import { TRAILER_BYTES, verifyAndStripChecksumTrailer } from '../crypto/digests.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import {
  type Segment,
  type StoredSegment,
  SEGMENT_BYTES,
  decodeAndVerifySegment,
  decryptSegmentHeader,
  requireChunkMatchesHeader,
} from './segment.ts';
import { readHeadersOfObject } from './object-headers.ts';
import { verifyAndListMergedSegments } from './joined-segments.ts';
import { findRecentSegment, listObjectsOfHour } from './list-change-log.ts';
import { readObject, withMemoryBudget } from '../store/read-object.ts';
import { findMemoizedObject, readObjectIntoMemo } from '../store/read-memo.ts';

/** Adjacent segments are read with one request of up to this size. */
const TOGETHER_BYTES = 2 * 1024 * 1024;
/** How many runs of adjacent segments are read concurrently. The requests are small, so latency dominates their time. */
const RUNS_AT_ONCE = 16;
const READS_AT_ONCE = 8;

/**
 * Reads the encrypted chunk of a segment, even if the segment was merged since its header was read.
 *
 * @throws an error that describes what is wrong with the object
 */
export async function readSegmentChunk(
  cluster: Cluster,
  header: Omit<StoredSegment, 'times'>,
  signal?: AbortSignal,
): Promise<Uint8Array> {
  try {
    return await readChunkAtKnownOffset(cluster, header, signal);
  } catch (error) {
    if (signal?.aborted === true || !isObjectError(error)) throw error;
    const { object: objectId } = header.chunkLocation;
    return (await readSegment(cluster, isMergedObjectId(objectId) ? header.id : objectId, signal)).chunk;
  }
}

/**
 * Reads the encrypted chunks of many segments in order. Adjacent segments in a merged object share a request.
 *
 * @returns for each segment its chunk, or undefined if it is corrupt
 * @throws StorageError if the store is unavailable; the signal's reason
 */
export async function* readChunksOfSegments<Head extends Omit<StoredSegment, 'times'>>(
  cluster: Cluster,
  headers: readonly Head[],
  signal?: AbortSignal,
): AsyncGenerator<{ readonly head: Head; readonly chunk: Uint8Array | undefined }> {
  const readChunksOfGroup = (adjacentSegments: readonly Head[]) =>
    readAdjacentChunks(cluster, adjacentSegments, signal);
  for await (const { item: groupHeaders, result: groupChunks } of mapConcurrentlyInOrder(
    groupSegmentsWithAdjacentChunks(headers),
    RUNS_AT_ONCE,
    readChunksOfGroup,
  ))
    for (const [index, header] of groupHeaders.entries()) yield { head: header, chunk: groupChunks[index] };
}

function groupSegmentsWithAdjacentChunks<Head extends Pick<StoredSegment, 'chunkLocation'>>(
  headers: readonly Head[],
): readonly (readonly Head[])[] {
  const groups: Head[][] = [];
  let groupSizeBytes = 0;
  for (const header of headers) {
    const { object: objectId, offset, size } = header.chunkLocation;
    const previousChunkLocation = groups.at(-1)?.at(-1)?.chunkLocation;
    groupSizeBytes += size;
    const isAdjacentToPrevious =
      previousChunkLocation?.object === objectId &&
      previousChunkLocation.offset + previousChunkLocation.size === offset;
    if (isAdjacentToPrevious && groupSizeBytes <= TOGETHER_BYTES) groups.at(-1)!.push(header);
    else {
      groups.push([header]);
      groupSizeBytes = size;
    }
  }
  return groups;
}

async function readAdjacentChunks(
  cluster: Cluster,
  adjacentSegments: readonly Omit<StoredSegment, 'times'>[],
  signal: AbortSignal | undefined,
): Promise<readonly (Uint8Array | undefined)[]> {
  const [{ object: objectId, offset }] = adjacentSegments.map(({ chunkLocation }) => chunkLocation) as [
    StoredSegment['chunkLocation'],
  ];
  const length = adjacentSegments.reduce((sum, { chunkLocation }) => sum + chunkLocation.size, 0);
  const name = changeLogObjectName(cluster.id, objectId);
  const { storage } = cluster.store;
  const combinedBytes =
    adjacentSegments.length === 1 || findMemoizedObject(cluster.store, name) !== undefined
      ? undefined
      : await ignoreObjectError(
          withMemoryBudget(storage.url, length, () => storage.get(name, { offset, length }, { signal })),
          signal,
        );
  return mapConcurrently(adjacentSegments, READS_AT_ONCE, async (header) => {
    const offsetInCombinedBytes = header.chunkLocation.offset - offset;
    const chunk = combinedBytes?.subarray(
      offsetInCombinedBytes,
      offsetInCombinedBytes + header.chunkLocation.size,
    );
    if (chunk !== undefined && hash('sha256', chunk, 'hex') === header.digest) return chunk;
    return readSegmentChunkIfIntact(cluster, header, signal);
  });
}

/** Like {@link readSegmentChunk}, but returns undefined for a corrupt segment, and records that in the handle's memo. */
export async function readSegmentChunkIfIntact(
  cluster: Cluster,
  header: Omit<StoredSegment, 'times'>,
  signal: AbortSignal | undefined,
): Promise<Uint8Array | undefined> {
  const chunk = await ignoreObjectError(readSegmentChunk(cluster, header, signal), signal);
  if (chunk === undefined) cluster.store.memo?.corruptDigests.add(header.digest);
  return chunk;
}

async function readChunkAtKnownOffset(
  { store, id }: Cluster,
  header: Omit<StoredSegment, 'times'>,
  signal: AbortSignal | undefined,
): Promise<Uint8Array> {
  const { object: objectId, offset, size: length } = header.chunkLocation;
  const name = changeLogObjectName(id, objectId);
  const memoizedObjectBytes = isMergedObjectId(objectId)
    ? await findMemoizedObject(store, name)
    : await readObjectIntoMemo(store, name, offset + length + TRAILER_BYTES, signal);
  // The chunk is copied, because its buffer may be transferred to another thread.
  const chunk =
    memoizedObjectBytes === undefined
      ? await withMemoryBudget(store.storage.url, length, () =>
          store.storage.get(name, { offset, length }, { signal }),
        )
      : new Uint8Array(memoizedObjectBytes.subarray(offset, offset + length));
  requireChunkMatchesHeader(header, chunk, name);
  return chunk;
}

/**
 * Reads a segment from its own object, which may be among the recent ones, or from the merged object that contains it.
 *
 * @throws `object.missing`, and what `decodeAndVerifySegment` throws
 */
export async function readSegment(cluster: Cluster, id: string, signal?: AbortSignal): Promise<Segment> {
  const name = changeLogObjectName(cluster.id, id);
  try {
    const decodeAndVerifyBytes = (bytes: Buffer): Segment => decodeAndVerifySegment(cluster, id, bytes);
    return await readObject(cluster.store, name, SEGMENT_BYTES, decodeAndVerifyBytes, signal);
  } catch (error) {
    if (signal?.aborted === true || !isObjectError(error)) throw error;
    const mergedSegment = await ignoreObjectError(readSegmentFromMergedObject(cluster, id, signal), signal);
    if (mergedSegment !== undefined) return mergedSegment;
    const recentSegment = await ignoreObjectError(findRecentSegment(cluster, id, signal), signal);
    if (recentSegment === undefined) throw error;
    return readSegment(cluster, recentSegment.id, signal);
  }
}

async function readSegmentFromMergedObject(
  cluster: Cluster,
  id: string,
  signal: AbortSignal | undefined,
): Promise<Segment | undefined> {
  for (const object of await listObjectsOfHour(cluster, id, signal)) {
    if (!isMergedObjectId(object.id)) continue;
    const headers = await ignoreObjectError(readHeadersOfObject(cluster, object, signal), signal);
    const header = headers?.find((each) => each.id === getSegmentId(id));
    const chunk =
      header && (await ignoreObjectError(readChunkAtKnownOffset(cluster, header, signal), signal));
    if (chunk === undefined) continue;
    const { arrived: _arrived, chunkLocation: _rows, ...headerFields } = header!;
    return { ...headerFields, chunk };
  }
  return undefined;
}

/**
 * Decodes all segments of an object, and verifies each chunk against its header.
 *
 * @param bytes the whole object
 * @throws the errors of `decodeAndVerifySegment`, and `seal.not-the-keeper`
 */
export function decodeAndVerifySegments(cluster: Cluster, id: string, bytes: Uint8Array): readonly Segment[] {
  if (!isMergedObjectId(id)) return [decodeAndVerifySegment(cluster, id, bytes)];
  const name = changeLogObjectName(cluster.id, id);
  verifyAndStripChecksumTrailer(bytes, name);
  return verifyAndListMergedSegments(cluster, id, bytes).segments.map(
    ({ offset, size, ...encryptedHeader }) => {
      const chunk = bytes.subarray(offset, offset + size);
      return {
        ...requireChunkMatchesHeader(decryptSegmentHeader(cluster, encryptedHeader), chunk, name),
        chunk,
      };
    },
  );
}
