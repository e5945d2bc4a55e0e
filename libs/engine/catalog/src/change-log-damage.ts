import {
  findHoles,
  formatRevisionSpan,
  getIdHourPrefix,
  isExpiryRecord,
  isMergedObjectId,
  recordsEtcdHistory,
  getObservationTimeMs,
  type SkippedObject,
  getSnapshotRevisionSpan,
  type StoredHistory,
  type Timeline,
  parseIdTime,
} from '@etcd-kloset/kloset';
import { findNewestSnapshotOrSegment, getHighestRevision } from './current-timeline.ts';
import { listIntactRanges } from './restore-ranges.ts';

/** Stored changes that cannot be restored any more. A range of restorable revisions ends where the damage begins. */
export interface ChangeLogDamage {
  readonly kind: 'missing' | 'corrupt' | 'revoked-key';
  /** The revisions greater than `after` and up to `to` are affected. `to` is unknown if the damage is at the end of the change log. */
  readonly after: number;
  readonly to: number | undefined;
  readonly message: string;
}

const VERDICTS = {
  missing: 'is missing',
  corrupt: 'is corrupt',
  'revoked-key': 'was written with a revoked key, and is ignored without --allow-retired-keys',
} as const;

/**
 * Lists the damage in the change log of a timeline, oldest first.
 *
 * @param corruptSegmentIds ids of the segments whose rows are known to be corrupt
 */
export function listChangeLogDamage(
  { skipped: skippedChangeLogObjects }: StoredHistory,
  timeline: Timeline,
  isCurrentTimeline: boolean,
  corruptSegmentIds: ReadonlySet<string>,
): ChangeLogDamage[] {
  const { segments, snapshots } = timeline;
  const damagedRanges = findHoles(segments, snapshots.map(getSnapshotRevisionSpan), isCurrentTimeline).map(
    ({ after: revisionBeforeHole, to: holeEndRevision, next: segmentAfterHole }) => {
      const mayContainPreviousSegment = ({ id }: SkippedObject): boolean =>
        id === segmentAfterHole.previous ||
        ((isMergedObjectId(id) || segmentAfterHole.previous === undefined) &&
          getIdHourPrefix(id) === getIdHourPrefix(segmentAfterHole.previous ?? segmentAfterHole.id));
      return buildChangeLogDamage(
        skippedChangeLogObjects.find(mayContainPreviousSegment)?.reason ?? 'missing',
        revisionBeforeHole,
        holeEndRevision,
      );
    },
  );
  const corruptSegments = segments.filter(
    (each) => corruptSegmentIds.has(each.id) && recordsEtcdHistory(each),
  );
  const intactRanges =
    corruptSegments.length === 0
      ? []
      : listIntactRanges(timeline, new Set(corruptSegments.map(({ id }) => id)));
  for (const { to: lastIntactRevision } of intactRanges) {
    const corruptSegmentAtRangeEnd = corruptSegments.find(
      (each) => each.after <= lastIntactRevision && lastIntactRevision < each.to,
    );
    if (corruptSegmentAtRangeEnd !== undefined)
      damagedRanges.push(buildChangeLogDamage('corrupt', lastIntactRevision, corruptSegmentAtRangeEnd.to));
  }
  // A loss at the end leaves no hole, so only the record of a repair shows it.
  const highestRevision = getHighestRevision(timeline);
  for (const each of segments)
    if (each.lost !== undefined && !isExpiryRecord(each) && each.lost[1] > highestRevision)
      damagedRanges.push(buildChangeLogDamage('missing', highestRevision, each.lost[1]));
  const lastObservedAtMs = getObservationTimeMs(findNewestSnapshotOrSegment(timeline));
  const lastSkippedObject = skippedChangeLogObjects.findLast(
    ({ id, modified }) => Math.min(+parseIdTime(id), +modified) > lastObservedAtMs,
  );
  if (isCurrentTimeline && lastSkippedObject !== undefined)
    damagedRanges.push(buildChangeLogDamage(lastSkippedObject.reason, highestRevision, undefined));
  return damagedRanges.sort((a, b) => a.after - b.after);
}

function buildChangeLogDamage(
  kind: ChangeLogDamage['kind'],
  after: number,
  to: number | undefined,
): ChangeLogDamage {
  const revisionRangeText =
    to === undefined ? `after revision ${after}` : `with ${formatRevisionSpan({ after, to })}`;
  return { kind, after, to, message: `the part of the change log ${revisionRangeText} ${VERDICTS[kind]}` };
}
