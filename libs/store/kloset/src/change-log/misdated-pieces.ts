/*
 * A folder store has the clock of its host, so nothing rejects an object that was written while that clock was ahead. Such an
 * object would look like a rollback. Links outrank clocks: no piece of a history is later than one that continues it.
 */
import { CLOCK_MARGIN_MS, type SnapshotSummary } from '../format/snapshot-summary.ts';
import { checkpointsDiffer, checkpointsMatch } from './checkpoints.ts';
import {
  compareByObservationTime,
  findEndCheckpoint,
  getLastRevision,
  getObservationTimeMs,
  type HistoryPiece,
  isSegment,
  listCheckpoints,
  recordsEtcdHistory,
} from './history-evidence.ts';
import { type SegmentOutline } from './segment-header-summaries.ts';

/** A smaller contradiction may be the skew between two hosts. */
const TOLERANCE_MS = 5 * 60_000;
/** Along a chain of segments or of snapshots, only the imprecision of both times is tolerated. More would look like a rollback. */
const CHAIN_TOLERANCE_MS = 2 * CLOCK_MARGIN_MS;

/**
 * Dates each segment that is later than its successor like one that was received late, just before that successor.
 *
 * @param segments in the order of their ids
 * @param snapshots a snapshot continues the segments up to the revision that its backup has compared
 */
export function correctMisdatedSegments(
  segments: readonly SegmentOutline[],
  snapshots: readonly SnapshotSummary[] = [],
): readonly SegmentOutline[] {
  const byId = new Map(segments.map((each) => [each.id, each]));
  const latestMsById = new Map<string, number>();
  const limit = (first: SegmentOutline | undefined, latestMs: number, toleranceMs: number): void => {
    for (let each = first; each !== undefined; each = byId.get(each.previous ?? '')) {
      if (
        Math.min(getObservationTimeMs(each), latestMsById.get(each.id) ?? Infinity) <=
        latestMs + toleranceMs
      )
        return;
      latestMsById.set(each.id, latestMs);
    }
  };
  for (const segment of segments) {
    if (segment.previous !== undefined)
      limit(byId.get(segment.previous), +segment.arrived, CHAIN_TOLERANCE_MS);
  }
  const lastMs = segments.reduce((latest, each) => Math.max(latest, getObservationTimeMs(each)), 0);
  const byLastRevision = Map.groupBy(
    segments.filter(({ after, to }) => after < to),
    ({ to }) => to,
  );
  for (const snapshot of snapshots.filter((each) => getObservationTimeMs(each) + TOLERANCE_MS < lastMs)) {
    const { clusterId, timeline, linkedRevision = 0 } = snapshot.etcd;
    const linked = byLastRevision
      .get(linkedRevision)
      ?.filter(
        (each) => each.etcdCluster === clusterId && each.timeline === timeline && recordsEtcdHistory(each),
      );
    const isOnlyLink =
      linked?.length === 1 &&
      !snapshots.some((each) => each !== snapshot && each.revision === linkedRevision);
    if (isOnlyLink && snapshot.parent !== undefined)
      limit(linked[0], getObservationTimeMs(snapshot), TOLERANCE_MS);
  }
  if (latestMsById.size === 0) return segments;
  // The heartbeats that follow a misdated segment are as wrong, although nothing continues them.
  for (const { id, previous = '', after, to } of segments)
    if (
      after === to &&
      latestMsById.has(previous) &&
      getObservationTimeMs(byId.get(id)!) >= getObservationTimeMs(byId.get(previous)!)
    )
      latestMsById.set(id, latestMsById.get(previous)!);
  return segments.map((segment) => {
    const latestMs = latestMsById.get(segment.id);
    if (latestMs === undefined) return segment;
    const seenAt = latestMs - TOLERANCE_MS;
    const times = { writeTimes: '', notBefore: undefined, upToDateAt: undefined, nextRecordBy: undefined };
    return {
      ...segment,
      ...times,
      activity: segment.activity,
      receivedMs: latestMs,
      arrived: new Date(latestMs),
      seenAt,
      connectedAt: Math.min(segment.connectedAt ?? seenAt, seenAt),
    };
  });
}

/** Returns the observation time of a snapshot or segment, or the time at which its follower connected if that is later. */
export function getLatestStatedTimeMs(piece: HistoryPiece): number {
  return Math.max(getObservationTimeMs(piece), isSegment(piece) ? (piece.connectedAt ?? 0) : 0);
}

export function isDatedInFuture(piece: HistoryPiece): boolean {
  return getLatestStatedTimeMs(piece) > Date.now() + TOLERANCE_MS;
}

/** Whether a piece of an earlier timeline is dated after a snapshot, although the store already held it when that snapshot was taken. */
export function isSupersededBy(piece: HistoryPiece, snapshot: SnapshotSummary): boolean {
  const { timeline = 0, supersedesUntilMs = 0 } = snapshot.etcd;
  return (
    ((isSegment(piece) ? piece.timeline : piece.etcd.timeline) ?? Infinity) < timeline &&
    getObservationTimeMs(snapshot) < getLatestStatedTimeMs(piece) &&
    getLatestStatedTimeMs(piece) <= supersedesUntilMs
  );
}

/**
 * Returns the snapshots that are dated in the future, or later than a snapshot or segment that continues them.
 *
 * @param segments of the same timeline
 */
export function findMisdatedSnapshots(
  snapshots: readonly SnapshotSummary[],
  segments: readonly SegmentOutline[] = [],
): Set<SnapshotSummary> {
  const byId = new Map(snapshots.map((each) => [each.id, each]));
  const misdated = new Set(snapshots.filter(isDatedInFuture));
  for (const child of snapshots.filter(
    ({ source, copiedFrom }) => source === 'cluster' && copiedFrom === undefined,
  )) {
    const latestMs = getObservationTimeMs(child) + child.durationMs + CHAIN_TOLERANCE_MS;
    for (
      let each = byId.get(child.parent ?? '');
      each !== undefined && getObservationTimeMs(each) > latestMs && each.revision <= child.revision;
      each = byId.get(each.parent ?? '')
    ) {
      if (misdated.has(each)) break;
      misdated.add(each);
    }
  }
  return new Set([
    ...misdated,
    ...findSnapshotsAfterTheirSuccessors(snapshots, segments),
    ...findPiecesOfWrongPeriod(snapshots, snapshots),
  ]);
}

/**
 * If a snapshot's parent has a later time than the snapshot itself, the clock was ahead when the parent was taken. Returns the snapshots
 * or segments that are dated between the two but have a lower revision than the child, because that clock dated them too.
 */
export function findPiecesOfWrongPeriod<Piece extends HistoryPiece>(
  snapshots: readonly SnapshotSummary[],
  pieces: readonly Piece[],
): Piece[] {
  const byId = new Map(snapshots.map((each) => [each.id, each]));
  return snapshots.flatMap((child) => {
    const parent = byId.get(child.parent ?? '');
    const { timeline, linkedRevision = 0 } = child.etcd;
    if (parent === undefined || linkedRevision === 0 || child.copiedFrom !== undefined) return [];
    const fromMs = getObservationTimeMs(child) + child.durationMs + CHAIN_TOLERANCE_MS;
    const untilMs = getObservationTimeMs(parent);
    if (untilMs <= fromMs) return [];
    return pieces.filter(
      (each) =>
        (isSegment(each) ? each.timeline : each.etcd.timeline) === timeline &&
        getLastRevision(each) < child.revision &&
        fromMs < getObservationTimeMs(each) &&
        getObservationTimeMs(each) < untilMs,
    );
  });
}

/**
 * Returns the snapshots that are dated later than the arrival of a segment that continues them. Had the segment really been in the
 * store first, the backup would have seen a rollback and begun a new timeline.
 */
function findSnapshotsAfterTheirSuccessors(
  snapshots: readonly SnapshotSummary[],
  segments: readonly SegmentOutline[],
): SnapshotSummary[] {
  const laterSegments = segments.filter(recordsEtcdHistory).sort((a, b) => +b.arrived - +a.arrived);
  const earlierSegments: SegmentOutline[] = [];
  let storedRevision = 0;
  return snapshots.toSorted(compareByObservationTime).filter((snapshot) => {
    const beforeMs = getObservationTimeMs(snapshot) - CLOCK_MARGIN_MS;
    while (+(laterSegments.at(-1)?.arrived ?? Infinity) < beforeMs) {
      earlierSegments.push(laterSegments.pop()!);
      storedRevision = Math.max(storedRevision, earlierSegments.at(-1)!.to);
    }
    return (
      storedRevision > getLastRevision(snapshot) &&
      // An unverified snapshot may be from a member that was behind.
      snapshot.proof === 'proven' &&
      snapshot.etcd.linkedRevision !== undefined &&
      earlierSegments.some((each) => continuesSnapshot(each, snapshot))
    );
  });
}

function continuesSnapshot(segment: SegmentOutline, snapshot: SnapshotSummary): boolean {
  const revision = getLastRevision(snapshot);
  if (revision < segment.after || segment.to <= revision) return false;
  const checkpoints = [listCheckpoints(segment).get(revision), findEndCheckpoint(snapshot)] as const;
  // An empty or compacted etcd has no row to compare, and only the first snapshot of a timeline is certain to precede its segments.
  return snapshot.etcd.linkedRevision === 0
    ? !checkpointsDiffer(...checkpoints)
    : checkpointsMatch(...checkpoints);
}
