import { mapConcurrently } from '@etcd-kloset/timing';
import { type EpochStart } from '../keys/key-ring.ts';
import { isObjectError, ignoreObjectError } from '../errors.ts';
import { isIndexId, isRecentSegmentId } from '../format/change-log-names.ts';
import {
  CHANGE_LOG_PREFIX,
  changeLogObjectName,
  changeLogPrefix,
  isMergedObjectId,
  getSegmentId,
} from '../format/object-names.ts';
import { verifyAndStripChecksumTrailer, TRAILER_BYTES } from '../crypto/digests.ts';
import { hasObjects } from '../store/list-ids.ts';
import { decodeHeader, HEADER_BYTES, type Magic } from '../objects/header.ts';
import { CHUNK_PREFIX_BYTES } from '../objects/chunk-object.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { isChangeLogObjectRevoked } from '../keys/late-writes-with-retired-keys.ts';
import { findHeaderEnd, SEGMENT_BYTES } from './segment.ts';
import { findHeadersEnd, listUnverifiedMergedSegments } from './joined-segments.ts';
import { readObject, withMemoryBudget } from '../store/read-object.ts';
import { type ListedSegment, listSegmentObjects } from './list-change-log.ts';
import { findMemoizedObject, readObjectIntoMemo } from '../store/read-memo.ts';

/** The number of concurrent reads. The requests are small, so latency dominates their time. */
const AT_ONCE = 8;
/** How much of an object is read first. This nearly always includes all headers. */
const FIRST_BYTES = { single: 16 * 1024, joined: 32 * 1024, recent: 64 * 1024 };

export function getObjectMagic(id: string): Magic {
  return isIndexId(id) ? 'KLI' : isMergedObjectId(id) ? 'KLJ' : 'KLF';
}

/**
 * Returns the ids of the clusters that have a change log, with a single request.
 *
 * @returns undefined if the credentials may not list that prefix
 */
export async function listClustersWithChangeLog({
  storage,
}: Pick<Cluster['store'], 'storage'>): Promise<ReadonlySet<string> | undefined> {
  try {
    return new Set(await storage.folders(CHANGE_LOG_PREFIX));
  } catch (error) {
    if (!isObjectError(error)) throw error;
    return undefined;
  }
}

/** Like {@link listClustersWithChangeLog} for one cluster. Its cost does not depend on the number of clusters. */
export function hasChangeLog(
  { store, id }: Pick<Cluster, 'store' | 'id'>,
  signal?: AbortSignal,
): Promise<boolean | undefined> {
  return ignoreObjectError(hasObjects(store.storage, changeLogPrefix(id), signal), signal);
}

/** Lists all segments of a cluster, oldest first, except those in corrupt objects. It needs no key. */
export async function listSegments(
  cluster: Pick<Cluster, 'store' | 'id'>,
  options?: { readonly signal?: AbortSignal | undefined },
): Promise<readonly ListedSegment[]> {
  const objects = await listSegmentObjects(cluster, options);
  const segmentsPerObject = await mapConcurrently(objects, AT_ONCE, (each) =>
    listSegmentsInObject(cluster, each, options?.signal),
  );
  return sortUniqueById(segmentsPerObject.flat());
}

/** Lists the segments in an object without a key. A corrupt object has none. */
export async function listSegmentsInObject(
  cluster: Pick<Cluster, 'store' | 'id'>,
  object: ListedSegment,
  signal?: AbortSignal,
): Promise<readonly ListedSegment[]> {
  if (!isMergedObjectId(object.id)) return [{ ...object, id: getSegmentId(object.id) }];
  const name = changeLogObjectName(cluster.id, object.id);
  const readMergedSegments = async (): Promise<readonly ListedSegment[]> =>
    listUnverifiedMergedSegments(await readHeaderBytes(cluster, object, signal), name).map(
      ({ id, arrived, head, size }) => ({
        id,
        modified: arrived,
        size: HEADER_BYTES + 4 + head.length + size + TRAILER_BYTES,
      }),
    );
  return (await ignoreObjectError(readMergedSegments(), signal)) ?? [];
}

/** Reads the first bytes of an object, including all headers. */
export async function readHeaderBytes(
  { store, id: clusterId }: Pick<Cluster, 'store' | 'id'>,
  { id, size }: ListedSegment,
  signal: AbortSignal | undefined,
): Promise<Uint8Array> {
  const name = changeLogObjectName(clusterId, id);
  // A small recent segment is read whole and kept in memory. A replay of the newest writes would otherwise read it
  // twice, for its header and for its rows.
  const memoizedBytesPromise =
    isRecentSegmentId(id) && size <= FIRST_BYTES.recent
      ? readObjectIntoMemo(store, name, size, signal)
      : findMemoizedObject(store, name);
  if (memoizedBytesPromise !== undefined) return memoizedBytesPromise;
  const maxBytes = Math.min(size, SEGMENT_BYTES.most);
  const readRange = (offset: number, end: number): Promise<Buffer> =>
    store.storage.get(name, { offset, length: Math.min(end, maxBytes) - offset }, { signal });
  // Even a chunk without rows has a prefix, which is half of a small segment. A truncated object is read whole.
  const maxHeaderBytes = size - CHUNK_PREFIX_BYTES - TRAILER_BYTES;
  const firstBytes = await readRange(
    0,
    Math.min(
      FIRST_BYTES[isMergedObjectId(id) ? 'joined' : isRecentSegmentId(id) ? 'recent' : 'single'],
      maxHeaderBytes > HEADER_BYTES + 8 ? maxHeaderBytes : size,
    ),
  );
  const headersEndOffset = isMergedObjectId(id)
    ? findHeadersEnd(firstBytes, name)
    : findHeaderEnd(firstBytes, name);
  if (headersEndOffset <= firstBytes.length || firstBytes.length === maxBytes) return firstBytes;
  return withMemoryBudget(store.storage.url, headersEndOffset, async () =>
    Buffer.concat([firstBytes, await readRange(firstBytes.length, headersEndOffset)]),
  );
}

/**
 * Reads a change-log object without decrypting it.
 *
 * @throws `object.missing`, `object.rotten`, `object.malformed`, `store.newer-format`
 */
export function readEncryptedChangeLogObject(
  { store, id: clusterId }: Pick<Cluster, 'store' | 'id'>,
  id: string,
): Promise<Buffer> {
  const name = changeLogObjectName(clusterId, id);
  return readObject(store, name, SEGMENT_BYTES, (bytes) => {
    decodeHeader(getObjectMagic(id), verifyAndStripChecksumTrailer(bytes, name), name);
    return bytes;
  });
}

/** Sorts by id and removes duplicates. */
export function sortUniqueById<Of extends { readonly id: string }>(all: readonly Of[]): readonly Of[] {
  return [...new Map(all.map((each) => [each.id, each])).values()].sort((a, b) => (a.id < b.id ? -1 : 1));
}

/**
 * Whether readers would ignore a change-log object that a store received at a time, because its key had been rotated.
 *
 * @param epochs when each later key epoch began
 */
export function wouldBeIgnoredForRevokedKey(
  id: string,
  bytes: Uint8Array,
  epochs: readonly EpochStart[],
  arrived: Date,
): boolean {
  const epoch = decodeHeader(getObjectMagic(id), bytes, id);
  return isChangeLogObjectRevoked({ epochs }, epoch, id, arrived);
}
