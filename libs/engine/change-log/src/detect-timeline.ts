/*
 * Decides to which timeline a new snapshot belongs.
 *
 * Invariants:
 * - Every piece of evidence is checked, and one that matches never outweighs one that does not. Any contradiction starts a timeline.
 * - The snapshot records up to which revision its rows link it to the store. If etcd has compacted the end of the
 *   stored history, the timeline number is kept for a follower that is still running, but readers do not rely on it
 *   beyond that revision.
 * - The timeline number depends only on the store and the cluster, so concurrent backups agree on it.
 */
import {
  type Checkpoint,
  CLOCK_MARGIN_MS,
  compareCheckpoints,
  createCheckpoint,
  getLastRevision,
  getObservationTimeMs,
  type SnapshotSummary,
  getWriteTimeUpperBoundMs,
} from '@etcd-kloset/kloset';
import {
  CRC,
  HASH,
  LENGTH,
  MAIN,
  REVISION_KEY_SIZE,
  ROW_F64,
  ROW_U32,
  type RowSequence,
  SUB,
} from '@etcd-kloset/mvcc';
import { type HistoryEnd } from './history-end.ts';

/** How the rows of a new snapshot compare with those of a stored one. */
export interface RowOverlap {
  /** The number of rows in the stored snapshot, and its last revision. */
  readonly storedRows: number;
  readonly storedRevision: number;
  /** The number of rows that the new and the stored snapshot share, and the highest revision among them. */
  readonly sharedRows: number;
  readonly sharedRevision: number;
  /** The number of new rows up to `storedRevision`, apart from deletions that prove nothing. */
  readonly olderRows: number;
  /** Whether the new and the stored snapshot have different rows at a revision that neither has compacted. */
  readonly hasDiverged: boolean;
  /** The first such revision. */
  readonly divergedRevision?: number | undefined;
}

/** What a backup has read from etcd. */
export interface ObservedState {
  readonly etcd: SnapshotSummary['etcd'];
  readonly revision: number;
  readonly compactRevision: number;
  /** Undefined if the database could not be decoded, or the members disagree about it. */
  readonly rows: RowSequence | undefined;
  /** The key epoch of the row hashes. */
  readonly epoch: number;
  /** When the backup began, by the store's clock. */
  readonly startedAtMs: number;
  /** Whether a quorum confirmed the rows or their revision. Otherwise they may be from a member that is behind. */
  readonly isConfirmed: boolean;
  /** Returns the revision that a quorum confirms now, or undefined without a quorum. */
  readonly readClusterRevision: () => Promise<number | undefined>;
  /** Returns undefined if the rows cannot be compared. */
  readonly compareRows: (snapshot: SnapshotSummary) => Promise<RowOverlap | undefined>;
}

export interface TimelineLink {
  readonly timeline: number;
  /** The revision up to which the snapshot's rows match the stored history. It is 0 for the first snapshot of a timeline. */
  readonly linkedRevision: number;
}

/** @throws StorageError */
export async function detectTimeline(
  historyEnd: HistoryEnd | undefined,
  observed: ObservedState,
): Promise<TimelineLink> {
  const lastMatchingRevision = historyEnd && (await findLastRevisionMatchingStore(historyEnd, observed));
  return lastMatchingRevision === undefined
    ? { timeline: (historyEnd?.highestTimeline ?? 0) + 1, linkedRevision: 0 }
    : { timeline: historyEnd!.timeline, linkedRevision: lastMatchingRevision };
}

/** @returns undefined after a rollback */
async function findLastRevisionMatchingStore(
  historyEnd: HistoryEnd,
  observed: ObservedState,
): Promise<number | undefined> {
  if (historyEnd.etcdCluster !== observed.etcd.clusterId || (await hasRevisionFallen(historyEnd, observed)))
    return undefined;
  const observedCheckpoints = findCheckpoints(
    observed.rows,
    observed.compactRevision,
    new Set([...historyEnd.checkpoints.keys(), historyEnd.revision]),
  );
  const checkpointComparison = compareCheckpoints(historyEnd.checkpoints, observedCheckpoints);
  const observedLastRowHash =
    historyEnd.lastRow?.epoch === observed.epoch
      ? observedCheckpoints.get(historyEnd.revision)?.hash
      : undefined;
  const isSnapshotOnNewestTimeline =
    (historyEnd.snapshot.etcd.timeline ?? historyEnd.timeline) === historyEnd.timeline;
  const rowOverlap =
    observed.rows && isSnapshotOnNewestTimeline ? await observed.compareRows(historyEnd.snapshot) : undefined;
  if (
    checkpointComparison.hasDiverged ||
    rowOverlap?.hasDiverged === true ||
    (observedLastRowHash !== undefined && observedLastRowHash !== historyEnd.lastRow?.hash)
  )
    return undefined;

  const lastMatchingRevision = Math.max(
    1,
    observedLastRowHash === undefined ? checkpointComparison.sharedRevision : historyEnd.revision,
    rowOverlap?.sharedRevision ?? 0,
  );
  if (lastMatchingRevision >= historyEnd.revision) return lastMatchingRevision;
  // etcd has compacted the end of the stored history, or has not reached it yet. Only the older rows can link the new
  // snapshot to the stored history.
  const hasOnlyUnrelatedOldRows =
    rowOverlap !== undefined && rowOverlap.olderRows > 0 && lastMatchingRevision === 1;
  return hasOnlyUnrelatedOldRows ||
    hasRaftIndexFallen(historyEnd, observed) ||
    findLastRevisionBump(observed.rows) > historyEnd.revision
    ? undefined
    : lastMatchingRevision;
}

async function hasRevisionFallen(historyEnd: HistoryEnd, observed: ObservedState): Promise<boolean> {
  // Compare the snapshot and all segments, not only the newest one. One that a rollback has undone can have a higher revision
  // than those that were observed after it, and a wrong clock can date the newest one after this backup.
  const piecesAhead = historyEnd.pieces.filter(
    (each) => getLastRevision(each) > Math.max(1, observed.revision),
  );
  if (piecesAhead.length === 0) return false;
  if (
    observed.isConfirmed &&
    piecesAhead.some((each) => getWriteTimeUpperBoundMs(each) + CLOCK_MARGIN_MS < observed.startedAtMs)
  )
    return true;
  // The store may be ahead because another process stored newer writes during this backup. Only the cluster can tell.
  const currentRevision = await observed.readClusterRevision();
  return currentRevision !== undefined && currentRevision < Math.max(...piecesAhead.map(getLastRevision));
}

/** `etcdutl snapshot restore` resets the Raft index, which otherwise never decreases. */
function hasRaftIndexFallen({ snapshot, revision }: HistoryEnd, observed: ObservedState): boolean {
  const [earlierRaftIndex, currentRaftIndex] = [snapshot.etcd.raftIndex, observed.etcd.raftIndex];
  const isLaterThanStoredHistory =
    observed.revision > revision && getObservationTimeMs(snapshot) < observed.startedAtMs;
  return (
    isLaterThanStoredHistory &&
    earlierRaftIndex !== undefined &&
    currentRaftIndex !== undefined &&
    currentRaftIndex < earlierRaftIndex
  );
}

/** Returns the revision of the last `--bump-revision` restore, or 0. etcdutl writes a row without a value at that revision. */
export function findLastRevisionBump(rows: RowSequence | undefined): number {
  let revision = 0;
  for (const { f64, u32, count: rowCount } of rows?.batches() ?? [])
    for (let rowIndex = 0; rowIndex < rowCount; rowIndex++)
      if (u32[rowIndex * ROW_U32 + LENGTH] === REVISION_KEY_SIZE) revision = f64[rowIndex * ROW_F64 + MAIN]!;
  return revision;
}

/** Returns the checkpoints of the revisions that still have their first row, with the keyed hash of that row. */
export function findCheckpoints(
  rows: RowSequence | undefined,
  compactRevision: number,
  revisions: ReadonlySet<number>,
): ReadonlyMap<number, Checkpoint & { readonly hash: string }> {
  const checksumsByRevision = new Map<number, { crcs: number[]; hash: string }>();
  const lowestRevision = [...revisions].reduce((least, each) => Math.min(least, each), Infinity);
  for (const { f64, u32, bytes, count: rowCount } of rows?.batches() ?? []) {
    if (rowCount === 0 || f64[(rowCount - 1) * ROW_F64 + MAIN]! < lowestRevision) continue;
    for (let rowIndex = 0; rowIndex < rowCount; rowIndex++) {
      const [revision, u32Offset] = [f64[rowIndex * ROW_F64 + MAIN]!, rowIndex * ROW_U32];
      if (revision < lowestRevision || !revisions.has(revision)) continue;
      if (u32[u32Offset + SUB] === 0)
        checksumsByRevision.set(revision, {
          crcs: [],
          hash: bytes.toString('hex', (u32Offset + HASH) * 4, (u32Offset + HASH) * 4 + 16),
        });
      checksumsByRevision.get(revision)?.crcs.push(u32[u32Offset + CRC]!);
    }
  }
  return new Map(
    Array.from(checksumsByRevision, ([revision, { crcs, hash }]) => [
      revision,
      { ...createCheckpoint(crcs, revision > compactRevision), hash },
    ]),
  );
}
