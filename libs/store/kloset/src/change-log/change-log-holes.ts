/*
 * Finds the revisions that a change log once held and has lost.
 *
 * A follower that cannot continue leaves a gap, and starts again from a new snapshot. That is not damage. A hole is
 * damage: the predecessor of a segment is missing, and no other segment or snapshot holds the missing revisions.
 */
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { recordsEtcdHistory } from './history-evidence.ts';
import { type SegmentHeader } from './segment.ts';

/** The revisions greater than `after` and up to `to`. */
export interface RevisionSpan {
  readonly after: number;
  readonly to: number;
}

export interface ChangeLogHole<Segment> extends RevisionSpan {
  /** The first segment after the hole. */
  readonly next: Segment;
  /** Whether a repair has recorded that no copy of the revisions exists. */
  readonly isAcknowledged: boolean;
}

export type LinkedSegment = Pick<
  SegmentHeader,
  'id' | 'after' | 'to' | 'previous' | 'connectedAt' | 'missed' | 'lost'
>;

export type SnapshotExtent = Pick<SnapshotSummary, 'id' | 'revision' | 'compactRevision' | 'encoding'> & {
  readonly etcd: Pick<SnapshotSummary['etcd'], 'clusterId' | 'timeline'>;
};

export function getSnapshotRevisionSpan({
  revision,
  compactRevision,
  encoding,
}: SnapshotExtent): RevisionSpan {
  const endRevision = Math.max(1, revision);
  return { after: (encoding === 'rows' ? Math.max(1, compactRevision) : endRevision) - 1, to: endRevision };
}

/** Prune and `repair` both account for missing revisions with `lost`. Prune's segment is at their start, and the other at their end. */
export function isExpiryRecord({ to, lost }: Pick<SegmentHeader, 'to' | 'lost'>): boolean {
  return lost?.[0] === to;
}

/**
 * @param segments of one timeline
 * @param snapshotSpans the revision range that each snapshot of that timeline contains
 * @param isNewestTimeline whether the timeline has the cluster's latest snapshot. Retention deletes the start of the
 *   change log, but never the part after that snapshot.
 */
export function findHoles<Segment extends LinkedSegment>(
  segments: readonly Segment[],
  snapshotSpans: readonly RevisionSpan[],
  isNewestTimeline: boolean,
): ChangeLogHole<Segment>[] {
  const historySegments = segments.filter(recordsEtcdHistory).sort((a, b) => a.after - b.after);
  const highestSnapshotRevision = snapshotSpans.reduce((highest, { to }) => Math.max(highest, to), 0);
  const segmentAndSnapshotSpans = [...historySegments, ...snapshotSpans].sort((a, b) => a.after - b.after);
  const holes: ChangeLogHole<Segment>[] = [];
  let reachedRevision: number | undefined;
  let nextSegmentIndex = 0;
  for (const { after: spanStart, to: spanEnd } of segmentAndSnapshotSpans) {
    const revisionBeforeHole = reachedRevision ?? spanStart;
    reachedRevision = Math.max(revisionBeforeHole, spanEnd);
    if (spanStart <= revisionBeforeHole) continue;
    while ((historySegments[nextSegmentIndex]?.after ?? Infinity) < spanStart) nextSegmentIndex++;
    const nextSegment = historySegments[nextSegmentIndex];
    const mayHaveExpired =
      nextSegmentIndex === 0 && !(isNewestTimeline && revisionBeforeHole >= highestSnapshotRevision);
    const hasBaseSnapshot = snapshotSpans.some((snapshot) => snapshot.to <= revisionBeforeHole);
    if (
      nextSegment === undefined ||
      !hasBaseSnapshot ||
      mayHaveExpired ||
      !continuesLostSegment(nextSegment, spanStart, snapshotSpans)
    )
      continue;
    const records = segments.filter(
      ({ lost }) => lost !== undefined && lost[0] <= revisionBeforeHole && spanStart <= lost[1],
    );
    if (records.some(isExpiryRecord)) continue;
    const isAcknowledged = records.length > 0;
    if (
      !segments.some(
        ({ missed: retractedRange }) =>
          retractedRange !== undefined &&
          retractedRange[0] <= revisionBeforeHole &&
          revisionBeforeHole < retractedRange[1],
      )
    )
      holes.push({ after: revisionBeforeHole, to: spanStart, next: nextSegment, isAcknowledged });
  }
  return holes;
}

/**
 * Identifies one timeline of one etcd cluster. Revisions are comparable only if this key is the same. Objects from
 * version 0.1 count as timeline 1.
 */
export function buildClusterTimelineKey(etcdCluster: string | undefined, timeline = 1): string {
  return `${etcdCluster ?? ''} ${timeline}`;
}

/** Finds the holes in all recorded timelines of a cluster. */
export function findClusterHoles<
  Segment extends LinkedSegment & Pick<SegmentHeader, 'etcdCluster' | 'timeline'>,
>(segments: readonly Segment[], snapshots: readonly SnapshotExtent[]): ChangeLogHole<Segment>[] {
  const getTimelineKey = ({ etcd }: SnapshotExtent): string =>
    buildClusterTimelineKey(etcd.clusterId, etcd.timeline);
  const snapshotsWithClusterId = snapshots
    .filter(({ etcd }) => etcd.clusterId !== undefined)
    .sort((a, b) => (a.id < b.id ? -1 : 1));
  const segmentsByTimeline = Map.groupBy(segments, ({ etcdCluster, timeline }) =>
    buildClusterTimelineKey(etcdCluster, timeline),
  );
  return [...segmentsByTimeline].flatMap(([timelineKey, timelineSegments]) => {
    const timelineSnapshots = snapshotsWithClusterId.filter((each) => getTimelineKey(each) === timelineKey);
    return findHoles(
      timelineSegments,
      timelineSnapshots.map(getSnapshotRevisionSpan),
      timelineSnapshots.at(-1) === snapshotsWithClusterId.at(-1),
    );
  });
}

function continuesLostSegment(
  { after, previous: previousSegmentId, connectedAt }: LinkedSegment,
  holeEnd: number,
  snapshotSpans: readonly RevisionSpan[],
): boolean {
  const containsSegmentStart = (span: RevisionSpan): boolean => span.after < after && after <= span.to;
  // Segments of version 0.2 and earlier do not name their predecessor.
  if (connectedAt === undefined) return after === holeEnd && !snapshotSpans.some(containsSegmentStart);
  return (
    previousSegmentId !== undefined &&
    (after === holeEnd || snapshotSpans.some((span) => span.after === holeEnd && containsSegmentStart(span)))
  );
}

export function formatRevisionSpan({ after, to }: RevisionSpan): string {
  return after + 1 === to ? `revision ${to}` : `revisions ${after + 1} to ${to}`;
}
