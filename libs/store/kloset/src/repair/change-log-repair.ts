/* Repairs the holes of a change log from another store, and records those that no store can fill. */
import { type RevisionSpan } from '../change-log/change-log-holes.ts';
import { buildMergedObject } from '../change-log/joined-segments.ts';
import { type LossAnchor } from '../change-log/lost-ends.ts';
import { readChangeLogLosses } from '../check/read-change-log-losses.ts';
import { NO_ROWS, putSegment, SEGMENT_BYTES, splitSegmentObject } from '../change-log/segment.ts';
import { readSegmentOutlines } from '../change-log/segment-header-summaries.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { TRAILER_BYTES } from '../crypto/digests.ts';
import {
  changeLogObjectName,
  isMergedObjectId,
  parseObjectName,
  getSegmentId,
  parseIdTime,
} from '../format/object-names.ts';
import { isChangeLogObjectRevoked } from '../keys/late-writes-with-retired-keys.ts';
import { decodeHeader } from '../objects/header.ts';
import { putObject } from '../store/read-object.ts';
import { type Store } from '../store/store.ts';
import { findIntactCopy } from './intact-copy.ts';
import { rejoinIntactSegmentsFromBytes } from './rejoin-segments.ts';
import { type RecordedLoss, type RepairOptions, type RepairStep } from './repair-types.ts';
import { getObjectMagic } from '../change-log/segment-objects.ts';
import { isIndexId } from '../format/change-log-names.ts';

/**
 * Plans one step for each object of the other store that fills a hole. A hole that none of them touches is recorded as lost.
 *
 * @param hasOtherSteps whether damaged objects are restored or deleted first. The next round then finds the holes that remain.
 */
export async function planHoleRepairs(
  cluster: Cluster,
  { from: otherStore, signal }: RepairOptions,
  hasOtherSteps: boolean,
): Promise<{ steps: RepairStep[]; losses: RecordedLoss[] }> {
  if (hasOtherSteps) return { steps: [], losses: [] };
  const holes = await readChangeLogLosses(cluster, signal);
  const otherStoreCluster = otherStore && { ...cluster, store: { ...otherStore, cache: undefined } };
  const otherStoreSegments =
    otherStoreCluster && holes.length > 0
      ? await readSegmentOutlines(otherStoreCluster, new Date(0), signal)
      : [];
  const stepsByObjectName = new Map<string, RepairStep>();
  for (const { after, to, next: segmentAfterHole, isAcknowledged } of holes) {
    const otherStoreSegmentsInHole = otherStoreSegments.filter(
      (each) =>
        each.etcdCluster === segmentAfterHole.etcdCluster &&
        each.timeline === segmentAfterHole.timeline &&
        each.after < to &&
        each.to > Math.max(after, each.after),
    );
    let hasCopy = false;
    for (const id of new Set(otherStoreSegmentsInHole.map(({ chunkLocation }) => chunkLocation.object))) {
      const objectName = changeLogObjectName(cluster.id, id);
      if ((await cluster.store.storage.stat(objectName, { signal })) !== undefined) continue;
      const intactCopy = await findIntactCopy(
        cluster,
        objectName,
        SEGMENT_BYTES.most,
        true,
        otherStore,
        signal,
      );
      if (typeof intactCopy !== 'object') continue;
      hasCopy = true;
      stepsByObjectName.set(objectName, {
        cluster,
        object: objectName,
        do: 'put back',
        from: intactCopy.place,
        size: SEGMENT_BYTES.most,
      });
    }
    const object = changeLogObjectName(cluster.id, segmentAfterHole.previous ?? segmentAfterHole.id);
    if (!hasCopy && !isAcknowledged)
      stepsByObjectName.set(object, {
        cluster,
        object,
        do: 'mark lost',
        revisions: { after, to },
        next: segmentAfterHole,
      });
  }
  return {
    steps: [...stepsByObjectName.values()],
    losses: holes
      .filter(({ isAcknowledged }) => isAcknowledged)
      .map(({ after, to }) => ({ cluster: cluster.id, revisions: { after, to } })),
  };
}

/** Records that revisions are lost for good, so that later checks list them as a gap. A copy that turns up later can still fill it. */
export async function recordRevisionsAsLost(
  cluster: Cluster,
  { after, to }: RevisionSpan,
  { id, etcdCluster, timeline }: LossAnchor,
): Promise<void> {
  // Give the loss record the timestamp of the segment after the gap, so that both are read together and expire together.
  await putSegment(
    cluster,
    { etcdCluster, timeline, after: to, to, times: [], lost: [after, to] },
    NO_ROWS,
    parseIdTime(id),
  );
}

/**
 * Readers ignore a change-log object that arrives after its key was rotated. This writes the segments of such a copy under
 * a new name, signed with the current maintenance key, together with the time at which the other store received them.
 *
 * @returns false if the copy needs no new signature, in which case nothing is written
 */
export async function putWithCurrentSignature(
  cluster: Cluster,
  name: string,
  bytes: Buffer,
  otherStore: Store | undefined,
): Promise<boolean> {
  const { id } = parseObjectName(name);
  const epoch = decodeHeader(getObjectMagic(id), bytes, name);
  const arrivedAt =
    epoch === cluster.ring.epoch ? undefined : (await otherStore?.storage.stat(name))?.modified;
  if (arrivedAt === undefined || isIndexId(id)) return false;
  if (isMergedObjectId(id)) {
    await rejoinIntactSegmentsFromBytes(cluster, { id, modified: arrivedAt }, bytes, undefined);
    return true;
  }
  if (isChangeLogObjectRevoked(cluster.ring, epoch, id, arrivedAt)) return true;
  const { head, chunkAt: chunkOffset } = splitSegmentObject(bytes, name);
  const joinedObject = buildMergedObject(cluster, [
    {
      id: getSegmentId(id),
      arrived: arrivedAt,
      epoch,
      head,
      chunk: bytes.subarray(chunkOffset, -TRAILER_BYTES),
    },
  ]);
  await putObject(cluster.store, changeLogObjectName(cluster.id, joinedObject.id), joinedObject.parts);
  return true;
}
