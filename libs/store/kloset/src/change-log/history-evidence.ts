/* What a snapshot or a segment proves about the history of its cluster. Writers and readers compare this evidence to find rollbacks. */
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { type Checkpoint, type Checkpoints } from './checkpoints.ts';
import { type SegmentOutline } from './segment-header-summaries.ts';

/** A snapshot of a running cluster, or a segment. */
export type HistoryPiece = SnapshotSummary | SegmentOutline;

export function isSegment(piece: HistoryPiece): piece is SegmentOutline {
  return 'after' in piece;
}

/**
 * Whether the segment records what a follower observed in etcd. Other segments only declare revisions retracted
 * (`missed`) or lost (`lost`).
 */
export function recordsEtcdHistory({
  missed: retractedRange,
  lost: lostRange,
}: Pick<SegmentOutline, 'missed' | 'lost'>): boolean {
  return retractedRange === undefined && lostRange === undefined;
}

export function getLastRevision(piece: HistoryPiece): number {
  // An etcd without any write is at revision 1.
  return isSegment(piece) ? piece.to : Math.max(1, piece.revision);
}

/**
 * The last time, by the store's clock, at which a snapshot or segment was known to match etcd's history. This time
 * orders the snapshots and segments of different histories.
 */
export function getObservationTimeMs(piece: HistoryPiece): number {
  if (!isSegment(piece)) return Date.parse(piece.time) + (piece.clockOffsetMs ?? 0);
  return piece.seenAt ?? getLastWriteTime(piece).getTime();
}

/**
 * A time by which etcd had certainly reached the last revision of a snapshot or segment. A follower that was catching
 * up saw that revision after its `seenAt`.
 */
export function getWriteTimeUpperBoundMs(piece: HistoryPiece): number {
  return isSegment(piece) && piece.upToDateAt === undefined ? piece.receivedMs : getObservationTimeMs(piece);
}

export function compareByObservationTime(a: HistoryPiece, b: HistoryPiece): number {
  return getObservationTimeMs(a) - getObservationTimeMs(b) || getLastRevision(a) - getLastRevision(b);
}

/**
 * When the last revision of a segment was written. If the follower's clock was ahead, the segment's time of arrival in
 * the store is used instead.
 */
export function getLastWriteTime({
  receivedMs,
  arrived,
}: Pick<SegmentOutline, 'receivedMs' | 'arrived'>): Date {
  // Allow one second of tolerance, because some stores report arrival times in whole seconds.
  return new Date(receivedMs > arrived.getTime() + 1000 ? arrived : receivedMs);
}

/** Returns the checkpoint of the revision that a segment continues. */
export function findStartCheckpoint({
  before: startFirstRowCrc,
  beforeLaterRows: startLaterRowsCrc,
}: SegmentOutline): Checkpoint | undefined {
  return startFirstRowCrc === undefined
    ? undefined
    : { firstRow: startFirstRowCrc, laterRows: startLaterRowsCrc };
}

/** Returns the checkpoint of the last revision. */
export function findEndCheckpoint(piece: HistoryPiece): Checkpoint | undefined {
  if (!isSegment(piece)) {
    const { lastRowCrc, laterRowsCrc } = piece;
    return lastRowCrc === undefined ? undefined : { firstRow: lastRowCrc, laterRows: laterRowsCrc };
  }
  if (piece.after === piece.to) return findStartCheckpoint(piece);
  const { lastCrc, to } = piece;
  return lastCrc === undefined
    ? undefined
    : { firstRow: lastCrc, laterRows: piece.laterRowCrcs?.get(to) ?? 0 };
}

export function listCheckpoints(piece: HistoryPiece): Checkpoints {
  const checkpoints = new Map<number, Checkpoint>();
  const [startCheckpoint, endCheckpoint] = [
    isSegment(piece) ? findStartCheckpoint(piece) : undefined,
    findEndCheckpoint(piece),
  ];
  if (isSegment(piece)) {
    if (startCheckpoint !== undefined) checkpoints.set(piece.after, startCheckpoint);
    const packedFirstRowCrcs = Buffer.from(piece.rowCrcs ?? '', 'base64');
    for (let index = 0; index < packedFirstRowCrcs.length >> 2; index++) {
      const revision = piece.after + 1 + index;
      checkpoints.set(revision, {
        firstRow: packedFirstRowCrcs.readUInt32LE(4 * index),
        laterRows: piece.laterRowCrcs?.get(revision) ?? 0,
      });
    }
  }
  if (endCheckpoint !== undefined) checkpoints.set(getLastRevision(piece), endCheckpoint);
  return checkpoints;
}
