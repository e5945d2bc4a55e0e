/*
 * Separates the histories within one recorded timeline.
 *
 * A writer compares etcd only with what the store holds at that moment. It cannot see the changes that another follower still has in
 * memory, or objects that are unreadable. A rollback can therefore leave two histories under one number, and readers must not trust it.
 *
 * Invariants:
 * - Pieces (snapshots and segments) that contradict each other never stay in one branch.
 * - A base snapshot and a revision identify one state. If two runs of segments continue one snapshot, the later one is kept.
 */
import { type Cluster, readSnapshot } from '../cluster/cluster-folder.ts';
import { ignoreObjectError } from '../errors.ts';
import { CLOCK_MARGIN_MS, type SnapshotSummary } from '../format/snapshot-summary.ts';
import { checkpointsDiffer, checkpointsMatch, compareCheckpoints } from './checkpoints.ts';
import {
  compareByObservationTime,
  findEndCheckpoint,
  findStartCheckpoint,
  type HistoryPiece,
  recordsEtcdHistory,
  isSegment,
  getLastRevision,
  listCheckpoints,
  getObservationTimeMs,
  getWriteTimeUpperBoundMs,
} from './history-evidence.ts';
import { readCheckpoints } from './row-checksums.ts';
import { type SegmentOutline } from './segment-header-summaries.ts';
import { decodeWriteTimes } from './write-times.ts';
import { findMisdatedSnapshots, findPiecesOfWrongPeriod } from './misdated-pieces.ts';

/** Snapshots and segments that do not contradict each other. */
export interface Branch {
  /** Oldest first. */
  readonly snapshots: readonly SnapshotSummary[];
  readonly segments: readonly SegmentOutline[];
  /** Segments that a rollback has undone, and that cannot be restored because later segments have the same base and revisions. */
  readonly undone?: readonly SegmentOutline[] | undefined;
}

class PieceList {
  /** The snapshots and segments, ordered by the time at which they were observed. */
  readonly pieces: HistoryPiece[] = [];
  readonly undone: SegmentOutline[] = [];
  /**
   * For each snapshot or segment in `pieces`, the highest revision up to that position. The search for overlapping
   * pieces uses it to stop early.
   */
  readonly #runningMaxRevisions: number[] = [];

  add(piece: HistoryPiece): this {
    this.pieces.push(piece);
    this.#runningMaxRevisions.push(Math.max(getLastRevision(piece), this.#runningMaxRevisions.at(-1) ?? 0));
    return this;
  }

  /** Returns the pieces that reach a revision. On an idle cluster many pieces end at that revision, and only the last of them is returned. */
  findPiecesReachingRevision(revision: number): HistoryPiece[] {
    const matchingPieces: HistoryPiece[] = [];
    for (let index = this.pieces.length - 1; (this.#runningMaxRevisions[index] ?? -1) >= revision; index--) {
      const piece = this.pieces[index]!;
      if (getLastRevision(piece) >= revision) matchingPieces.push(piece);
      if (this.#runningMaxRevisions[index] === revision && listCheckpoints(piece).has(revision)) break;
    }
    return matchingPieces;
  }

  /** Removes the pieces that match, and returns them. */
  removeMatching(matches: (piece: HistoryPiece) => boolean): HistoryPiece[] {
    const allPieces = this.pieces.splice(0);
    this.#runningMaxRevisions.length = 0;
    for (const piece of allPieces) if (!matches(piece)) this.add(piece);
    return allPieces.filter(matches);
  }
}

/**
 * Splits pieces with the same cluster id and timeline number into branches. It reads from the store only if a snapshot was taken without
 * knowledge of earlier pieces.
 *
 * @returns the branches that have a snapshot. Nearly always there is one.
 * @throws StorageError; the signal's reason
 */
export async function splitTimelineIntoBranches(
  cluster: Cluster,
  { snapshots, segments }: Branch,
  signal: AbortSignal | undefined,
): Promise<Branch[]> {
  const historySegments = segments.filter(recordsEtcdHistory);
  const segmentEndsWithSuccessor = new Set(
    historySegments.flatMap(({ after, to, before: startRowCrc }) =>
      to > after ? `${after} ${startRowCrc}` : [],
    ),
  );
  const childlessSiblingSnapshots = findChildlessSiblingSnapshots(snapshots);
  const findConflictingPieces = async (
    branchPieces: PieceList,
    piece: HistoryPiece,
  ): Promise<HistoryPiece[]> => {
    const continuedFromRevision = isSegment(piece)
      ? piece.after
      : (piece.etcd.linkedRevision ?? piece.compactRevision);
    const earlierPieces = branchPieces.findPiecesReachingRevision(
      isSegment(piece) ? continuedFromRevision : Math.max(continuedFromRevision, piece.compactRevision),
    );
    const uncomparedSnapshots = isSegment(piece)
      ? []
      : [...childlessSiblingSnapshots].filter(
          (each) => each.revision <= piece.revision && branchPieces.pieces.includes(each),
        );
    const conflictingPieces = [...earlierPieces, ...uncomparedSnapshots].filter((each) =>
      haveConflictingHistories(each, piece),
    );
    if (conflictingPieces.length > 0) return conflictingPieces;
    // Compare a segment from version 0.2 with the earlier snapshots here, because that version's follower did not
    // compare etcd with snapshots taken while it was disconnected.
    if (isSegment(piece))
      return piece.connectedAt === undefined
        ? findSnapshotsDivergingFromSegment(cluster, earlierPieces, piece, signal)
        : [];
    // If an earlier segment has a higher revision than this snapshot, etcd may have been rolled back between them. So far only the
    // snapshot's last row has been compared, and two histories can have the same row there. In that case, compare every earlier segment.
    const isBehindEarlierSegment = earlierPieces.some((each) => isSegment(each) && each.to > piece.revision);
    // In all other cases, it is enough to compare the last segment of each consecutive run. If version 0.2 took
    // this snapshot, skip earlier snapshots too, because it compared them without recording that.
    const uncomparedPieces = earlierPieces.filter(
      (each) =>
        getLastRevision(each) > continuedFromRevision &&
        (isSegment(each)
          ? isBehindEarlierSegment || !segmentEndsWithSuccessor.has(`${each.to} ${each.lastCrc}`)
          : piece.etcd.linkedRevision !== undefined),
    );
    for (const uncomparedSnapshot of uncomparedSnapshots)
      if (uncomparedSnapshot.revision < piece.revision) childlessSiblingSnapshots.delete(uncomparedSnapshot);
    const comparableSnapshots = uncomparedSnapshots.filter(
      ({ revision }) => revision >= piece.compactRevision,
    );
    return findPiecesDivergingFromSnapshot(
      cluster,
      piece,
      [...uncomparedPieces, ...comparableSnapshots],
      signal,
      isBehindEarlierSegment ? Infinity : piece.revision,
    );
  };

  // Check each candidate branch for conflicts too. Its snapshots and segments are ordered by a lower bound of their
  // time, so the last one may not have the highest revision.
  const findBranchContinuedByPiece = async (
    olderBranches: readonly PieceList[],
    piece: HistoryPiece,
  ): Promise<PieceList | undefined> => {
    for (const branchPieces of olderBranches.toReversed())
      if (
        isBranchContinuedByPiece(branchPieces, piece) &&
        (await findConflictingPieces(branchPieces, piece)).length === 0
      )
        return branchPieces;
    return undefined;
  };

  const branches = [new PieceList()];
  const misdated = new Set<HistoryPiece>([
    ...findMisdatedSnapshots(snapshots, segments),
    ...findPiecesOfWrongPeriod(snapshots, historySegments),
  ]);
  const orderedPieces = [...snapshots, ...historySegments]
    .filter((each) => !misdated.has(each))
    .sort(compareByObservationTime);
  // A misdated snapshot or segment cannot be sorted by time, so it goes before the first one with a higher revision.
  for (const piece of misdated) {
    const revision = isSegment(piece) ? piece.to : piece.revision;
    const index = orderedPieces.findIndex((each) => getLastRevision(each) > revision);
    orderedPieces.splice(index === -1 ? orderedPieces.length : index, 0, piece);
  }
  for (const piece of orderedPieces) {
    const currentBranch = branches.at(-1)!;
    const conflictingPieces = await findConflictingPieces(currentBranch, piece);
    const continuedBranch =
      conflictingPieces.length === 0
        ? currentBranch
        : await findBranchContinuedByPiece(branches.slice(0, -1), piece);
    if (continuedBranch !== undefined)
      branches.push(...branches.splice(branches.indexOf(continuedBranch.add(piece)), 1));
    else if (!isSegment(piece)) branches.push(new PieceList().add(piece));
    else {
      // `conflictingPieces` may be incomplete: if two followers stored the same revisions, the search for conflicts stops at
      // the first copy.
      const rolledBackPieces = currentBranch.removeMatching(
        (each) =>
          conflictingPieces.includes(each) ||
          extendsPastForkPoint(each, piece) ||
          (getLastRevision(each) === piece.after && haveConflictingHistories(each, piece)),
      );
      if (rolledBackPieces.every(isSegment)) currentBranch.undone.push(...rolledBackPieces);
      else
        branches.splice(
          -1,
          0,
          rolledBackPieces.reduce((branchPieces, each) => branchPieces.add(each), new PieceList()),
        );
      currentBranch.add(piece);
    }
  }
  return branches
    .map(({ pieces, undone: rolledBackSegments }): Branch => {
      const branchPieceSet = new Set(pieces);
      return {
        // Within one history, the revision orders snapshots even if the clocks of their hosts were wrong.
        snapshots: snapshots
          .filter((each) => branchPieceSet.has(each))
          .sort((a, b) => a.revision - b.revision),
        segments: segments.filter((each) => branchPieceSet.has(each) || !recordsEtcdHistory(each)),
        undone: rolledBackSegments.length === 0 ? undefined : rolledBackSegments,
      };
    })
    .filter((branch) => branch.snapshots.length > 0);
}

/**
 * Returns the snapshots that share their parent with another snapshot, as concurrent backups do, and have no child. A
 * later backup compares etcd with only one of the siblings, so its `linkedRevision` proves nothing about the others.
 */
function findChildlessSiblingSnapshots(snapshots: readonly SnapshotSummary[]): Set<SnapshotSummary> {
  const snapshotsByParent = Map.groupBy(snapshots, ({ parent }) => parent);
  return new Set(
    snapshots.filter(
      ({ id, parent, etcd }) =>
        etcd.linkedRevision !== undefined &&
        snapshotsByParent.get(parent)!.length > 1 &&
        !snapshotsByParent.has(id),
    ),
  );
}

/** Whether a piece continues the last one of a list, as it does when a rollback is undone. */
function isBranchContinuedByPiece({ pieces }: PieceList, piece: HistoryPiece): boolean {
  const lastPiece = pieces.at(-1);
  if (lastPiece === undefined || !isSegment(piece)) return false;
  return (
    getLastRevision(lastPiece) === piece.after &&
    checkpointsMatch(findEndCheckpoint(lastPiece), findStartCheckpoint(piece))
  );
}

function extendsPastForkPoint(earlier: HistoryPiece, segment: SegmentOutline): boolean {
  const earlierLastRevision = getLastRevision(earlier);
  return (
    earlierLastRevision > segment.after &&
    compareCheckpoints(listCheckpoints(earlier), listCheckpoints(segment)).sharedRevision <
      earlierLastRevision
  );
}

/** Whether a later piece has other rows than an earlier one, or shows that the revision went back. */
function haveConflictingHistories(earlier: HistoryPiece, later: HistoryPiece): boolean {
  const earlierLastRevision = getLastRevision(earlier);
  if (isSegment(earlier) && isSegment(later) && earlierLastRevision === later.after)
    return checkpointsDiffer(findEndCheckpoint(earlier), findStartCheckpoint(later));
  const { hasDiverged, sharedRevision: highestMatchingRevision } = compareCheckpoints(
    listCheckpoints(earlier),
    listCheckpoints(later),
  );
  // The rows of a corrupt member differ without any rollback.
  if (hasDiverged) return ![earlier, later].some((each) => !isSegment(each) && each.proof === 'mismatch');
  return (
    highestMatchingRevision < earlierLastRevision &&
    findLastTimeBelowRevision(later, earlierLastRevision) >
      getWriteTimeUpperBoundMs(earlier) + CLOCK_MARGIN_MS
  );
}

/** Returns the last time at which a piece shows the cluster below a revision. */
function findLastTimeBelowRevision(piece: HistoryPiece, revision: number): number {
  // Only a verified snapshot counts, because a snapshot taken without a quorum may come from a member that is behind.
  if (!isSegment(piece))
    return piece.proof === 'proven' && getLastRevision(piece) < revision ? getObservationTimeMs(piece) : 0;
  if (piece.to < revision && piece.upToDateAt !== undefined) return piece.upToDateAt;
  const writeTimeEntry = decodeWriteTimes(piece.writeTimes).findLast(
    ([writtenRevision]) => writtenRevision <= revision,
  );
  return writeTimeEntry === undefined ? 0 : writeTimeEntry[1] - (piece.clockError ?? 0);
}

/** Compares a segment with the rows of the earlier snapshots that reach beyond it. */
async function findSnapshotsDivergingFromSegment(
  cluster: Cluster,
  earlier: readonly HistoryPiece[],
  segment: SegmentOutline,
  signal: AbortSignal | undefined,
): Promise<HistoryPiece[]> {
  const divergingSnapshots: HistoryPiece[] = [];
  for (const earlierPiece of earlier)
    if (
      !isSegment(earlierPiece) &&
      (await findPiecesDivergingFromSnapshot(cluster, earlierPiece, [segment], signal)).length > 0
    )
      divergingSnapshots.push(earlierPiece);
  return divergingSnapshots;
}

/**
 * Returns the snapshots and segments in `earlier` that have a different row than `snapshot` at the same revision.
 *
 * @param endRevision those that reach this revision are not compared
 */
async function findPiecesDivergingFromSnapshot(
  cluster: Cluster,
  snapshot: SnapshotSummary,
  earlier: readonly HistoryPiece[],
  signal: AbortSignal | undefined,
  endRevision = snapshot.revision,
): Promise<HistoryPiece[]> {
  const comparablePieces = earlier.filter((each) => getLastRevision(each) < endRevision);
  if (comparablePieces.length === 0 || snapshot.encoding !== 'rows' || snapshot.proof === 'mismatch')
    return [];
  const checkpointRevisions = comparablePieces.flatMap((each) => [...listCheckpoints(each).keys()]);
  const loadCheckpoints = async () =>
    readCheckpoints(
      cluster,
      (await readSnapshot(cluster, snapshot.id)).snapshotMap,
      snapshot.compactRevision,
      new Set(checkpointRevisions),
    );
  const snapshotCheckpoints = await ignoreObjectError(loadCheckpoints(), signal);
  return snapshotCheckpoints === undefined
    ? []
    : comparablePieces.filter(
        (each) => compareCheckpoints(listCheckpoints(each), snapshotCheckpoints).hasDiverged,
      );
}
