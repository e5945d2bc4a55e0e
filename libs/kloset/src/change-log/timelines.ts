/*
 * Groups the snapshots and change-log segments of a cluster into timelines.
 *
 * A timeline is one history of a cluster. After a rollback etcd reuses revision numbers, often under the same cluster id, so a
 * revision identifies a state only within a timeline.
 *
 * Invariants:
 * - Every snapshot is in exactly one timeline, and every segment in at most one.
 * - A recorded timeline number is decisive. Together with etcd's cluster id, it identifies the timeline.
 * - Objects from version 0.1 have no number. Their timeline is derived from their rows (see derived-timelines.ts). Number 1 continues
 *   the last derived timeline.
 */
import { type Cluster } from '../cluster/cluster-folder.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { listSnapshots } from '../snapshots/snapshots.ts';
import { deriveTimelines, type TimelineDraft } from './derived-timelines.ts';
import { readSegmentOutlines, type SegmentOutline, SKEW_MS } from './segment-header-summaries.ts';

export interface Timeline {
  /** The recorded number, raised where necessary to keep the numbers of a list unique and ascending. */
  readonly number: number;
  /** Oldest first. There is at least one. */
  readonly snapshots: readonly SnapshotSummary[];
  readonly segments: readonly SegmentOutline[];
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
  if (snapshots.length === 0) return [];
  const oldest = snapshots.reduce((least, { time }) => Math.min(least, Date.parse(time)), Infinity);
  // The oldest snapshot holds revisions from shortly before it was taken, and their times are in earlier segments.
  const segments = await readSegmentOutlines(cluster, new Date(oldest - 2 * SKEW_MS), signal);
  return groupIntoTimelines(cluster, snapshots, segments, signal);
}

async function groupIntoTimelines(
  cluster: Cluster,
  snapshots: readonly SnapshotSummary[],
  segments: readonly SegmentOutline[],
  signal: AbortSignal | undefined,
): Promise<readonly Timeline[]> {
  const unnumbered = segments.filter(({ timeline }) => timeline === undefined);
  const drafts = await deriveTimelines(cluster, snapshots, unnumbered, signal);
  const find = ({ etcdCluster, timeline }: SegmentOutline): TimelineDraft | undefined => {
    const own = drafts.filter((draft) => draft.etcdCluster === etcdCluster);
    const derived = timeline === 1 ? own.findLast(({ number }) => number === undefined) : undefined;
    return own.findLast(({ number }) => number === timeline) ?? derived;
  };
  for (const segment of segments) if (segment.timeline !== undefined) find(segment)?.segments.push(segment);
  let number = 0;
  return drafts.map((draft) => ({
    number: (number = Math.max(number + 1, draft.number ?? 0)),
    snapshots: draft.snapshots,
    segments: draft.segments,
  }));
}

/**
 * Reads the segments that can be replayed on a snapshot: those of its timeline, from the time of the snapshot on.
 *
 * @throws StorageError; the signal's reason
 */
export async function readSegmentsAfter(
  cluster: Cluster,
  base: SnapshotSummary,
  signal?: AbortSignal,
): Promise<readonly SegmentOutline[]> {
  if (base.etcd.clusterId === undefined) return [];
  return selectSegmentsAfter(
    cluster,
    base,
    await readSegmentOutlines(cluster, new Date(base.time), signal),
    signal,
  );
}

/** The same as {@link readSegmentsAfter}, for outlines that are already read. */
export async function selectSegmentsAfter(
  cluster: Cluster,
  base: SnapshotSummary,
  all: readonly SegmentOutline[],
  signal?: AbortSignal,
): Promise<readonly SegmentOutline[]> {
  const { clusterId, timeline } = base.etcd;
  const own = all.filter(({ etcdCluster }) => etcdCluster === clusterId);
  const isNumbered = timeline !== undefined && own.every((segment) => segment.timeline !== undefined);
  if (isNumbered || own.length === 0) return own.filter((segment) => segment.timeline === timeline);
  const listed = (await listSnapshots([cluster])).snapshots.map(({ summary }) => summary);
  const later = listed.filter(({ id, time }) => id !== base.id && time >= base.time);
  const [first] = await groupIntoTimelines(cluster, [base, ...later], own, signal);
  return first!.segments;
}
