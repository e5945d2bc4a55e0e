/*
 * Groups the snapshots and change-log segments of a cluster into timelines.
 *
 * A timeline is one history of a cluster. After a rollback etcd reuses revision numbers, often under the same cluster id, so a
 * revision identifies a state only within a timeline.
 *
 * Invariants:
 * - Every snapshot is in exactly one timeline, and every segment in at most one.
 * - Snapshots and segments with different cluster ids or recorded timeline numbers are never in one timeline. Those
 *   with the same id and number are separated too if they contradict each other (see timeline-forks.ts).
 * - Objects from version 0.1 have no number. Their timeline is derived from their rows (see derived-timelines.ts). Number 1 continues
 *   the last derived timeline.
 */
import { type Cluster } from '../cluster/cluster-folder.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { listSnapshots } from '../snapshots/snapshots.ts';
import { deriveTimelines, type TimelineDraft } from './derived-timelines.ts';
import { recordsEtcdHistory } from './history-evidence.ts';
import { planReplay } from './replay-plan.ts';
import { type SkippedObject } from './segment-headers.ts';
import { type Branch, splitTimelineIntoBranches } from './timeline-forks.ts';
import { readSegmentOutlines, type SegmentOutline, SKEW_MS } from './segment-header-summaries.ts';
import { correctMisdatedSegments } from './misdated-pieces.ts';

/** One history of a cluster. A timeline has at least one snapshot. */
export interface Timeline extends Branch {
  /** The recorded number, raised where necessary to keep the numbers of a list unique and ascending. */
  readonly number: number;
}

/**
 * Reads the change log and returns the timelines, in the order of their first snapshots.
 *
 * @param snapshots of one cluster, oldest first
 * @throws StorageError; the signal's reason
 */
export async function readTimelines(
  cluster: Cluster,
  snapshots: readonly SnapshotSummary[],
  signal?: AbortSignal,
): Promise<readonly Timeline[]> {
  return (await readTimelinesAndAllSegments(cluster, snapshots, signal)).timelines;
}

/** The timelines of a cluster, and the parts of its change log that belong to none. */
export interface StoredHistory {
  readonly timelines: readonly Timeline[];
  /** All readable segments, including those whose timeline has no snapshot. */
  readonly segments: readonly SegmentOutline[];
  readonly skipped: readonly SkippedObject[];
}

/**
 * Like {@link readTimelines}, for callers that must report what cannot be restored.
 *
 * @param sinceMs reads the change log from this time on, if it is before the oldest snapshot
 */
export async function readTimelinesAndAllSegments(
  cluster: Cluster,
  snapshots: readonly SnapshotSummary[],
  signal?: AbortSignal,
  sinceMs = Infinity,
): Promise<StoredHistory> {
  if (snapshots.length === 0) return { timelines: [], segments: [], skipped: [] };
  // If all snapshots are imported, read the whole change log. An imported file may carry the time of its import, so
  // much older segments can have newer writes.
  const hasOnlyImports = snapshots.every(({ etcd }) => etcd.clusterId === undefined);
  const readFromMs = hasOnlyImports
    ? 0
    : snapshots.reduce((least, { time }) => Math.min(least, Date.parse(time)), sinceMs);
  const skippedObjects: SkippedObject[] = [];
  // Start reading before the oldest snapshot, because the write times of its last revisions are in earlier segments.
  const outlines = await readSegmentOutlines(
    cluster,
    new Date(Math.max(1, readFromMs - 2 * SKEW_MS)),
    signal,
    (each) => skippedObjects.push(each),
  );
  const segments = correctMisdatedSegments(outlines, snapshots);
  return {
    timelines: await groupIntoTimelines(cluster, snapshots, segments, signal),
    segments,
    skipped: skippedObjects,
  };
}

async function groupIntoTimelines(
  cluster: Cluster,
  snapshots: readonly SnapshotSummary[],
  segments: readonly SegmentOutline[],
  signal: AbortSignal | undefined,
): Promise<readonly Timeline[]> {
  const unnumberedSegments = segments.filter(({ timeline }) => timeline === undefined);
  const timelineDrafts = await deriveTimelines(cluster, snapshots, unnumberedSegments, signal);
  const findTimelineOfSegment = ({ etcdCluster, timeline }: SegmentOutline): TimelineDraft | undefined => {
    const etcdClusterTimelines = timelineDrafts.filter(
      (timelineDraft) => timelineDraft.etcdCluster === etcdCluster,
    );
    const unnumberedTimeline =
      timeline === 1 ? etcdClusterTimelines.findLast(({ number }) => number === undefined) : undefined;
    return etcdClusterTimelines.findLast(({ number }) => number === timeline) ?? unnumberedTimeline;
  };
  for (const segment of segments)
    if (segment.timeline !== undefined) findTimelineOfSegment(segment)?.segments.push(segment);
  const branches: (Branch & Pick<TimelineDraft, 'number'>)[] = [];
  for (const timelineDraft of timelineDrafts) {
    const hasRecordedTimelineNumber =
      timelineDraft.number !== undefined ||
      timelineDraft.segments.some(({ timeline }) => timeline !== undefined);
    for (const branch of hasRecordedTimelineNumber
      ? await splitTimelineIntoBranches(cluster, timelineDraft, signal)
      : [timelineDraft])
      branches.push({ ...branch, number: timelineDraft.number });
  }
  const indexBySnapshot = new Map(snapshots.map((each, index) => [each, index]));
  let timelineNumber = 0;
  return branches
    .sort((a, b) => indexBySnapshot.get(a.snapshots[0]!)! - indexBySnapshot.get(b.snapshots[0]!)!)
    .map((branch) => ({
      ...branch,
      number: (timelineNumber = Math.max(timelineNumber + 1, branch.number ?? 0)),
    }));
}

/**
 * Reads the segments that can be replayed on a snapshot: those of its timeline, from the time of the snapshot on.
 *
 * @throws StorageError; the signal's reason
 */
export async function readSegmentsAfterSnapshot(
  cluster: Cluster,
  base: SnapshotSummary,
  signal?: AbortSignal,
): Promise<readonly SegmentOutline[]> {
  const { clusterId, timeline } = base.etcd;
  if (clusterId === undefined) return [];
  const allSegments = await readSegmentOutlines(cluster, new Date(base.time), signal);
  const sameEtcdClusterSegments = allSegments.filter(({ etcdCluster }) => etcdCluster === clusterId);
  if (sameEtcdClusterSegments.length === 0) return sameEtcdClusterSegments;
  if (timeline !== undefined && sameEtcdClusterSegments.every((segment) => segment.timeline !== undefined)) {
    const sameTimelineSegments = sameEtcdClusterSegments.filter((segment) => segment.timeline === timeline);
    const [branch] = await splitTimelineIntoBranches(
      cluster,
      { snapshots: [base], segments: sameTimelineSegments },
      signal,
    );
    // Segments after a gap cannot contradict the snapshot, although they may continue another history with the same number.
    const { reachedRevision } = planReplay(base, Infinity, sameTimelineSegments);
    const hasSegmentAfterGap = sameTimelineSegments.some(
      (segment) => recordsEtcdHistory(segment) && segment.to > reachedRevision,
    );
    if (branch?.segments.length === sameTimelineSegments.length && !hasSegmentAfterGap)
      return sameTimelineSegments;
  }
  // The other snapshots decide which segments belong to this one, as they do in the catalog.
  const otherSnapshots = (await listSnapshots([cluster])).snapshots
    .map(({ summary }) => summary)
    .filter(({ id }) => id !== base.id);
  const timelines = await readTimelines(
    cluster,
    [...otherSnapshots, base].sort((a, b) => (a.id < b.id ? -1 : 1)),
    signal,
  );
  return timelines.find(({ snapshots }) => snapshots.includes(base))!.segments;
}
