/* Finds the end of a cluster's stored history with a few requests. Every writer compares etcd with it. */
import {
  type Checkpoints,
  CLOCK_MARGIN_MS,
  type Cluster,
  compareByObservationTime,
  type HistoryPiece,
  ignoreObjectError,
  isBackdatedId,
  isSegment,
  isSupersededBy,
  getLatestStatedTimeMs,
  getLastRevision,
  getObservationTimeMs,
  listCheckpoints,
  listClusterObjects,
  mergeCheckpoints,
  planReplay,
  readNewestSegments,
  readSegmentsAfterSnapshot,
  readSummary,
  type SegmentOutline,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { findFirstMatchingSummary, findLatestBackup } from './find-backup.ts';

/** How many older snapshots are searched for one with a timeline number. */
const MAX_SNAPSHOTS_READ = 16;

/** The last revisions of a history. */
export interface HistoryTail {
  readonly revision: number;
  readonly checkpoints: Checkpoints;
  /** Version 0.1 recorded only a keyed hash of the last row, which depends on the key epoch. */
  readonly lastRow?: { readonly hash: string; readonly epoch: number } | undefined;
}

export interface HistoryEnd extends HistoryTail {
  readonly etcdCluster: string;
  readonly timeline: number;
  /** The highest timeline number that was found. */
  readonly highestTimeline: number;
  /** The timeline's last snapshot and newest segments. */
  readonly pieces: readonly HistoryPiece[];
  /** The newest snapshot of a running cluster. It may be from another timeline. */
  readonly snapshot: SnapshotSummary;
}

/** What a running backup has read from etcd. */
interface RunningBackup {
  readonly revision: number;
  /** When the backup read etcd, by this host's clock. */
  readonly time: Date;
  /** How far the store's clock is ahead of this host's. */
  readonly clockOffsetMs: number;
}

/**
 * @param latest the snapshot that a writer builds on
 * @param snapshotIds of all snapshots of the cluster, in order
 * @param backup if etcd was rolled back during this backup, the history after that rollback is ignored
 * @returns undefined if the store holds no snapshot that was taken from a running cluster
 * @throws StorageError; the signal's reason
 */
export async function readHistoryEnd(
  cluster: Cluster,
  latest: SnapshotSummary | undefined,
  snapshotIds: readonly string[],
  signal: AbortSignal | undefined,
  backup?: RunningBackup,
): Promise<HistoryEnd | undefined> {
  if (latest?.parent !== undefined && isAfterLaterRollback(latest, backup)) {
    const parent = await ignoreObjectError(readSummary(cluster, latest.parent), signal);
    // Comparing the ids keeps a cycle of forged records from causing an endless recursion.
    if (parent !== undefined && parent.id < latest.id)
      return readHistoryEnd(cluster, parent, snapshotIds, signal, backup);
  }
  const snapshot =
    latest?.etcd.clusterId === undefined ? await findLatestBackup(cluster, snapshotIds) : latest;
  let recordedTimelineNumber = snapshot?.etcd.timeline;
  for (const id of snapshotIds.slice(-MAX_SNAPSHOTS_READ).reverse()) {
    if (recordedTimelineNumber !== undefined) break;
    const olderSnapshot =
      id === latest?.id || isBackdatedId(id)
        ? undefined
        : await ignoreObjectError(readSummary(cluster, id), signal);
    recordedTimelineNumber = olderSnapshot?.etcd.timeline;
  }
  if (snapshot === undefined) return undefined;
  const etcdClusterId = snapshot.etcd.clusterId!;
  const segments =
    snapshot.etcd.timeline === undefined
      ? planReplay(
          snapshot,
          Infinity,
          await readSegmentsAfterSnapshot(cluster, snapshot, signal),
        ).segments.slice(-1)
      : (await readNewestSegments(cluster, new Date(snapshot.time), signal)).filter(
          (each) =>
            each.etcdCluster === etcdClusterId &&
            each.timeline !== undefined &&
            !isSupersededBy(each, snapshot) &&
            (each.timeline === recordedTimelineNumber || !isAfterLaterRollback(each, backup)),
        );
  const getTimelineNumber = (piece: HistoryPiece): number =>
    (isSegment(piece) ? piece.timeline : undefined) ?? recordedTimelineNumber ?? 1;
  const earlierSegments = await omitLaterTimeline(cluster, snapshot, segments, backup, signal);
  const snapshotAndSegments = [snapshot, ...earlierSegments].sort(compareByObservationTime);
  const newestSnapshotOrSegment = snapshotAndSegments.at(-1)!;
  const timelineNumber = getTimelineNumber(newestSnapshotOrSegment);
  const pieces = snapshotAndSegments.filter((each) => getTimelineNumber(each) === timelineNumber);
  return {
    ...buildHistoryTail(newestSnapshotOrSegment, pieces),
    etcdCluster: etcdClusterId,
    timeline: timelineNumber,
    highestTimeline: Math.max(...snapshotAndSegments.map(getTimelineNumber)),
    pieces,
    snapshot,
  };
}

/**
 * Omits the segments of a new timeline if etcd was rolled back after the running backup had read it. After a revision bump, those
 * segments look like ordinary later writes, so this function examines the new timeline's first snapshot instead.
 */
async function omitLaterTimeline(
  cluster: Cluster,
  parent: SnapshotSummary,
  segments: readonly SegmentOutline[],
  backup: RunningBackup | undefined,
  signal: AbortSignal | undefined,
): Promise<readonly SegmentOutline[]> {
  if (backup === undefined || segments.every(({ timeline = 1 }) => timeline <= (parent.etcd.timeline ?? 1)))
    return segments;
  const firstSnapshot = await findFirstMatchingSummary(
    cluster,
    (await listClusterObjects(cluster, signal)).snapshots.filter((id) => id > parent.id),
    (each) => each.etcd.linkedRevision === 0 && isAfterLaterRollback(each, backup),
    signal,
  );
  return segments.filter(({ timeline = 1 }) => timeline !== firstSnapshot?.etcd.timeline);
}

/**
 * Whether a snapshot or segment comes from a rollback that happened after the running backup had read etcd. Its revision is then
 * lower than the backup's. With a revision bump, it is instead the first snapshot of a timeline, compacted beyond the backup's revision.
 */
function isAfterLaterRollback(piece: HistoryPiece, backup: RunningBackup | undefined): boolean {
  if (backup === undefined) return false;
  const followsBump =
    !isSegment(piece) && piece.etcd.linkedRevision === 0 && piece.compactRevision > backup.revision;
  if (getLastRevision(piece) >= backup.revision && !followsBump) return false;
  const observedAtMs = getObservationTimeMs(piece) - backup.clockOffsetMs;
  return backup.time.getTime() < observedAtMs && observedAtMs < Date.now() + CLOCK_MARGIN_MS;
}

/**
 * Returns `etcd.supersedesUntilMs` for a new snapshot. Readers choose the current timeline by time, so they must be told
 * if an earlier timeline has times in the future. Each later snapshot inherits the value until that time has passed.
 *
 * @param nowMs by the store's clock
 */
export function findSupersededTimeMs(end: HistoryEnd, timeline: number, nowMs: number): number | undefined {
  const leftPieces = timeline > end.timeline ? end.pieces : [];
  const latestMs = Math.max(
    end.snapshot.etcd.supersedesUntilMs ?? 0,
    ...leftPieces.map(getLatestStatedTimeMs),
  );
  return latestMs > nowMs + CLOCK_MARGIN_MS ? latestMs : undefined;
}

/** @param earlier pieces of the same timeline, oldest first. They supply the checkpoints before the last piece. */
export function buildHistoryTail(last: HistoryPiece, earlier: readonly HistoryPiece[]): HistoryTail {
  const revision = getLastRevision(last);
  const checkpoints = [...mergeCheckpoints([...earlier, last].map(listCheckpoints))];
  return {
    revision,
    checkpoints: new Map(checkpoints.filter(([checkpointRevision]) => checkpointRevision <= revision)),
    lastRow:
      isSegment(last) && last.last !== undefined && last.lastCrc === undefined
        ? { hash: last.last, epoch: last.epoch }
        : undefined,
  };
}
