/*
 * What a snapshot or a segment proves about the history of its cluster. Writers and readers compare this evidence to find rollbacks.
 *
 * A revision number alone proves nothing, because etcd reuses it after a rollback. The checksum of the revision's first row does.
 */
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { type SegmentOutline } from './segment-header-summaries.ts';

/** A snapshot of a running cluster, or a segment. */
export type HistoryPiece = SnapshotSummary | SegmentOutline;

/** The CRC-32C of the first row of some revisions, by revision. */
export type Checkpoints = ReadonlyMap<number, number>;

/** The clocks of a host and a store can differ by this much without being noticed. */
export const CLOCK_MARGIN_MS = 3000;

export function isSegment(piece: HistoryPiece): piece is SegmentOutline {
  return 'after' in piece;
}

/** Whether a follower wrote the segment about etcd's history. The other segments only comment on the change log. */
export function isObservation({ missed, lost }: Pick<SegmentOutline, 'missed' | 'lost'>): boolean {
  return missed === undefined && lost === undefined;
}

export function lastRevisionOf(piece: HistoryPiece): number {
  // An etcd without any write is at revision 1.
  return isSegment(piece) ? piece.to : Math.max(1, piece.revision);
}

/** When etcd last showed that a piece was part of its history, by the store's clock. This orders the pieces of different histories. */
export function observedAtMs(piece: HistoryPiece): number {
  if (!isSegment(piece)) return Date.parse(piece.time) + (piece.clockOffsetMs ?? 0);
  return piece.seenAt ?? lastWriteTime(piece).getTime();
}

export function compareByObservation(a: HistoryPiece, b: HistoryPiece): number {
  return observedAtMs(a) - observedAtMs(b) || lastRevisionOf(a) - lastRevisionOf(b);
}

/** When the last revision of a segment was written. The store's clock limits a follower's clock that was ahead. */
export function lastWriteTime({ receivedMs, arrived }: Pick<SegmentOutline, 'receivedMs' | 'arrived'>): Date {
  // Some stores report whole seconds.
  return new Date(receivedMs > arrived.getTime() + 1000 ? arrived : receivedMs);
}

export function listCheckpoints(piece: HistoryPiece): Checkpoints {
  const checkpoints = new Map<number, number>();
  const add = (revision: number, crc: number | undefined): void => {
    if (crc !== undefined) checkpoints.set(revision, crc);
  };
  if (!isSegment(piece)) add(piece.revision, piece.lastRowCrc);
  else {
    const crcs = Buffer.from(piece.rowCrcs ?? '', 'base64');
    add(piece.after, piece.before);
    for (let index = 0; index < crcs.length >> 2; index++)
      add(piece.after + 1 + index, crcs.readUInt32LE(4 * index));
    add(piece.to, piece.lastCrc);
  }
  return checkpoints;
}

/** How two sets of checkpoints relate. */
export interface Agreement {
  /** Whether a revision has different rows, which proves a rollback. */
  readonly hasDiverged: boolean;
  /** The highest revision that has the same row in both, or 0. */
  readonly sharedRevision: number;
}

export function compareCheckpoints(ours: Checkpoints, theirs: Checkpoints): Agreement {
  let [hasDiverged, sharedRevision] = [false, 0];
  for (const [revision, crc] of ours) {
    const other = theirs.get(revision);
    if (other === crc) sharedRevision = Math.max(sharedRevision, revision);
    else if (other !== undefined) hasDiverged = true;
  }
  return { hasDiverged, sharedRevision };
}
