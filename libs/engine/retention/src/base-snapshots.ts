/* Finds the snapshots and segments from which a restore reaches each point of the recovery window. */
import { findDoubtfulSnapshotIds } from '@etcd-kloset/catalog';
import {
  computeMaxReplayCost,
  createReplayPlanner,
  estimateReplayCost,
  getSnapshotRevisionSpan,
  MAX_REPLAY_MS,
  parseIdTime,
  type SegmentOutline,
  SKEW_MS,
  type SnapshotSummary,
  type Timeline,
  DEFAULT_POLICY,
} from '@etcd-kloset/kloset';
import { type History, type HistorySnapshot, toHistoryOfIds } from './history.ts';

/** Whether the change log can be replayed on a snapshot. An imported file does not say which cluster wrote it. */
export function canBeBaseSnapshot({
  summary,
  isIncomplete,
  isUnreadable,
  hasRetiredKey,
}: HistorySnapshot): boolean {
  if (isIncomplete === true || isUnreadable === true || hasRetiredKey === true) return false;
  return summary === undefined || (summary.encoding === 'rows' && summary.etcd.clusterId !== undefined);
}

/** A restore of `latest` builds on no snapshot of a corrupt or cut-off member, so such a snapshot cannot replace an earlier base. */
function listBaseCandidates({ snapshots, timelines = [] }: History): HistorySnapshot[] {
  const doubtfulIds = new Set(timelines.flatMap((each) => [...findDoubtfulSnapshotIds(each)]));
  return snapshots.filter(
    (each) => each.state !== 'released' && canBeBaseSnapshot(each) && !doubtfulIds.has(each.id),
  );
}

/**
 * Returns the snapshot on which a restore to the start of the window builds. A snapshot of another cluster, or one from after
 * a data loss, does not contain the writes of the earlier change log.
 */
export function findWindowBase(history: History, startMs: number): HistorySnapshot | undefined {
  const { damagedIds } = history;
  const earlier = listBaseCandidates(history).filter(
    (each) => each.state === 'listed' && +each.time <= startMs,
  );
  return (
    earlier.findLast(({ id, summary }) => summary?.lastUnambiguousId === undefined && !damagedIds.has(id)) ??
    earlier[0]
  );
}

interface WindowNeeds {
  /** The snapshots that the window needs beyond those that are kept anyway. */
  readonly baseIds: ReadonlySet<string>;
  /** The snapshots that the result assumes to be intact. */
  readonly trustedIds: ReadonlySet<string>;
  /** The earliest time in the id of a needed segment. */
  readonly sinceMs: number;
}

/**
 * Keeps the window's first base snapshot, the first after each gap, rollback, change of users or known damage, one per day, and enough to
 * keep each replay within its limit. It also keeps a timeline's last snapshot if that has writes that the follower did not
 * store, for example just before etcd lost its data.
 *
 * The listed snapshots serve the window as far as they can. A forgotten one is chosen only for what they leave uncovered, so
 * the choice does not change while a lock delays a deletion.
 *
 * @param endMs the time in the id of the last needed segment. It is set for the window of a hold
 * @param minReplayLimitBytes see `computeMaxReplayCost`
 */
export function findWindowNeeds(
  history: History,
  { startMs, endMs = Infinity }: { readonly startMs: number; readonly endMs?: number },
  isKept: (id: string) => boolean,
  minReplayLimitBytes?: number,
): WindowNeeds {
  const { timelines, damagedIds } = history;
  const isInWindow = ({ id, lost }: SegmentOutline): boolean =>
    lost === undefined && startMs <= +parseIdTime(id) && +parseIdTime(id) <= endMs;
  // After continuous backup has stopped, only the writes since the newest snapshot are needed.
  const isEmpty = endMs === Infinity && (history.changeLogEndMs ?? Infinity) < startMs;
  const windowBase = findWindowBase(history, isEmpty ? Infinity : startMs);
  const baseIds = new Set<string>();
  const trustedIds = new Set(windowBase && [windowBase.id]);
  let sinceMs = windowBase === undefined ? startMs : +windowBase.time - SKEW_MS;

  const isChosen = (id: string): boolean => isKept(id) || baseIds.has(id);

  const visitTimeline = (timeline: Timeline, candidates: readonly HistorySnapshot[]): void => {
    const { segments } = timeline;
    const candidateIds = new Set(candidates.map(({ id }) => id));
    const snapshots = timeline.snapshots.filter(({ id }) => candidateIds.has(id));
    // A repair may restore a corrupt segment, so its base snapshot is still needed.
    const planReplay = createReplayPlanner(segments);
    const planIntactReplay = segments.some(({ id }) => damagedIds.has(id))
      ? createReplayPlanner(segments, damagedIds)
      : undefined;
    const windowSegments = segments.filter(isInWindow);
    // The last kept snapshot from which the change log leads to the current one.
    let base: { readonly summary: SnapshotSummary; replayBytes: number } | undefined;
    let lastSegment: SegmentOutline | undefined;
    for (const [index, summary] of snapshots.entries()) {
      const { id } = summary;
      const next = snapshots[index + 1];
      const targetRevision = next?.revision ?? Infinity;
      const plan = planReplay(summary, targetRevision);
      // The writes after the last snapshot never expire.
      const hasReplay = plan.segments.some(
        (each) => isInWindow(each) || (id === windowBase?.id && next === undefined),
      );
      const coversWindow = hasReplay || holdsRevisionCompactedInNext(summary, next, windowSegments);
      // The next snapshot has the same revision, so it is the base of the following changes unless it is damaged.
      const isSpare =
        targetRevision === summary.revision && windowSegments.some(({ to }) => to > targetRevision);
      // A restore reads a segment that spans this snapshot only once.
      if (base !== undefined)
        base.replayBytes += estimateReplayCost(plan.segments.filter((each) => each !== lastSegment));
      lastSegment = plan.segments.at(-1) ?? lastSegment;
      if (!isChosen(id) && (coversWindow || isSpare)) {
        if (base !== undefined) trustedIds.add(base.summary.id);
        if (base === undefined || damagedIds.has(base.summary.id)) {
          if (isSpare) trustedIds.add(next!.id);
          if (coversWindow || damagedIds.has(next!.id)) baseIds.add(id);
        } else if (hasReplay) {
          const nextTimeMs = +(
            candidates.find((each) => (next === undefined ? each.id > id : each.id >= next.id))?.time ??
            Infinity
          );
          if (
            nextTimeMs - Date.parse(base.summary.time) > MAX_REPLAY_MS ||
            base.replayBytes > computeMaxReplayCost(base.summary, minReplayLimitBytes)
          )
            baseIds.add(id);
        }
      }
      const isTakenInWindow =
        windowSegments.length > 0 && startMs <= Date.parse(summary.time) && Date.parse(summary.time) <= endMs;
      if (!isChosen(id) && isTakenInWindow && base !== undefined && hasOtherUsers(summary, base.summary))
        baseIds.add(id);
      const hasUnloggedWrites =
        next === undefined && windowSegments.length > 0 && segments.every(({ to }) => to < summary.revision);
      if (!isKept(id) && hasUnloggedWrites) baseIds.add(id);
      if (!isKept(id) && id === windowBase?.id && windowSegments.length > 0) baseIds.add(id);
      if (isChosen(id)) base = { summary, replayBytes: estimateReplayCost(plan.segments) };
      if (hasReplay && base !== undefined)
        sinceMs = Math.min(sinceMs, Date.parse(base.summary.time) - SKEW_MS);
      if ((planIntactReplay?.(summary, targetRevision) ?? plan).reachedRevision < targetRevision)
        base = undefined;
    }
  };
  const candidates = listBaseCandidates(history);
  const listed = candidates.filter(({ state }) => state === 'listed');
  for (const each of listed.length === candidates.length ? [listed] : [listed, candidates])
    for (const timeline of timelines ?? []) visitTimeline(timeline, each);
  return { baseIds, trustedIds, sinceMs };
}

/** The change log has no users, so a restore needs the first snapshot after each change of them. */
function hasOtherUsers(
  { etcd: { auth } }: SnapshotSummary,
  { etcd: { auth: earlier } }: SnapshotSummary,
): boolean {
  if (auth === undefined) return false;
  return earlier === undefined
    ? auth.revision > 1
    : auth.revision !== earlier.revision || auth.enabled !== earlier.enabled;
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

/** Returns from when the recovery window needs the change log, for a caller without a key. */
export function findChangeLogStartByIds(
  snapshotIds: readonly string[],
  now: Date,
  recoveryWindowMs = DEFAULT_POLICY.recoveryWindowMs,
): number {
  return findWindowNeeds(toHistoryOfIds(snapshotIds), { startMs: +now - recoveryWindowMs }, () => true)
    .sinceMs;
}
