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

/**
 * @param segments of one timeline
 * @param snapshots the revision range that each snapshot of that timeline contains
 * @param isNewestTimeline whether the timeline has the cluster's latest snapshot. Retention deletes the start of the
 *   change log, but never the part after that snapshot.
 */
export function findHoles<Segment extends LinkedSegment>(
  segments: readonly Segment[],
  snapshots: readonly RevisionSpan[],
  isNewestTimeline: boolean,
): ChangeLogHole<Segment>[] {
  const historySegments = segments.filter(recordsEtcdHistory).sort((a, b) => a.after - b.after);
  const latestRevision = snapshots.reduce((highest, { to }) => Math.max(highest, to), 0);
  const spans = [...historySegments, ...snapshots].sort((a, b) => a.after - b.after);
  const holes: ChangeLogHole<Segment>[] = [];
  let reachedRevision: number | undefined;
  let nextIndex = 0;
  for (const { after: spanStart, to: spanEnd } of spans) {
    const afterRevision = reachedRevision ?? spanStart;
    reachedRevision = Math.max(afterRevision, spanEnd);
    if (spanStart <= afterRevision) continue;
    while ((historySegments[nextIndex]?.after ?? Infinity) < spanStart) nextIndex++;
    const nextSegment = historySegments[nextIndex];
    const mayHaveExpired = nextIndex === 0 && !(isNewestTimeline && afterRevision >= latestRevision);
    const hasBaseSnapshot = snapshots.some((snapshot) => snapshot.to <= afterRevision);
    if (
      nextSegment === undefined ||
      !hasBaseSnapshot ||
      mayHaveExpired ||
      !continuesLostSegment(nextSegment, spanStart, snapshots)
    )
      continue;
    const isAcknowledged = segments.some(
      ({ lost }) => lost !== undefined && lost[0] <= afterRevision && spanStart <= lost[1],
    );
    if (
      !segments.some(
        ({ missed }) => missed !== undefined && missed[0] <= afterRevision && afterRevision < missed[1],
      )
    )
      holes.push({ after: afterRevision, to: spanStart, next: nextSegment, isAcknowledged });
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
  return [...segmentsByTimeline].flatMap(([key, timelineSegments]) => {
    const timelineSnapshots = snapshotsWithClusterId.filter((each) => getTimelineKey(each) === key);
    return findHoles(
      timelineSegments,
      timelineSnapshots.map(getSnapshotRevisionSpan),
      timelineSnapshots.at(-1) === snapshotsWithClusterId.at(-1),
    );
  });
}

function continuesLostSegment(
  { after, previous, connectedAt }: LinkedSegment,
  holeEnd: number,
  snapshots: readonly RevisionSpan[],
): boolean {
  const containsSegmentStart = (span: RevisionSpan): boolean => span.after < after && after <= span.to;
  // Segments of version 0.2 and earlier do not name their predecessor.
  if (connectedAt === undefined) return after === holeEnd && !snapshots.some(containsSegmentStart);
  return (
    previous !== undefined &&
    (after === holeEnd || snapshots.some((span) => span.after === holeEnd && containsSegmentStart(span)))
  );
}

export function formatRevisionSpan({ after, to }: RevisionSpan): string {
  return after + 1 === to ? `revision ${to}` : `revisions ${after + 1} to ${to}`;
}
