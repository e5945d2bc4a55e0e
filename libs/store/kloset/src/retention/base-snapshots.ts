import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { type Cluster, type ClusterListing } from '../cluster/cluster-folder.ts';
import { getSnapshotRevisionSpan } from '../change-log/change-log-holes.ts';
import { computeMaxReplayCost, estimateReplayCost } from '../change-log/replay-limit.ts';
import { planReplay } from '../change-log/replay-plan.ts';
import { type SegmentOutline } from '../change-log/segment-header-summaries.ts';
import { readTimelinesAndAllSegments } from '../change-log/timelines.ts';
import { readDamagedDigests } from '../damage/damage-notes.ts';
import { isSnapshotDamaged } from '../snapshots/missing-objects.ts';

/**
 * A restore replays at most a day of changes. The extra hour allows for daily snapshots that are not exactly
 * 24 hours apart.
 */
const MAX_REPLAY_MS = 25 * 3_600_000;

/**
 * Whether the change log can be replayed on a snapshot. An imported file does not say which cluster wrote it.
 */
export function canBeBaseSnapshot({
  retentionRank,
  summary,
}: {
  readonly retentionRank: number;
  readonly summary: SnapshotSummary;
}): boolean {
  return retentionRank > 0 && summary.encoding === 'rows' && summary.etcd.clusterId !== undefined;
}

/**
 * Whether the change log before a snapshot may expire with the recovery window. A snapshot of another cluster, or one from after a data
 * loss, does not contain the writes of that log.
 */
export function supersedesEarlierChangeLog(summary: SnapshotSummary): boolean {
  return canBeBaseSnapshot({ summary, retentionRank: 1 }) && summary.lastUnambiguousId === undefined;
}

/**
 * Returns the id of the newest snapshot that a restore can use instead of the earlier change log. It skips imported and unreadable
 * snapshots, those of another cluster, and those from after a data loss.
 */
export async function findLastSupersedingId(
  oldestFirst: readonly string[],
  readSummary: (id: string) => Promise<SnapshotSummary | undefined>,
): Promise<string | undefined> {
  for (const id of oldestFirst.toReversed()) {
    const summary = await readSummary(id);
    if (summary !== undefined && supersedesEarlierChangeLog(summary)) return id;
  }
  return undefined;
}

/**
 * Finds the snapshots that retention must keep so that the whole change log stays usable: the first one, the
 * first after each gap, rollback or known damage, one per day, and enough to keep each replay within its limit. It also finds a timeline's last snapshot if that
 * has writes that the follower did not store, for example just before etcd lost its data.
 *
 * @param oldestFirst the snapshots that can be a base
 * @param isKeptByPolicy whether the retention policy keeps a snapshot anyway
 * @param minReplayLimitBytes see `computeMaxReplayCost`
 * @param isOnlyForCoverage omits the snapshots that only shorten a replay
 * @returns the ids of the additional snapshots to keep
 * @throws StorageError; the signal's reason
 */
export async function findRequiredBaseSnapshots(
  cluster: Cluster,
  listing: ClusterListing,
  oldestFirst: readonly SnapshotSummary[],
  isKeptByPolicy: (id: string) => boolean,
  {
    signal,
    minReplayLimitBytes,
    isOnlyForCoverage = false,
  }: {
    readonly isOnlyForCoverage?: boolean;
    readonly signal?: AbortSignal | undefined;
    readonly minReplayLimitBytes?: number | undefined;
  },
): Promise<ReadonlySet<string>> {
  const requiredBaseIds = new Set<string>();
  if (oldestFirst.every(({ id }) => isKeptByPolicy(id))) return requiredBaseIds;
  const corruptDigests = await readDamagedDigests(cluster, listing.notes, () => undefined);
  const isDamaged = ({ id }: SnapshotSummary): Promise<boolean> =>
    isSnapshotDamaged(cluster, listing, corruptDigests, id);
  // Read the change log from its start. If its first base snapshot is lost, a later snapshot may still hold those revisions.
  const { timelines } = await readTimelinesAndAllSegments(cluster, oldestFirst, signal, 0);
  for (const { snapshots, segments } of timelines) {
    const corruptSegmentIds = new Set(
      segments.filter(({ digest }) => corruptDigests.has(digest)).map(({ id }) => id),
    );
    // The last kept snapshot from which the change log leads to the current one. Its record is read only if a decision depends on it.
    let lastKeptBase:
      { readonly summary: SnapshotSummary; isDamaged?: boolean; replayBytes: number } | undefined;
    for (const [index, summary] of snapshots.entries()) {
      const nextInTimeline = snapshots[index + 1];
      const targetRevision = nextInTimeline?.revision ?? Infinity;
      const nextInAnyTimeline = nextInTimeline ?? oldestFirst[oldestFirst.indexOf(summary) + 1];
      const nextSnapshotTimeMs =
        nextInAnyTimeline === undefined ? Infinity : Date.parse(nextInAnyTimeline.time);
      // A repair may restore a corrupt segment, so its base snapshot is still needed.
      const replayPlan = planReplay(summary, targetRevision, segments);
      const hasSegmentsToReplay = replayPlan.segments.length > 0;
      const replayBytes = estimateReplayCost(replayPlan.segments);
      if (lastKeptBase !== undefined) lastKeptBase.replayBytes += replayBytes;
      const coversLoggedRevisions =
        hasSegmentsToReplay || holdsRevisionCompactedInNext(summary, nextInTimeline, segments);
      // The next snapshot has the same revision, so it is the base of the following changes unless it is damaged.
      const isSpareBase =
        targetRevision === summary.revision && segments.some(({ to }) => to > targetRevision);
      if (!isKeptByPolicy(summary.id) && (coversLoggedRevisions || isSpareBase)) {
        if (lastKeptBase !== undefined) lastKeptBase.isDamaged ??= await isDamaged(lastKeptBase.summary);
        if (lastKeptBase === undefined || lastKeptBase.isDamaged === true) {
          if (coversLoggedRevisions || (await isDamaged(nextInTimeline!))) requiredBaseIds.add(summary.id);
        } else if (hasSegmentsToReplay && !isOnlyForCoverage) {
          const isBaseTooOld = nextSnapshotTimeMs - Date.parse(lastKeptBase.summary.time) > MAX_REPLAY_MS;
          if (
            isBaseTooOld ||
            lastKeptBase.replayBytes > computeMaxReplayCost(lastKeptBase.summary, minReplayLimitBytes)
          )
            requiredBaseIds.add(summary.id);
        }
      }
      const hasWritesAfterChangeLog =
        nextInTimeline === undefined &&
        segments.length > 0 &&
        segments.every(({ to }) => to < summary.revision);
      if (hasWritesAfterChangeLog && !isKeptByPolicy(summary.id)) requiredBaseIds.add(summary.id);
      if (isKeptByPolicy(summary.id) || requiredBaseIds.has(summary.id))
        lastKeptBase = { summary, replayBytes };
      const { reachedRevision } =
        corruptSegmentIds.size === 0
          ? replayPlan
          : planReplay(summary, targetRevision, segments, corruptSegmentIds);
      if (reachedRevision < targetRevision) lastKeptBase = undefined;
    }
  }
  return requiredBaseIds;
}

/** Whether a snapshot holds a revision of the change log that etcd had compacted before the next snapshot. */
function holdsRevisionCompactedInNext(
  summary: SnapshotSummary,
  next: SnapshotSummary | undefined,
  segments: readonly SegmentOutline[],
): boolean {
  const revisionSpan = getSnapshotRevisionSpan(summary);
  const endRevision = Math.min(
    revisionSpan.to,
    next === undefined ? Infinity : getSnapshotRevisionSpan(next).after,
  );
  return segments.some(({ after, to }) => Math.max(after, revisionSpan.after) < Math.min(to, endRevision));
}
