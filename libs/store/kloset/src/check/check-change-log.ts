import { formatCountWithNoun } from '@etcd-kloset/errors';
import { ignoreObjectError } from '../errors.ts';
import {
  getIdSuffix,
  changeLogObjectName,
  changeLogPrefix,
  getSegmentId,
  isMergedObjectId,
} from '../format/object-names.ts';
import { decodeRowsPayload } from '../format/rows-payload-reader.ts';
import { openChunk } from '../objects/chunk-object.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { type Segment, SEGMENT_BYTES } from '../change-log/segment.ts';
import {
  buildClusterTimelineKey,
  type ChangeLogHole,
  formatRevisionSpan,
  type LinkedSegment,
  type RevisionSpan,
  type SnapshotExtent,
} from '../change-log/change-log-holes.ts';
import { recordsEtcdHistory } from '../change-log/history-evidence.ts';
import { decodeUnrevokedHeaders, readHeadersOfObject } from '../change-log/object-headers.ts';
import { digestIndexEntry, toIndexEntry, withoutSupersededIndexes } from '../change-log/header-index.ts';
import { listAllChangeLogObjects, type ListedSegment } from '../change-log/list-change-log.ts';
import { readSegmentOutlines, type SegmentOutline } from '../change-log/segment-header-summaries.ts';
import { getObjectMagic, sortUniqueById } from '../change-log/segment-objects.ts';
import { decodeAndVerifySegments, readChunksOfSegments } from '../change-log/segment-rows.ts';
import {
  type ChangeLogExtent,
  findChangeLogLosses,
  type LossAnchor,
  measureChangeLog,
} from '../change-log/lost-ends.ts';
import { checkSmallObjects } from './check-objects.ts';
import { addFinding, type ClusterCheck, decryptUnlessKeyTooOld } from './cluster-check-state.ts';
import { catchErrorAsFinding, isFinding } from './findings.ts';
import { listDeletedSegments } from './list-store-contents.ts';
import { checkHeaderIndexes } from './check-header-indexes.ts';
import { isIndexId } from '../format/change-log-names.ts';
import { decodeHeader } from '../objects/header.ts';
import { ListingMirror } from '../store/listing-mirror.ts';

/** The fields of a header that show how segments follow each other. */
type CheckedSegment = LinkedSegment &
  Pick<Segment, 'etcdCluster' | 'timeline' | 'digest'> & { readonly isIgnored?: boolean };

interface CheckedChangeLog {
  /** The chunk digests of the segments whose rows are corrupt. */
  readonly corruptSegmentDigests: readonly string[];
  /** Undefined unless the check has read all headers and found no loss, so that the next one reports a loss too. */
  readonly extents?: readonly ChangeLogExtent[] | undefined;
  /** One id for each loss, whether or not a repair has recorded it. Undefined unless the check has read all headers. */
  readonly lostSegmentIds?: readonly string[] | undefined;
}

interface MeasuredChangeLog {
  /** Undefined if a prune has changed the objects while they were read. */
  readonly losses: readonly ChangeLogHole<LossAnchor>[] | undefined;
  readonly extents: readonly ChangeLogExtent[];
}

interface CheckedHeaders extends Partial<MeasuredChangeLog> {
  readonly suspectsLoss: boolean;
  readonly outlines?: readonly SegmentOutline[];
}

/**
 * Checks the objects of a cluster's change log, and reports its losses and gaps.
 *
 * @param listed all of its objects; undefined if they are still to be listed
 * @param recordedExtents those of the last report
 */
export async function checkChangeLog(
  check: ClusterCheck,
  listed: readonly ListedSegment[] | undefined,
  snapshots: readonly SnapshotExtent[],
  recordedExtents: readonly ChangeLogExtent[],
): Promise<CheckedChangeLog> {
  const { id: clusterId, cluster, storage, options, report } = check;
  const keylessCluster = { store: { storage, id: '', created: '' }, id: clusterId };
  const existingObjects =
    listed ?? (await catchErrorAsFinding(() => listAllChangeLogObjects(keylessCluster, options.signal)));
  if (isFinding(existingObjects)) {
    report.skipped.push(`the change log could not be listed: ${existingObjects.found.message}`);
    return { corruptSegmentDigests: [] };
  }
  const deletedSegments = new Set(listDeletedSegments(clusterId, check.removed));
  const allObjects = sortUniqueById([...existingObjects, ...deletedSegments]);
  const mustReadAllObjects = check.mustReadChangeLog() || allObjects.length === 0;
  const headers = mustReadAllObjects
    ? undefined
    : await checkHeaders(check, existingObjects, snapshots, recordedExtents);
  const objectsToRead =
    mustReadAllObjects || headers?.suspectsLoss === true
      ? allObjects
      : sortUniqueById([...selectShare(check, existingObjects, headers?.outlines ?? []), ...deletedSegments]);
  const objectsToReadSet = new Set(objectsToRead);
  for (const listedObject of allObjects)
    if (!objectsToReadSet.has(listedObject)) report.countSkippedObject(listedObject.size);
  const checkedSegments: CheckedSegment[] = [];
  const listedObjectsById = new Map(objectsToRead.map((each) => [each.id, each]));
  let revokedKeyObjectCount = 0;
  const decodedObjectIds = new Set<string>();
  const headerIndexObjects = objectsToRead.filter((each) => isIndexId(each.id));
  const segmentObjects = objectsToRead.filter((each) => !isIndexId(each.id));
  const expectedEntryDigestByObject = new Map<string, string>();
  const checkSegmentsOfObject = (objectId: string, bytes: Buffer): void => {
    if (cluster === undefined) return;
    decryptUnlessKeyTooOld(check, () => {
      const decodedSegments = decodeAndVerifySegments(cluster, objectId, bytes);
      if (options.readData === true)
        for (const decodedSegment of decodedSegments) requireDecodableSegmentRows(cluster, decodedSegment);
      const unrevokedHeaders = decodeUnrevokedHeaders(cluster, listedObjectsById.get(objectId)!, bytes);
      if (headerIndexObjects.length > 0 && unrevokedHeaders.length === decodedSegments.length) {
        const expectedIndexEntry = toIndexEntry(
          listedObjectsById.get(objectId)!,
          decodeHeader(getObjectMagic(objectId), bytes, objectId),
          unrevokedHeaders,
        );
        expectedEntryDigestByObject.set(
          `${expectedIndexEntry.id} ${expectedIndexEntry.size}`,
          digestIndexEntry(expectedIndexEntry),
        );
      }
      if (unrevokedHeaders.length < decodedSegments.length) revokedKeyObjectCount++;
      const unrevokedSegmentIds = new Set(unrevokedHeaders.map((header) => header.id));
      for (const header of decodedSegments)
        checkedSegments.push({ ...toCheckedSegment(header), isIgnored: !unrevokedSegmentIds.has(header.id) });
      decodedObjectIds.add(objectId);
    });
  };
  for (const [magic, objects] of Map.groupBy(segmentObjects, (each) => getObjectMagic(each.id))) {
    const objectNamesById = new Map(
      objects.map((each) => [each.id, changeLogObjectName(clusterId, each.id)]),
    );
    await checkSmallObjects(check, magic, objectNamesById, checkSegmentsOfObject, SEGMENT_BYTES.most);
  }
  await checkHeaderIndexes(check, headerIndexObjects, expectedEntryDigestByObject);
  if (cluster === undefined) {
    if (segmentObjects.length > 0)
      report.warnings.push(
        `only a check with a key finds missing change-log segments of cluster ${clusterId}`,
      );
    return { corruptSegmentDigests: [] };
  }
  if (revokedKeyObjectCount > 0)
    report.warnings.push(
      `${formatCountWithNoun(revokedKeyObjectCount, 'change-log object')} of cluster ${clusterId} arrived after a key rotation with the old key, so restores ignore them. ` +
        'If this store is a copy, prune its source and copy again. Otherwise give the follower a new key.',
    );
  const damagedObjects = segmentObjects.filter(
    (each) => !deletedSegments.has(each) && check.findings.has(changeLogObjectName(clusterId, each.id)),
  );
  const segmentsInDamagedObjects = await readSegmentsOfDamagedObjects(
    cluster,
    damagedObjects,
    options.signal,
  );
  const corruptSegmentDigests = segmentsInDamagedObjects
    .filter(({ isCorrupt }) => isCorrupt)
    .map(({ digest }) => digest);
  // An object that could not be decoded may hold either end of the change log.
  const isAllDecoded = segmentObjects.every(({ id }) => decodedObjectIds.has(id));
  const { losses, extents }: Partial<MeasuredChangeLog> =
    objectsToRead.length < allObjects.length
      ? { ...headers }
      : {
          losses: await reportLossesAndGaps(
            check,
            [...checkedSegments, ...segmentsInDamagedObjects],
            snapshots,
            existingObjects,
            isAllDecoded ? recordedExtents : [],
          ),
          extents: measureChangeLog(checkedSegments.filter(({ isIgnored }) => isIgnored !== true)),
        };
  for (const { after, to, isAcknowledged } of losses ?? [])
    if (isAcknowledged) report.lostRevisions.push({ cluster: clusterId, after, to });
  if (!isAllDecoded || losses === undefined) return { corruptSegmentDigests };
  return {
    corruptSegmentDigests,
    extents: losses.every(({ isAcknowledged }) => isAcknowledged) ? extents : undefined,
    lostSegmentIds: losses.map(({ next }) => next.previous ?? next.id),
  };
}

/**
 * Selects objects by the random suffix of their id, which is evenly distributed like a digest. A share leaves out the
 * originals of merged segments and the superseded indexes: no reader uses them, and only a lock keeps prune from deleting them.
 */
function selectShare(
  { shouldReadObject }: ClusterCheck,
  objects: readonly ListedSegment[],
  outlines: readonly SegmentOutline[],
): readonly ListedSegment[] {
  const share = objects.filter(({ id }) => shouldReadObject(getIdSuffix(id)));
  if (share.length === objects.length) return share;
  const currentIndexes = new Set(withoutSupersededIndexes(objects.filter(({ id }) => isIndexId(id))));
  const mergedIds = new Set(
    outlines.flatMap(({ id, chunkLocation }) => (isMergedObjectId(chunkLocation.object) ? id : [])),
  );
  return share.filter((each) => (isIndexId(each.id) ? currentIndexes.has(each) : !mergedIds.has(each.id)));
}

/**
 * A partial check reads only some objects, which cannot reveal a missing segment. It therefore looks for losses in the
 * headers of all segments.
 *
 * @returns undefined for any other check
 */
async function checkHeaders(
  { cluster, options: { reads: readScope, signal } }: ClusterCheck,
  listed: readonly ListedSegment[],
  snapshots: readonly SnapshotExtent[],
  recordedExtents: readonly ChangeLogExtent[],
): Promise<CheckedHeaders | undefined> {
  if (cluster === undefined || typeof readScope !== 'object') return undefined;
  const mirror = new ListingMirror(cluster.store.storage);
  mirror.addListing(
    changeLogPrefix(cluster.id),
    listed.map(({ id, size, modified }) => ({ name: changeLogObjectName(cluster.id, id), size, modified })),
  );
  const listedCluster = { ...cluster, store: { ...cluster.store, storage: mirror.storage } };
  const outlines = await ignoreObjectError(readSegmentOutlines(listedCluster, new Date(1), signal), signal);
  if (outlines === undefined) return { suspectsLoss: true };
  const losses = await findChangeLogLosses(cluster, outlines, snapshots, recordedExtents);
  return {
    suspectsLoss: losses.some(({ isAcknowledged }) => !isAcknowledged),
    outlines,
    losses,
    extents: measureChangeLog(outlines),
  };
}

function toCheckedSegment(header: CheckedSegment): CheckedSegment {
  const { id, etcdCluster, timeline, after, to, previous, connectedAt, missed, lost, digest } = header;
  return { id, etcdCluster, timeline, after, to, previous, connectedAt, missed, lost, digest };
}

/**
 * Reads what remains of damaged objects. Their headers are often readable, and so are the rows of most segments in a
 * merged object.
 */
async function readSegmentsOfDamagedObjects(
  cluster: Cluster,
  objects: readonly ListedSegment[],
  signal: AbortSignal | undefined,
): Promise<(CheckedSegment & { readonly isCorrupt: boolean })[]> {
  const checkedSegments: (CheckedSegment & { readonly isCorrupt: boolean })[] = [];
  for (const object of objects) {
    const headers = (await ignoreObjectError(readHeadersOfObject(cluster, object, signal), signal)) ?? [];
    for await (const { head, chunk } of readChunksOfSegments(cluster, headers, signal))
      checkedSegments.push({ ...toCheckedSegment(head), isCorrupt: chunk === undefined });
  }
  return checkedSegments;
}

async function reportLossesAndGaps(
  check: ClusterCheck,
  segments: readonly CheckedSegment[],
  snapshots: readonly SnapshotExtent[],
  listed: readonly ListedSegment[],
  recordedExtents: readonly ChangeLogExtent[],
): Promise<MeasuredChangeLog['losses']> {
  const { id: clusterId, cluster, report, options } = check;
  const losses = await findChangeLogLosses(cluster!, segments, snapshots, recordedExtents);
  const unacknowledgedHoles = losses.filter(({ isAcknowledged }) => !isAcknowledged);
  // List the objects again before reporting a hole, because a prune may have deleted or merged some while they were read.
  const currentObjects =
    unacknowledgedHoles.length === 0 ? listed : await listAllChangeLogObjects(cluster!, options.signal);
  const existingSegmentIds = new Set(currentObjects.map((each) => getSegmentId(each.id)));
  const allListedStillExist = listed.every((each) => existingSegmentIds.has(getSegmentId(each.id)));
  for (const hole of allListedStillExist ? unacknowledgedHoles : []) {
    const { id: nextId, previous: previousSegmentId } = hole.next;
    // If the preceding segment's object exists, it has already been reported as corrupt.
    if (previousSegmentId !== undefined && existingSegmentIds.has(previousSegmentId)) continue;
    const objectName = changeLogObjectName(clusterId, previousSegmentId ?? nextId);
    const cause =
      hole.next.isLost === true
        ? `the segment ${nextId} is missing, which was the newest at an earlier check`
        : `the segment before ${nextId} is missing`;
    const message = `The change log has lost ${formatRevisionSpan(hole)}: ${cause}.`;
    addFinding(check, objectName, { problem: 'missing', message });
  }
  for (const { missed: retractedRange, isIgnored: hasRevokedKey } of segments)
    if (retractedRange !== undefined && hasRevokedKey !== true)
      report.gaps.push({ cluster: clusterId, after: retractedRange[0], to: retractedRange[1] - 1 });
  for (const gap of findGaps(
    segments.filter((each) => recordsEtcdHistory(each) && each.isIgnored !== true),
    snapshots,
  ))
    if (!unacknowledgedHoles.some(({ after }) => after === gap.after))
      report.gaps.push({ cluster: clusterId, ...gap });
  return allListedStillExist ? losses : undefined;
}

/** @throws KlosetStoreError if the rows cannot be decrypted or decoded */
function requireDecodableSegmentRows(
  { ring, id }: Cluster,
  { id: segmentId, chunk }: Pick<Segment, 'id' | 'chunk'>,
): void {
  const chunkContext = { store: ring.store, cluster: id };
  const openedChunk = openChunk(
    chunk,
    (epoch) => ring.dataPrivateKey(epoch),
    chunkContext,
    changeLogObjectName(id, segmentId),
  );
  decodeRowsPayload(openedChunk.decryptIndex(), openedChunk.decryptValues());
}

function findGaps(segments: readonly CheckedSegment[], snapshots: readonly SnapshotExtent[]): RevisionSpan[] {
  const gaps: RevisionSpan[] = [];
  for (const [timelineKey, timelineSegments] of Map.groupBy(segments, (each) =>
    buildClusterTimelineKey(each.etcdCluster, each.timeline),
  )) {
    const lastRevision = timelineSegments.reduce((maxRevision, { to }) => Math.max(maxRevision, to), 0);
    let reachedRevision = timelineSegments.reduce(
      (minRevision, { after }) => Math.min(minRevision, after),
      Infinity,
    );
    const snapshotSpans = snapshots
      .filter(({ etcd }) => buildClusterTimelineKey(etcd.clusterId, etcd.timeline) === timelineKey)
      .map(({ encoding, compactRevision, revision: to }) => ({
        after: encoding === 'rows' ? compactRevision : to,
        to,
      }));
    for (const { after, to } of [...timelineSegments, ...snapshotSpans].sort((a, b) => a.after - b.after)) {
      if (reachedRevision >= lastRevision) break;
      if (after > reachedRevision) gaps.push({ after: reachedRevision, to: Math.min(after, lastRevision) });
      reachedRevision = Math.max(reachedRevision, to);
    }
  }
  return gaps;
}
