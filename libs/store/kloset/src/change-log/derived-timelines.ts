/*
 * Finds the timeline of snapshots and segments that record none, because version 0.1 wrote them.
 *
 * A follower never continues across a rollback that it can see, so an unbroken run of segments belongs to one timeline. Where a run
 * ends, or where two snapshots overlap, their rows are compared. Times only put runs and snapshots in order. If that order is wrong,
 * the checksum comparison during replay still refuses to mix two histories.
 */
import { type Cluster, readSnapshot } from '../cluster/cluster-folder.ts';
import { ignoreObjectError } from '../errors.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { readFirstRowChecksums, type RowChecksums } from './row-checksums.ts';
import { type SegmentOutline, SKEW_MS } from './segment-header-summaries.ts';

export interface TimelineDraft {
  readonly etcdCluster: string | undefined;
  /** The recorded timeline number, if one of the snapshots has it. */
  number: number | undefined;
  readonly snapshots: SnapshotSummary[];
  readonly segments: SegmentOutline[];
}

/** Consecutive segments: each one starts where the previous one ends. */
type Run = SegmentOutline[];

/** The state kept for one etcd cluster id while its snapshots and segments are processed in time order. */
interface History {
  /** Undefined before the first snapshot, and between a rollback and the next snapshot. */
  currentTimeline: TimelineDraft | undefined;
  /** The runs of consecutive segments that belong to the current timeline. */
  runs: Run[];
  /** Runs of consecutive segments that started before their base snapshot was taken. */
  runsAwaitingSnapshot: Run[];
}

/**
 * @param snapshots oldest first; those with a timeline number are grouped by it
 * @param segments without a timeline number, in the order of their ids
 */
export async function deriveTimelines(
  cluster: Cluster,
  snapshots: readonly SnapshotSummary[],
  segments: readonly SegmentOutline[],
  signal: AbortSignal | undefined,
): Promise<TimelineDraft[]> {
  const rowComparison = new RowComparison(cluster, signal);
  const timelineDrafts: TimelineDraft[] = [];
  const historiesByEtcdClusterId = new Map<string | undefined, History>();
  const getOrCreateHistory = (etcdCluster: string | undefined): History => {
    if (!historiesByEtcdClusterId.has(etcdCluster))
      historiesByEtcdClusterId.set(etcdCluster, {
        currentTimeline: undefined,
        runs: [],
        runsAwaitingSnapshot: [],
      });
    return historiesByEtcdClusterId.get(etcdCluster)!;
  };
  const unassignedSegmentRuns = groupConsecutiveSegments(segments);
  const assignSegmentRunsStartedBy = async (
    timeMs: number,
    laterSnapshots: readonly SnapshotSummary[],
  ): Promise<void> => {
    while (unassignedSegmentRuns.length > 0 && unassignedSegmentRuns[0]![0]!.receivedMs <= timeMs) {
      const segmentRun = unassignedSegmentRuns.shift()!;
      await assignSegmentRunToTimeline(
        segmentRun,
        getOrCreateHistory(segmentRun[0]!.etcdCluster),
        laterSnapshots,
        rowComparison,
      );
    }
  };
  for (const [index, snapshot] of snapshots.entries()) {
    if (unassignedSegmentRuns.length > 0)
      await assignSegmentRunsStartedBy(Date.parse(snapshot.time), snapshots.slice(index));
    const clusterHistory = getOrCreateHistory(snapshot.etcd.clusterId);
    let timelineDraft = await findTimelineContinuedBySnapshot(
      snapshot,
      clusterHistory,
      timelineDrafts,
      rowComparison,
    );
    if (timelineDraft === undefined)
      timelineDrafts.push(
        (timelineDraft = {
          etcdCluster: snapshot.etcd.clusterId,
          number: undefined,
          snapshots: [],
          segments: [],
        }),
      );
    if (timelineDraft !== clusterHistory.currentTimeline)
      flushRunsAndEndTimeline(clusterHistory, Date.parse(snapshot.time));
    clusterHistory.currentTimeline = timelineDraft;
    timelineDraft.number ??= snapshot.etcd.timeline;
    timelineDraft.snapshots.push(snapshot);
    for (const segmentRun of clusterHistory.runsAwaitingSnapshot.splice(0))
      if (!(await rowComparison.wasSegmentRunRolledBack(segmentRun, snapshot)))
        clusterHistory.runs.push(segmentRun);
  }
  await assignSegmentRunsStartedBy(Infinity, []);
  for (const history of historiesByEtcdClusterId.values()) flushRunsAndEndTimeline(history, Infinity);
  return timelineDrafts;
}

/** Links segments into runs, ordered by the time of their first segment. A retraction is a run of its own. */
function groupConsecutiveSegments(segments: readonly SegmentOutline[]): Run[] {
  const runs: Run[] = [];
  const runsByEnd = new Map<string, Run>();
  for (const segment of segments) {
    const { etcdCluster, after, to, missed: retraction } = segment;
    const precedingRun = retraction === undefined ? runsByEnd.get(`${etcdCluster} ${after}`) : undefined;
    const segmentRun = precedingRun ?? [];
    if (precedingRun === undefined) runs.push(segmentRun);
    else runsByEnd.delete(`${etcdCluster} ${after}`);
    segmentRun.push(segment);
    if (retraction === undefined) runsByEnd.set(`${etcdCluster} ${to}`, segmentRun);
  }
  // If a clock was ahead for a while, some segments sort after their successors. Use the order of arrival in the store
  // to reconnect their runs.
  for (const segmentRun of runs) {
    const firstSegment = segmentRun[0];
    const precedingRun =
      firstSegment && firstSegment.missed === undefined
        ? runsByEnd.get(`${firstSegment.etcdCluster} ${firstSegment.after}`)
        : undefined;
    if (
      precedingRun === undefined ||
      precedingRun === segmentRun ||
      precedingRun.at(-1)!.arrived > firstSegment!.arrived
    )
      continue;
    runsByEnd.delete(`${firstSegment!.etcdCluster} ${firstSegment!.after}`);
    runsByEnd.set(`${firstSegment!.etcdCluster} ${segmentRun.at(-1)!.to}`, precedingRun);
    for (const segment of segmentRun.splice(0)) precedingRun.push(segment);
  }
  return runs
    .filter((segmentRun) => segmentRun.length > 0)
    .sort((a, b) => a[0]!.receivedMs - b[0]!.receivedMs);
}

/**
 * Adds a run of consecutive segments to the current timeline. If the run may belong to a later snapshot, such as the first
 * one after a rollback, it goes to `history.runsAwaitingSnapshot` instead.
 */
async function assignSegmentRunToTimeline(
  segmentRun: Run,
  history: History,
  laterSnapshots: readonly SnapshotSummary[],
  rowComparison: RowComparison,
): Promise<void> {
  const [firstSegment] = segmentRun as [SegmentOutline];
  const baseSnapshot = history.currentTimeline?.snapshots.at(-1);
  if (baseSnapshot === undefined) return void history.runsAwaitingSnapshot.push(segmentRun);
  if (firstSegment.missed !== undefined) return void history.runs.push(segmentRun);
  const timelineSegments = history.runs.flat();
  const hasRevisionDecreased = timelineSegments.some(
    ({ to, receivedMs }) =>
      to > firstSegment.to &&
      receivedMs < firstSegment.receivedMs - SKEW_MS &&
      firstSegment.writeTimes !== '',
  );
  if (hasRevisionDecreased || (await rowComparison.startsFromDifferentRow(firstSegment, baseSnapshot))) {
    flushRunsAndEndTimeline(history, firstSegment.receivedMs);
    return void history.runsAwaitingSnapshot.push(segmentRun);
  }
  const continuesCurrentTimeline =
    firstSegment.after <= baseSnapshot.revision ||
    timelineSegments.some(({ to }) => to === firstSegment.after);
  const hasLaterBaseSnapshot = laterSnapshots.some(
    ({ etcd, revision }) => etcd.clusterId === firstSegment.etcdCluster && revision >= firstSegment.after,
  );
  (continuesCurrentTimeline || !hasLaterBaseSnapshot ? history.runs : history.runsAwaitingSnapshot).push(
    segmentRun,
  );
}

function flushRunsAndEndTimeline(history: History, timeMs: number): void {
  for (const segment of history.runs.splice(0).flat())
    if (segment.receivedMs <= timeMs + SKEW_MS) history.currentTimeline?.segments.push(segment);
  history.currentTimeline = undefined;
}

/** Returns the timeline that a snapshot continues, or undefined if it starts a new one. */
async function findTimelineContinuedBySnapshot(
  snapshot: SnapshotSummary,
  { currentTimeline, runs }: History,
  timelineDrafts: readonly TimelineDraft[],
  rowComparison: RowComparison,
): Promise<TimelineDraft | undefined> {
  const { clusterId, timeline } = snapshot.etcd;
  // An imported file does not say which cluster wrote it.
  if (clusterId === undefined) return undefined;
  if (timeline !== undefined) {
    const recordedTimeline = timelineDrafts.findLast(
      ({ etcdCluster, number }) => etcdCluster === clusterId && number === timeline,
    );
    if (recordedTimeline !== undefined || timeline > 1 || currentTimeline?.number !== undefined)
      return recordedTimeline;
  }
  const previousSnapshot = currentTimeline?.snapshots.at(-1);
  if (previousSnapshot === undefined || previousSnapshot.lastUnambiguousId !== snapshot.lastUnambiguousId)
    return undefined;
  if (await rowComparison.hasRollbackBetween(previousSnapshot, snapshot)) return undefined;
  for (const segmentRun of runs)
    if (
      segmentRun.at(-1)!.to > previousSnapshot.revision &&
      (await rowComparison.wasSegmentRunRolledBack(segmentRun, snapshot))
    )
      return undefined;
  return currentTimeline;
}

/** Compares rows at one revision. Where the row is compacted or unreadable, there is no evidence of a rollback. */
class RowComparison {
  readonly #cluster: Cluster;
  readonly #signal: AbortSignal | undefined;

  constructor(cluster: Cluster, signal: AbortSignal | undefined) {
    this.#cluster = cluster;
    this.#signal = signal;
  }

  /** Whether the later snapshot lacks the last write of the earlier one. */
  async hasRollbackBetween(earlier: SnapshotSummary, later: SnapshotSummary): Promise<boolean> {
    if (later.revision < earlier.revision) return true;
    const keptAllRows =
      later.parent === earlier.id && later.rows.total - later.rows.new === earlier.rows.total;
    const checksums = keptAllRows ? undefined : await this.#readChecksumsAtRevision(later, earlier.revision);
    const expectedCrc =
      checksums &&
      (earlier.lastRowCrc ?? (await this.#readChecksumsAtRevision(earlier, earlier.revision))?.crc);
    return expectedCrc !== undefined && expectedCrc !== checksums?.crc;
  }

  /** Whether a run ended before a snapshot was taken, and the snapshot lacks the run's last write. */
  async wasSegmentRunRolledBack(segmentRun: Run, snapshot: SnapshotSummary): Promise<boolean> {
    const lastSegment = segmentRun.at(-1)!;
    if (lastSegment.missed !== undefined || lastSegment.receivedMs > Date.parse(snapshot.time)) return false;
    if (lastSegment.to > snapshot.revision) return true;
    const checksums = await this.#readChecksumsAtRevision(snapshot, lastSegment.to);
    if (checksums === undefined) return false;
    if (lastSegment.lastCrc !== undefined) return lastSegment.lastCrc !== checksums.crc;
    return (
      lastSegment.last !== undefined &&
      lastSegment.epoch === checksums.epoch &&
      lastSegment.last !== checksums.hash
    );
  }

  /** Whether a segment starts from a different row than the snapshot has at that revision. */
  async startsFromDifferentRow(
    { after, before: startRowCrc }: SegmentOutline,
    snapshot: SnapshotSummary,
  ): Promise<boolean> {
    const checksums =
      startRowCrc === undefined ? undefined : await this.#readChecksumsAtRevision(snapshot, after);
    return checksums !== undefined && checksums.crc !== startRowCrc;
  }

  async #readChecksumsAtRevision(
    summary: SnapshotSummary,
    revision: number,
  ): Promise<(RowChecksums & { readonly epoch: number }) | undefined> {
    if (summary.encoding !== 'rows' || revision < summary.compactRevision || revision > summary.revision)
      return undefined;
    const readChecksums = async () => {
      const { snapshotMap, record } = await readSnapshot(this.#cluster, summary.id);
      const checksums = await readFirstRowChecksums(this.#cluster, snapshotMap, revision);
      return checksums && { ...checksums, epoch: record.epoch };
    };
    return ignoreObjectError(readChecksums(), this.#signal);
  }
}
