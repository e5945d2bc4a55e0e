/* Finds the newest restore point of a cluster, the stored changes beyond it, and whether the follower is alive. It needs no owner key. */
import { describeMemberHashMismatch } from '@etcd-kloset/change-log';
import {
  type Cluster,
  checkpointsMatch,
  compareByObservationTime,
  findEndCheckpoint,
  findLatestEligibleSnapshot,
  recordsEtcdHistory,
  getLastRevision,
  type HistoryPiece,
  getLastWriteTime,
  listClusterObjects,
  getObservationTimeMs,
  planReplay,
  readTimelinesAndAllSegments,
  readNewestSegments,
  readChunksOfSegments,
  readSegmentsAfterSnapshot,
  type SegmentOutline,
  type SnapshotSummary,
  type StoredHistory,
  type Timeline,
  DEFAULT_POLICY,
} from '@etcd-kloset/kloset';
import { type ChangeLogDamage, listChangeLogDamage } from './change-log-damage.ts';
import {
  describeUncertainTimelineOrder,
  findCurrentTimeline,
  findMisleadingPieces,
  findNewerImport,
  findNewerSegmentsWithoutBase,
  findNewestSnapshotOrSegment,
  findSegmentsWithoutBase,
  hasSegmentOfUnknownAge,
  isImportedFileTimeline,
  listSnapshotsAndSegments,
  readRecentHistory,
} from './current-timeline.ts';
import {
  describeAbandonedFollower,
  findFollowerLiveness,
  type FollowerLiveness,
} from './follower-liveness.ts';
import { findKnownDamagedIds } from './known-damage.ts';
import { readSnapshotCatalog } from './restore-point-catalog.ts';

/** A follower leaves an abandoned etcd well within this time, so a migration raises no alarm. */
const MOVE_TIMEOUT_MS = 60_000;

/** The last write that can be restored from a snapshot and the change log after it. */
export interface NewestWrite {
  readonly revision: number;
  readonly time: Date;
  /** Set if the write is stored, but a restore cannot reach it. */
  readonly unusable?: string | undefined;
}

/** What a restore can reach in the current timeline. */
export interface ChangeLogState extends NewestWrite {
  /** Why stored changes cannot be restored. */
  readonly unusable: string | undefined;
  /** The damage that keeps newer changes from being restored. */
  readonly damage: readonly ChangeLogDamage[];
  /** Set if the etcd members gave different hashes. */
  readonly disagreement: string | undefined;
  /** Undefined if no follower has recorded anything for a week. */
  readonly follower: FollowerLiveness | undefined;
}

/** The end of one timeline. */
export interface TimelineEnd extends Omit<ChangeLogState, 'follower'> {
  readonly base: SnapshotSummary;
  /** The segments that lead from the base snapshot to the revision. */
  readonly segments: readonly SegmentOutline[];
}

/** @throws StorageError; the signal's reason */
export async function readChangeLogState(
  cluster: Cluster,
  latest: SnapshotSummary,
  signal?: AbortSignal,
): Promise<ChangeLogState> {
  const history = await readHistorySinceLatestSnapshot(cluster, latest, signal);
  const timeline = findCurrentTimeline(history.timelines);
  if (timeline === undefined)
    return {
      revision: getLastRevision(latest),
      time: new Date(latest.time),
      unusable: undefined,
      damage: [],
      disagreement: undefined,
      follower: undefined,
    };
  const damagedSegmentIds =
    timeline.segments.length === 0
      ? new Set<string>()
      : await findKnownDamagedIds(cluster, [timeline], signal);
  const {
    revision,
    time: lastRestorableWriteTime,
    unusable: unrestorableReason,
    damage,
    disagreement: memberHashMismatchMessage,
  } = findRestorableTimelineEnd(history, timeline, timeline.snapshots.at(-1)!, damagedSegmentIds, true);
  const misleading = findMisleadingPieces(history.timelines);
  // If there are no recent segments, read older ones, so that a follower that died before the latest snapshot is still reported.
  const followerLiveness = findFollowerLiveness(
    history.segments.length > 0
      ? history.segments.filter((each) => !misleading.has(each))
      : await readNewestSegments(cluster, new Date(Date.now() - DEFAULT_POLICY.recoveryWindowMs), signal),
  );
  return {
    revision,
    time: lastRestorableWriteTime,
    unusable: unrestorableReason ?? describeAbandonedFollower(history, timeline, MOVE_TIMEOUT_MS),
    damage,
    disagreement: memberHashMismatchMessage,
    follower: followerLiveness,
  };
}

function readHistorySinceLatestSnapshot(
  cluster: Cluster,
  latest: SnapshotSummary,
  signal: AbortSignal | undefined,
): Promise<StoredHistory> {
  return readRecentHistory(
    cluster,
    [latest],
    async () => (await readSnapshotCatalog(cluster)).intactSnapshots,
    signal,
  );
}

/**
 * @param damagedSegmentIds ids of the segments whose rows are known to be corrupt
 * @param isCurrentTimeline whether everything newer in the store is expected to belong to this timeline
 */
function findRestorableTimelineEnd(
  history: StoredHistory,
  timeline: Timeline,
  base: SnapshotSummary,
  damagedSegmentIds: ReadonlySet<string>,
  isCurrentTimeline: boolean,
): TimelineEnd {
  const timelineSegments = timeline.segments;
  const {
    segments: segmentsToReplay,
    reachedRevision,
    retractedBy: blockingRetractionId,
  } = planReplay(base, Infinity, timelineSegments, damagedSegmentIds);
  const lastSegment =
    segmentsToReplay.at(-1) ??
    timelineSegments.find(
      (each) => each.to === reachedRevision && each.after < reachedRevision && recordsEtcdHistory(each),
    );
  const damageAfterRestorableEnd = listChangeLogDamage(
    history,
    timeline,
    isCurrentTimeline,
    damagedSegmentIds,
  ).filter(({ after }) => after >= reachedRevision);
  const explainUnrestorableChanges = (): string | undefined => {
    if (blockingRetractionId !== undefined)
      return `the change log after revision ${reachedRevision} differs from etcd's data`;
    if (damageAfterRestorableEnd.length > 0) return damageAfterRestorableEnd[0]!.message;
    if (timelineSegments.some((each) => recordsEtcdHistory(each) && each.to > reachedRevision))
      return `the change log has a gap after revision ${reachedRevision}`;
    if (!isCurrentTimeline) return undefined;
    return findNewerSegmentsWithoutBase(history, timeline).length > 0
      ? 'the newest changes belong to a timeline that has no snapshot'
      : describeUncertainTimelineOrder(history, timeline);
  };
  return {
    base,
    segments: segmentsToReplay,
    revision: reachedRevision,
    time: lastSegment === undefined ? new Date(base.time) : getLastWriteTime(lastSegment),
    unusable: explainUnrestorableChanges(),
    damage: damageAfterRestorableEnd,
    disagreement: describeMemberHashMismatch(
      timelineSegments
        .flatMap(({ hashes = [] }) => hashes)
        .filter(({ revision }) => revision > base.revision),
    ),
  };
}

/**
 * Like {@link findRestorableTimelineEnd}, but also reads the rows of every segment that a restore would replay, so that the
 * result is certain to be intact.
 */
export async function findIntactTimelineEnd(
  cluster: Cluster,
  [history, timeline, base, isCurrentTimeline]: readonly [StoredHistory, Timeline, SnapshotSummary, boolean],
  signal: AbortSignal | undefined,
): Promise<TimelineEnd> {
  const [checkedSegmentIds, damagedSegmentIds] = [new Set<string>(), new Set<string>()];
  for (;;) {
    const unreadSegments = planReplay(base, Infinity, timeline.segments, damagedSegmentIds).segments.filter(
      ({ id }) => !checkedSegmentIds.has(id),
    );
    if (unreadSegments.length === 0)
      return findRestorableTimelineEnd(history, timeline, base, damagedSegmentIds, isCurrentTimeline);
    for await (const { head: segmentHeader, chunk } of readChunksOfSegments(
      cluster,
      unreadSegments,
      signal,
    )) {
      checkedSegmentIds.add(segmentHeader.id);
      if (chunk === undefined) damagedSegmentIds.add(segmentHeader.id);
    }
  }
}

/**
 * Returns the newest stored write that restoring only a snapshot would leave out. For the latest snapshot, that includes writes in
 * another timeline and writes that cannot be restored.
 *
 * @throws StorageError; the signal's reason
 */
export async function findNewestWriteAfterSnapshot(
  { cluster, summary }: { readonly cluster: Cluster; readonly summary: SnapshotSummary },
  signal?: AbortSignal,
): Promise<NewestWrite | undefined> {
  const isFromRunningCluster = summary.etcd.clusterId !== undefined;
  const recentHistory = isFromRunningCluster
    ? await readTimelinesAndAllSegments(cluster, [summary], signal)
    : undefined;
  const timelineEnd =
    recentHistory &&
    findRestorableTimelineEnd(recentHistory, recentHistory.timelines[0]!, summary, new Set(), true);
  const toNewestWrite = ({
    segments,
    reachedRevision,
  }: ReturnType<typeof planReplay>): NewestWrite | undefined =>
    segments.length === 0
      ? undefined
      : { revision: reachedRevision, time: getLastWriteTime(segments.at(-1)!) };
  if (
    timelineEnd !== undefined &&
    timelineEnd.unusable === undefined &&
    !hasSegmentOfUnknownAge(recentHistory!, summary)
  )
    return toNewestWrite(planReplay(summary, Infinity, timelineEnd.segments));
  const latestSnapshot = await findLatestEligibleSnapshot(cluster, await listClusterObjects(cluster, signal));
  if (latestSnapshot?.id !== summary.id)
    return toNewestWrite(
      planReplay(summary, Infinity, await readSegmentsAfterSnapshot(cluster, summary, signal)),
    );

  const history = await readHistorySinceLatestSnapshot(cluster, summary, signal);
  const currentTimeline = findCurrentTimeline(history.timelines);
  if (currentTimeline === undefined || findNewerImport(history.timelines, currentTimeline)?.id === summary.id)
    return undefined;
  const newestSnapshotOrSegment = findPieceWithNewestWrite(history, currentTimeline);
  if (newestSnapshotOrSegment === undefined) return undefined;
  const revision = getLastRevision(newestSnapshotOrSegment);
  // An imported file that ends with the same revision as the stored history has the same data, so no write is left out.
  if (
    !isFromRunningCluster &&
    (revision === 1 ||
      checkpointsMatch(findEndCheckpoint(newestSnapshotOrSegment), findEndCheckpoint(summary))) &&
    revision === getLastRevision(summary)
  )
    return undefined;
  const lastWriteSegment = history.segments.findLast(({ after, to }) => to === revision && after < to);
  const lastWriteTime =
    lastWriteSegment === undefined
      ? new Date(getObservationTimeMs(newestSnapshotOrSegment))
      : getLastWriteTime(lastWriteSegment);
  const { unusable } = findRestorableTimelineEnd(
    history,
    currentTimeline,
    currentTimeline.snapshots.at(-1)!,
    new Set(),
    true,
  );
  const hasNoNewerWrite =
    unusable === undefined &&
    revision === getLastRevision(summary) &&
    currentTimeline.snapshots.some(({ id }) => id === summary.id);
  return hasNoNewerWrite ? undefined : { revision, time: lastWriteTime, unusable };
}

/** Returns the snapshot or segment that holds the newest write, on the current timeline or in segments whose base snapshot is gone. */
function findPieceWithNewestWrite(
  history: StoredHistory,
  currentTimeline: Timeline,
): HistoryPiece | undefined {
  if (isImportedFileTimeline(currentTimeline))
    return findNewerSegmentsWithoutBase(history, currentTimeline).toSorted(compareByObservationTime).at(-1);
  const lastObservedPiece = findNewestSnapshotOrSegment(currentTimeline);
  const lastObservedSegmentWithoutBase = findSegmentsWithoutBase(history)
    .toSorted(compareByObservationTime)
    .at(-1);
  if (
    lastObservedSegmentWithoutBase &&
    compareByObservationTime(lastObservedSegmentWithoutBase, lastObservedPiece) >= 0
  )
    return lastObservedSegmentWithoutBase;
  // Within a timeline the revision decides, because a follower whose clock had stopped dates its segments too early.
  return listSnapshotsAndSegments(currentTimeline).reduce(
    (newest, each) => (getLastRevision(each) > getLastRevision(newest) ? each : newest),
    lastObservedPiece,
  );
}
