import { forEachConcurrently, HOUR_MS, mapConcurrently } from '@etcd-kloset/timing';
import { ignoreObjectError } from '../errors.ts';
import {
  changeLogObjectName,
  getIdHourPrefix,
  isMergedObjectId,
  getSegmentId,
  parseIdTime,
} from '../format/object-names.ts';
import { type Cluster, withoutCacheOrOlderVersions } from '../cluster/cluster-folder.ts';
import { arrivedAfterEpochEnd, isChangeLogObjectRevoked } from '../keys/late-writes-with-retired-keys.ts';
import { SEGMENT_BYTES, decodeAndVerifySegment, splitSegmentObject } from '../change-log/segment.ts';
import { buildMergedObject, type JoinedSegment } from '../change-log/joined-segments.ts';
import { readHeadersOfObject } from '../change-log/object-headers.ts';
import { type ListedSegment, listOrdinaryObjects, sortBySegmentId } from '../change-log/list-change-log.ts';
import { decodeAndVerifySegments } from '../change-log/segment-rows.ts';
import { readObject, withMemoryBudget } from '../store/read-object.ts';
import { rejoinIntactSegments } from '../repair/rejoin-segments.ts';
import { isRecentSegmentId } from '../format/change-log-names.ts';

/** How long single segments are kept after they were joined, for readers that listed them earlier. */
export const SETTLED_MS = 3_600_000;
/** The size limit of a joined object. `check` holds several of them in memory at once. */
const MAX_BYTES = 16 * 1024 * 1024;
const READ_CONCURRENCY = 8;

/**
 * Objects (`segments`) that are redundant, because the joined object `containingObject` contains all of their segments.
 */
interface Covered {
  readonly containingObject: ListedSegment;
  readonly segments: readonly ListedSegment[];
}

/**
 * Joins the segments of each hour into one object, once the newest of them is an hour old.
 *
 * Invariants (testing/segment-joining-model.ts checks them in every order of events):
 * - A single segment is deleted only if a validly signed joined object lists its id. Segments that arrive
 *   late are joined separately.
 * - That joined object must be at least an hour old, and the caller must first verify all of it with {@link
 *   isJoinedObjectIntact}.
 *
 * @param listedObjects the objects with segments, in the order of the segments' ids
 * @param now by the store's clock
 * @returns the objects that have become redundant, oldest first
 * @throws StorageError; `key.needs-keeper`
 */
export async function joinOldSegments(
  cluster: Cluster,
  listedObjects: readonly ListedSegment[],
  now: Date,
  signal: AbortSignal | undefined,
): Promise<readonly Covered[]> {
  const isOldEnoughToJoin = ({ modified }: ListedSegment): boolean => +now - +modified >= SETTLED_MS;
  const supersededByResigning = await renewSignaturesAfterRotation(cluster, listedObjects, now, signal);
  const redundantObjectGroups = supersededByResigning.filter(({ containingObject }) =>
    isOldEnoughToJoin(containingObject),
  );
  for (const objectsOfHour of Map.groupBy(listedObjects, ({ id }) => getIdHourPrefix(id)).values()) {
    signal?.throwIfAborted();
    const joinedObjects = objectsOfHour.filter(({ id }) => isMergedObjectId(id));
    let singleSegments = objectsOfHour.filter(({ id }) => !isMergedObjectId(id));
    if (areJoinedButLocked(cluster, singleSegments, joinedObjects, now)) continue;
    for (const joinedObject of singleSegments.length === 0 ? [] : joinedObjects) {
      const containedIds = await readSegmentIds(cluster, joinedObject, signal);
      const alreadyJoinedSegments = singleSegments.filter(({ id }) => containedIds.has(getSegmentId(id)));
      if (alreadyJoinedSegments.length > 0 && isOldEnoughToJoin(joinedObject))
        redundantObjectGroups.push({ containingObject: joinedObject, segments: alreadyJoinedSegments });
      singleSegments = singleSegments.filter(({ id }) => !containedIds.has(getSegmentId(id)));
    }
    if (!singleSegments.every(isOldEnoughToJoin)) continue;
    for (const segmentGroup of splitIntoSizeLimitedGroups(singleSegments))
      await writeJoinedObjectIfUseful(cluster, segmentGroup, signal);
  }
  return redundantObjectGroups;
}

/**
 * Joins the segments of the whole hours since a time, and deletes nothing. A reader of the change log then needs one
 * request for each of those hours.
 *
 * @throws StorageError; `key.needs-keeper`
 */
export async function joinSegmentsSince(
  cluster: Cluster,
  sinceMs: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  const objects = await listOrdinaryObjects(cluster, Math.ceil(sinceMs / HOUR_MS) * HOUR_MS, signal);
  const joinedHours = new Set(objects.flatMap(({ id }) => (isMergedObjectId(id) ? getIdHourPrefix(id) : [])));
  const segments = objects.filter(({ id }) => !joinedHours.has(getIdHourPrefix(id)));
  if (segments.length > 0)
    await joinOldSegments(cluster, sortBySegmentId(segments), await cluster.store.storage.now(), signal);
}

/**
 * Whether the listing suggests that an hour is joined completely, while a lock keeps its single segments. Reading the
 * joined objects could then lead to no deletion.
 */
function areJoinedButLocked(
  { store }: Cluster,
  singleSegments: readonly ListedSegment[],
  joinedObjects: readonly ListedSegment[],
  now: Date,
): boolean {
  const lockMs = (store.storage.lock?.requestedTerms?.days ?? 0) * 86_400_000;
  const lastSegment = singleSegments.at(-1);
  const lastJoined =
    lastSegment && joinedObjects.find(({ id }) => +parseIdTime(id) === +parseIdTime(lastSegment.id));
  return (
    lastJoined !== undefined &&
    lockMs > 0 &&
    singleSegments.every(({ modified }) => modified < lastJoined.modified && +now - +modified < lockMs)
  );
}

/**
 * Re-signs the objects that were joined before the last key rotation. Otherwise, a copy of such an object
 * would arrive in another store after its epoch had ended, and would be ignored there.
 *
 * @returns the old objects that an earlier prune has already re-signed
 */
async function renewSignaturesAfterRotation(
  cluster: Cluster,
  listedObjects: readonly ListedSegment[],
  now: Date,
  signal: AbortSignal | undefined,
): Promise<readonly Covered[]> {
  const epochStarts = cluster.ring.epochs.slice(1).map(({ created }) => Date.parse(created));
  const rotatedAtMs = epochStarts.findLast((each) => each <= now.getTime()) ?? -Infinity;
  const predatesRotation = ({ modified }: ListedSegment): boolean => modified.getTime() < rotatedAtMs;
  const joinedObjects = listedObjects.filter(({ id }) => isMergedObjectId(id));
  const postRotationObjectsByHour = Map.groupBy(
    joinedObjects.filter((each) => !predatesRotation(each)),
    ({ id }) => getIdHourPrefix(id),
  );
  const redundantObjectGroups: Covered[] = [];
  const concurrencyLimits = {
    atOnce: READ_CONCURRENCY,
    bytes: 2 * MAX_BYTES,
    sizeOf: ({ size }: ListedSegment) => size,
  };
  await forEachConcurrently(joinedObjects.filter(predatesRotation), concurrencyLimits, async (each) => {
    const containingObject = await findContainingObject(
      cluster,
      each,
      postRotationObjectsByHour.get(getIdHourPrefix(each.id)) ?? [],
      signal,
    );
    if (containingObject === undefined) await rejoinIntactSegments(cluster, each.id, signal);
    else redundantObjectGroups.push({ containingObject, segments: [each] });
  });
  return redundantObjectGroups;
}

/** Finds one of `others` that contains every segment of `object`. */
async function findContainingObject(
  cluster: Cluster,
  object: ListedSegment,
  others: readonly ListedSegment[],
  signal: AbortSignal | undefined,
): Promise<ListedSegment | undefined> {
  if (others.length === 0) return undefined;
  const segmentIds = [...(await readSegmentIds(cluster, object, signal))];
  if (segmentIds.length === 0) return undefined;
  for (const otherObject of others) {
    const otherSegmentIds = await readSegmentIds(cluster, otherObject, signal);
    if (segmentIds.every((id) => otherSegmentIds.has(id))) return otherObject;
  }
  return undefined;
}

/** Returns the segment ids in a joined object, or none if it is damaged or its signature is not valid. */
async function readSegmentIds(
  cluster: Cluster,
  object: ListedSegment,
  signal: AbortSignal | undefined,
): Promise<ReadonlySet<string>> {
  const segmentHeaders = await ignoreObjectError(
    readHeadersOfObject(withoutCacheOrOlderVersions(cluster), object, signal),
    signal,
  );
  return new Set(segmentHeaders?.map(({ id }) => id));
}

/** Splits segments into groups that each fit into one joined object. */
function splitIntoSizeLimitedGroups(
  segments: readonly ListedSegment[],
): readonly (readonly ListedSegment[])[] {
  const groups: ListedSegment[][] = [];
  let bytesLeftInGroup = 0;
  for (const segment of segments) {
    bytesLeftInGroup -= segment.size;
    if (bytesLeftInGroup >= 0) groups.at(-1)!.push(segment);
    else {
      groups.push([segment]);
      bytesLeftInGroup = MAX_BYTES - segment.size;
    }
  }
  return groups;
}

async function writeJoinedObjectIfUseful(
  cluster: Cluster,
  listedObjects: readonly ListedSegment[],
  signal: AbortSignal | undefined,
): Promise<void> {
  const { storage } = cluster.store;
  // A lone segment is merged only after a key rotation. It needs the signature to stay valid in a copy.
  const { ring } = cluster;
  const mayHaveOldKey =
    ring.epoch > 1 && !arrivedAfterEpochEnd(ring, ring.epoch - 1, listedObjects[0]!.modified);
  // A recent segment is always merged, because every reader needs an extra list request as long as the segment's folder exists.
  const hasRecentSegment = listedObjects.some(({ id }) => isRecentSegmentId(id));
  if (listedObjects.length === 1 && !mayHaveOldKey && !hasRecentSegment) return;
  const totalBytes = listedObjects.reduce((sum, { size }) => sum + size, 0);
  // Use a separate memory budget, because each read below also reserves memory.
  await withMemoryBudget(`${storage.url}#joined`, totalBytes, async () => {
    const tryReadForJoining = (each: ListedSegment) =>
      ignoreObjectError(readSegmentForJoining(cluster, each, signal), signal);
    const segments = (await mapConcurrently(listedObjects, READ_CONCURRENCY, tryReadForJoining)).filter(
      (each) => each !== undefined,
    );
    // Segments written with a retired key are invalid. They stay single until they expire.
    const validSegments = segments.filter(
      ({ id, epoch, arrived }) => !isChangeLogObjectRevoked(cluster.ring, epoch, id, arrived),
    );
    if (
      validSegments.length < (hasRecentSegment ? 1 : 2) &&
      validSegments.every(({ epoch }) => epoch === cluster.ring.epoch)
    )
      return;
    const { id, parts } = buildMergedObject(cluster, validSegments);
    await storage.put(changeLogObjectName(cluster.id, id), parts, { signal });
  });
}

/**
 * @returns undefined for a retraction, which stays a single object so that it can be deleted on its own
 * @throws an object error if the segment is damaged. It then stays a single object too
 */
function readSegmentForJoining(
  cluster: Cluster,
  { id, modified: arrived }: ListedSegment,
  signal: AbortSignal | undefined,
): Promise<(JoinedSegment & { readonly chunk: Uint8Array }) | undefined> {
  const name = changeLogObjectName(cluster.id, id);
  const decodeUnlessRetraction = (bytes: Buffer) => {
    const { chunk, epoch, missed: retraction } = decodeAndVerifySegment(cluster, id, bytes);
    if (retraction !== undefined) return undefined;
    return { id: getSegmentId(id), arrived, epoch, head: splitSegmentObject(bytes, name).head, chunk };
  };
  return readObject(
    withoutCacheOrOlderVersions(cluster).store,
    name,
    SEGMENT_BYTES,
    decodeUnlessRetraction,
    signal,
  );
}

/** Reads and verifies a whole joined object. Call this before deleting the single segments in it. */
export async function isJoinedObjectIntact(
  cluster: Cluster,
  { id }: ListedSegment,
  signal?: AbortSignal,
): Promise<boolean> {
  const { store } = withoutCacheOrOlderVersions(cluster);
  const verifyHasSegments = (bytes: Buffer): boolean =>
    decodeAndVerifySegments(cluster, id, bytes).length > 0;
  const name = changeLogObjectName(cluster.id, id);
  return (
    (await ignoreObjectError(readObject(store, name, SEGMENT_BYTES, verifyHasSegments, signal), signal)) ??
    false
  );
}
