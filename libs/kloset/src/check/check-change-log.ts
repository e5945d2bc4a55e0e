import { formatCountWithNoun } from '@etcd-kloset/errors';
import { ignoreObjectError } from '../errors.ts';
import { getIdSuffix, changeLogObjectName, getSegmentId } from '../format/object-names.ts';
import { decodeRowsPayload } from '../format/rows-payload-reader.ts';
import { openChunk } from '../objects/chunk-object.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { type Segment, SEGMENT_BYTES } from '../change-log/segment.ts';
import {
  buildClusterTimelineKey,
  findClusterHoles,
  formatRevisionSpan,
  type LinkedSegment,
  type RevisionSpan,
  type SnapshotExtent,
} from '../change-log/change-log-holes.ts';
import { recordsEtcdHistory } from '../change-log/history-evidence.ts';
import { decodeUnrevokedHeaders, readHeadersOfObject } from '../change-log/object-headers.ts';
import { digestIndexEntry, toIndexEntry } from '../change-log/header-index.ts';
import { listAllChangeLogObjects, type ListedSegment } from '../change-log/list-change-log.ts';
import { readSegmentOutlines } from '../change-log/segment-header-summaries.ts';
import { getObjectMagic, sortUniqueById } from '../change-log/segment-objects.ts';
import { decodeAndVerifySegments, readChunksOfSegments } from '../change-log/segment-rows.ts';
import { checkSmallObjects } from './check-objects.ts';
import { addFinding, type ClusterCheck, decryptUnlessKeyTooOld } from './cluster-check-state.ts';
import { catchErrorAsFinding, isFinding } from './findings.ts';
import { listDeletedSegments } from './list-store-contents.ts';
import { checkHeaderIndexes } from './check-header-indexes.ts';
import { isIndexId } from '../format/change-log-names.ts';
import { decodeHeader } from '../objects/header.ts';

/** The fields of a header that show how segments follow each other. */
type CheckedSegment = LinkedSegment &
  Pick<Segment, 'etcdCluster' | 'timeline' | 'digest'> & { readonly isIgnored?: boolean };

/**
 * Checks the objects of a cluster's change log, and reports its holes and gaps.
 *
 * @param listed all of its objects; undefined if they are still to be listed
 * @returns the chunk digests of the segments whose rows are corrupt
 */
export async function checkChangeLog(
  check: ClusterCheck,
  listed: readonly ListedSegment[] | undefined,
  snapshots: readonly SnapshotExtent[],
): Promise<readonly string[]> {
  const { id, cluster, storage, options, report } = check;
  const clusterLocation = { store: { storage, id: '', created: '' }, id };
  const existingObjects =
    listed ?? (await catchErrorAsFinding(() => listAllChangeLogObjects(clusterLocation, options.signal)));
  if (isFinding(existingObjects)) {
    report.warnings.push(`the change log could not be listed: ${existingObjects.found.message}`);
    return [];
  }
  const deletedSegments = new Set(listDeletedSegments(id, check.removed));
  const allObjects = sortUniqueById([...existingObjects, ...deletedSegments]);
  // Damage notes do not name change-log objects, so a repair reads every change-log object.
  const readsAll =
    options.reads === 'noted' ||
    (allObjects.length > 0 && (await partialCheckSuspectsHole(check, snapshots)));
  // A partial check selects segments by the random suffix of their id, which is evenly distributed like a digest.
  const objectsToRead = allObjects.filter(
    (each) => readsAll || deletedSegments.has(each) || check.shouldReadObject(getIdSuffix(each.id)),
  );
  const objectsToReadSet = new Set(objectsToRead);
  for (const listedObject of allObjects)
    if (!objectsToReadSet.has(listedObject)) report.countSkippedObject(listedObject.size);
  const segments: CheckedSegment[] = [];
  const listedObjectsById = new Map(objectsToRead.map((each) => [each.id, each]));
  let revokedKeyObjectCount = 0;
  const indexes = objectsToRead.filter((each) => isIndexId(each.id));
  const segmentObjects = objectsToRead.filter((each) => !isIndexId(each.id));
  const indexEntryDigests = new Map<string, string>();
  const checkSegmentsOfObject = (objectId: string, bytes: Buffer): void => {
    if (cluster === undefined) return;
    decryptUnlessKeyTooOld(check, () => {
      const openedSegments = decodeAndVerifySegments(cluster, objectId, bytes);
      if (options.readData === true)
        for (const openedSegment of openedSegments) requireDecodableSegmentRows(cluster, openedSegment);
      const validHeaders = decodeUnrevokedHeaders(cluster, listedObjectsById.get(objectId)!, bytes);
      if (indexes.length > 0 && validHeaders.length === openedSegments.length) {
        const entry = toIndexEntry(
          listedObjectsById.get(objectId)!,
          decodeHeader(getObjectMagic(objectId), bytes, objectId),
          validHeaders,
        );
        indexEntryDigests.set(`${entry.id} ${entry.size}`, digestIndexEntry(entry));
      }
      if (validHeaders.length < openedSegments.length) revokedKeyObjectCount++;
      const validIds = new Set(validHeaders.map((header) => header.id));
      for (const header of openedSegments)
        segments.push({ ...toCheckedSegment(header), isIgnored: !validIds.has(header.id) });
    });
  };
  for (const [magic, objects] of Map.groupBy(segmentObjects, (each) => getObjectMagic(each.id))) {
    const names = new Map(objects.map((each) => [each.id, changeLogObjectName(id, each.id)]));
    await checkSmallObjects(check, magic, names, checkSegmentsOfObject, SEGMENT_BYTES.most);
  }
  await checkHeaderIndexes(check, indexes, indexEntryDigests);
  if (cluster === undefined) {
    if (segmentObjects.length > 0)
      report.warnings.push(`only a check with a key finds missing change-log segments of cluster ${id}`);
    return [];
  }
  if (revokedKeyObjectCount > 0)
    report.warnings.push(
      `${formatCountWithNoun(revokedKeyObjectCount, 'change-log object')} of cluster ${id} arrived after a key rotation with the old key, so restores ignore them. ` +
        'If this store is a copy, prune its source and copy again. Otherwise give the follower a new key.',
    );
  const damagedObjects = segmentObjects.filter(
    (each) => !deletedSegments.has(each) && check.findings.has(changeLogObjectName(id, each.id)),
  );
  const segmentsInDamagedObjects = await readSegmentsOfDamagedObjects(
    cluster,
    damagedObjects,
    options.signal,
  );
  if (objectsToRead.length === allObjects.length)
    await reportHolesAndGaps(check, [...segments, ...segmentsInDamagedObjects], snapshots, existingObjects);
  return segmentsInDamagedObjects.filter(({ isCorrupt }) => isCorrupt).map(({ digest }) => digest);
}

/**
 * A partial check reads only some objects, which cannot reveal a missing segment. It therefore looks for holes in the
 * indexed headers.
 */
async function partialCheckSuspectsHole(
  { cluster, options: { reads, signal } }: ClusterCheck,
  snapshots: readonly SnapshotExtent[],
): Promise<boolean> {
  if (cluster === undefined || typeof reads !== 'object') return false;
  const outlines = await ignoreObjectError(readSegmentOutlines(cluster, new Date(1), signal), signal);
  return (
    outlines === undefined ||
    findClusterHoles(outlines, snapshots).some(({ isAcknowledged }) => !isAcknowledged)
  );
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

async function reportHolesAndGaps(
  check: ClusterCheck,
  segments: readonly CheckedSegment[],
  snapshots: readonly SnapshotExtent[],
  listed: readonly ListedSegment[],
): Promise<void> {
  const { id, cluster, report, options } = check;
  const holes = findClusterHoles(segments, snapshots).filter(({ isAcknowledged }) => !isAcknowledged);
  // List the objects again before reporting a hole, because a prune may have deleted or merged some while they were read.
  const currentObjects =
    holes.length === 0 ? listed : await listAllChangeLogObjects(cluster!, options.signal);
  const existingSegmentIds = new Set(currentObjects.map((each) => getSegmentId(each.id)));
  const allListedStillExist = listed.every((each) => existingSegmentIds.has(getSegmentId(each.id)));
  for (const hole of allListedStillExist ? holes : []) {
    const { id: nextId, previous } = hole.next;
    // If the preceding segment's object exists, it has already been reported as corrupt.
    if (previous !== undefined && existingSegmentIds.has(previous)) continue;
    const objectName = changeLogObjectName(id, previous ?? nextId);
    const message = `The change log has lost ${formatRevisionSpan(hole)}: the segment before ${nextId} is missing.`;
    addFinding(check, objectName, { problem: 'missing', message });
  }
  for (const { missed: retraction, isIgnored } of segments)
    if (retraction !== undefined && isIgnored !== true)
      report.gaps.push({ cluster: id, after: retraction[0], to: retraction[1] - 1 });
  for (const gap of findGaps(
    segments.filter((each) => recordsEtcdHistory(each) && each.isIgnored !== true),
    snapshots,
  ))
    if (!holes.some(({ after }) => after === gap.after)) report.gaps.push({ cluster: id, ...gap });
}

/** @throws KlosetStoreError if the rows cannot be decrypted or decoded */
function requireDecodableSegmentRows(
  { ring, id }: Cluster,
  { id: segment, chunk }: Pick<Segment, 'id' | 'chunk'>,
): void {
  const chunkContext = { store: ring.store, cluster: id };
  const rows = openChunk(
    chunk,
    (epoch) => ring.dataPrivateKey(epoch),
    chunkContext,
    changeLogObjectName(id, segment),
  );
  decodeRowsPayload(rows.decryptIndex(), rows.decryptValues());
}

function findGaps(segments: readonly CheckedSegment[], snapshots: readonly SnapshotExtent[]): RevisionSpan[] {
  const gaps: RevisionSpan[] = [];
  for (const [key, timelineSegments] of Map.groupBy(segments, (each) =>
    buildClusterTimelineKey(each.etcdCluster, each.timeline),
  )) {
    const lastRevision = timelineSegments.reduce((maxRevision, { to }) => Math.max(maxRevision, to), 0);
    let reachedRevision = timelineSegments.reduce(
      (minRevision, { after }) => Math.min(minRevision, after),
      Infinity,
    );
    const snapshotSpans = snapshots
      .filter(({ etcd }) => buildClusterTimelineKey(etcd.clusterId, etcd.timeline) === key)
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
