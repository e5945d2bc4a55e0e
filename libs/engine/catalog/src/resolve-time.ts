/*
 * Resolves `--time T`, in the timeline on which the cluster was last seen before T.
 *
 * Invariant: the result includes no write after T, and says how much earlier its state can be. Beyond a few seconds, T is refused, unless
 * a running follower has yet to store that time.
 */
import {
  createReplayPlanner,
  type Cluster,
  ignoreObjectError,
  getLastRevision,
  getObservationTimeMs,
  readTimelinesAndAllSegments,
  type SnapshotSummary,
  type StoredHistory,
  type Timeline,
} from '@etcd-kloset/kloset';
import { MAX_TIME_UNCERTAINTY_MS, sharesClusterIdOrPeerUrl } from '@etcd-kloset/change-log';
import { requireUnambiguousLatest } from '@etcd-kloset/restore';
import { findAbandonedPeriods } from './abandoned-etcd.ts';
import {
  findMisleadingPieces,
  findNewestSnapshotOrSegment,
  isImportedFileTimeline,
  listSnapshotsAndSegments,
  readRecentHistory,
} from './current-timeline.ts';
import { lacksNearBase, readExpiredBases, withExpiredBases } from './expired-bases.ts';
import { findFollowerLiveness } from './follower-liveness.ts';
import { findKnownDamagedIds } from './known-damage.ts';
import { findRevisionByLeaseRenewals } from './kubernetes-lease-renewal-times.ts';
import { listIntactAndRequestedSnapshots } from './resolve-newest-write.ts';
import { type NamedSnapshot, type Resolved } from './resolve-restore-point.ts';
import { chooseBaseSnapshot, listIntactRanges, listRestoreRanges } from './restore-ranges.ts';
import {
  COARSEST_STEP_MS,
  findStateAtTime,
  type RevisionAtTime,
  type StateAtTime,
} from './revision-at-time.ts';
import { hasUsersOrRoles, listDifferingAttachments } from './snapshots-around-point.ts';
import {
  buildUncertainTimeError,
  buildUnrestorableTimeError,
  type PointAfterTime,
  toPointAfterTime,
} from './time-refusals.ts';
import { measureTimeUncertainty } from './time-uncertainty.ts';

/** The last state that is known from before the requested time. */
export interface LastKnownState {
  readonly timeline: Timeline;
  readonly state: StateAtTime;
  /** The base snapshot of the last known state, or undefined if the state cannot be restored. */
  readonly base: SnapshotSummary | undefined;
}

/** The best answer for a time. */
interface Candidate {
  readonly point: Resolved;
  /** Set if the answer may be too old. */
  readonly doubt: { readonly cause: string; readonly later: PointAfterTime | undefined } | undefined;
}

interface HistoryAtTime {
  readonly history: StoredHistory;
  readonly damagedIds: ReadonlySet<string>;
  readonly lastStateBeforeTime: LastKnownState | undefined;
  /** Whether the change log leads from a snapshot to the time. */
  readonly isCovered: boolean;
}

async function readHistoryAtTime(
  namedSnapshot: NamedSnapshot,
  allSnapshots: readonly SnapshotSummary[],
  time: Date,
  signal: AbortSignal | undefined,
): Promise<HistoryAtTime> {
  const { cluster, summary, isLatest } = namedSnapshot;
  const lastEarlierIndex = findLastBackupIndexBefore(allSnapshots, time);
  const historyStartSnapshotIndex = Math.max(
    0,
    Math.min(lastEarlierIndex, isLatest ? Infinity : allSnapshots.findIndex(({ id }) => id === summary.id)),
  );
  // A later snapshot may still hold the revision, and only the older change log knows its time.
  let history =
    lastEarlierIndex !== -1
      ? await readRecentHistory(
          cluster,
          allSnapshots.slice(historyStartSnapshotIndex),
          () => Promise.resolve(allSnapshots),
          signal,
        )
      : await readTimelinesAndAllSegments(cluster, allSnapshots, signal, 0);
  let damagedIds = await findKnownDamagedIds(cluster, history.timelines, signal);
  if (damagedIds.size > 0 && historyStartSnapshotIndex > 0) {
    history = await readTimelinesAndAllSegments(cluster, allSnapshots, signal);
    damagedIds = await findKnownDamagedIds(cluster, history.timelines, signal);
  }
  const lastStateBeforeTime = findLastKnownState(namedSnapshot, history, time, damagedIds);
  const isCovered = lastStateBeforeTime?.base !== undefined && lastStateBeforeTime.state.isContinued;
  return { history, damagedIds, lastStateBeforeTime, isCovered };
}

/** @param allowsUncertainty turns the refusal of an uncertain time into a warning */
export async function resolveRestorePointAtTime(
  namedSnapshot: NamedSnapshot,
  time: Date,
  signal: AbortSignal | undefined,
  allowsUncertainty = false,
): Promise<Resolved> {
  const { cluster, summary, isLatest } = namedSnapshot;
  const allSnapshots = await listIntactAndRequestedSnapshots(namedSnapshot);
  const listed = await readHistoryAtTime(namedSnapshot, allSnapshots, time, signal);
  const expiredBases =
    isLatest && (!listed.isCovered || lacksNearBase(listed.lastStateBeforeTime?.base, time))
      ? await readExpiredBases(cluster, [time])
      : [];
  const all =
    expiredBases.length === 0
      ? listed
      : await readHistoryAtTime(namedSnapshot, withExpiredBases(allSnapshots, expiredBases), time, signal);
  const { history, damagedIds, lastStateBeforeTime } = all.isCovered ? all : listed;
  if (isLatest && lastStateBeforeTime !== undefined)
    await requireUnambiguousLatest({ cluster, summary: lastStateBeforeTime.timeline.snapshots.at(-1)! });
  const requireCertain = ({ point, doubt }: Candidate): Resolved => {
    if (doubt === undefined) return point;
    const refusal = buildUncertainTimeError(time, point, doubt, {
      damagedIds,
      lastKnownState: lastStateBeforeTime,
    });
    if (!allowsUncertainty) throw refusal;
    return { ...point, warnings: [`${refusal.message}. Revision ${point.revision!} is used`] };
  };
  if (lastStateBeforeTime?.base !== undefined && lastStateBeforeTime.state.isContinued) {
    const { timeline, state } = lastStateBeforeTime;
    // If etcd had the same revision after the time, writes without exact times came later, unless a restore has undone them.
    const isSeenAgain = measureTimeUncertainty(timeline, state.revision, time).unobservedMs === 0;
    const warning = findUnwatchedWarning(isSeenAgain ? { ...state, uncertainUpTo: undefined } : state, time);
    return requireCertain(toCandidate(history, damagedIds, lastStateBeforeTime, time, warning));
  }

  // A snapshot that was taken before a backup that precedes the time is not after it, even if a wrong clock has dated it so.
  const snapshotsAfterTime = isLatest
    ? allSnapshots
        .slice(findLastBackupIndexBefore(allSnapshots, time) + 1)
        .filter(
          (each) =>
            !wasTakenAtOrBefore(each, time) &&
            (each.source === 'cluster' || each.lastUnambiguousId === undefined),
        )
    : Date.parse(summary.time) >= +time
      ? [summary]
      : [];
  const snapshotAfterTime = snapshotsAfterTime.find(
    ({ source }, index) => source === 'cluster' || index === 0,
  );
  if (isLatest && lastStateBeforeTime === undefined && snapshotAfterTime !== undefined)
    await requireUnambiguousLatest({ cluster, summary: snapshotAfterTime });
  const canUseLeaseRenewals =
    snapshotAfterTime !== undefined && (snapshotAfterTime.lastUnambiguousId === undefined || !isLatest);
  const timelineEnd =
    lastStateBeforeTime?.base && (await describeTimelineEnd(cluster, history, lastStateBeforeTime, time));
  const renewalLookupPromise = canUseLeaseRenewals
    ? findRevisionByLeaseRenewals(cluster, snapshotAfterTime, time, signal)
    : Promise.resolve(undefined);
  const estimateOrOldestRenewal = await (timelineEnd === undefined
    ? renewalLookupPromise
    : ignoreObjectError(renewalLookupPromise, signal));
  const fromRenewals =
    estimateOrOldestRenewal === undefined || estimateOrOldestRenewal instanceof Date
      ? undefined
      : toRenewalCandidate(snapshotAfterTime!, estimateOrOldestRenewal, time);
  if (fromRenewals !== undefined && fromRenewals.doubt === undefined) return fromRenewals.point;
  if (timelineEnd !== undefined) {
    const { warning, isPending } = timelineEnd;
    const candidate = toCandidate(history, damagedIds, lastStateBeforeTime!, time, warning);
    return isPending ? candidate.point : requireCertain(candidate);
  }
  if (
    fromRenewals !== undefined &&
    +fromRenewals.point.at!.written >=
      +(lastStateBeforeTime?.base === undefined ? 0 : lastStateBeforeTime.state.written)
  )
    return requireCertain(fromRenewals);
  throw await buildUnrestorableTimeError({
    namedSnapshot,
    time,
    history,
    damagedIds,
    lastKnownState: lastStateBeforeTime,
    snapshotAfterTime,
    oldestRenewal: estimateOrOldestRenewal instanceof Date ? estimateOrOldestRenewal : undefined,
  });
}

function wasTakenAtOrBefore(snapshot: SnapshotSummary, time: Date): boolean {
  return getObservationTimeMs(snapshot) <= time.getTime();
}

/**
 * If the clocks of a snapshot's host and of the store disagreed, the snapshot certainly precedes a time only if both clocks say so.
 *
 * @param snapshots in the order in which they were taken
 * @returns -1 if no backup of the running cluster certainly precedes the time
 */
function findLastBackupIndexBefore(snapshots: readonly SnapshotSummary[], time: Date): number {
  return snapshots.findLastIndex(
    (each) =>
      each.source === 'cluster' &&
      each.lastUnambiguousId === undefined &&
      wasTakenAtOrBefore(each, time) &&
      Date.parse(each.time) <= +time,
  );
}

/** Finds the timeline on which the cluster was last seen before a time, and its state then. */
function findLastKnownState(
  { summary, isLatest }: Pick<NamedSnapshot, 'summary' | 'isLatest'>,
  { timelines }: StoredHistory,
  time: Date,
  damagedIds: ReadonlySet<string>,
): LastKnownState | undefined {
  const abandonedTimelines = findAbandonedPeriods(timelines)
    .filter(({ snapshot, untilMs }) => wasTakenAtOrBefore(snapshot, time) && +time < untilMs)
    .map(({ timeline }) => timeline);
  const timelineStatesAtTime = timelines
    .filter((timeline) =>
      isLatest
        ? !abandonedTimelines.includes(timeline)
        : timeline.snapshots.some(({ id }) => id === summary.id),
    )
    .flatMap((timeline) => {
      const state = findStateAtTime(timeline, time);
      return state === undefined ? [] : { timeline, state };
    })
    .sort((a, b) => a.state.seenAtMs - b.state.seenAtMs);
  const bestCandidate =
    timelineStatesAtTime.findLast(({ timeline }) => !isImportedFileTimeline(timeline)) ??
    timelineStatesAtTime.findLast(
      ({ timeline }) => !isLatest || timeline.snapshots[0]!.lastUnambiguousId === undefined,
    );
  if (bestCandidate === undefined) return undefined;
  const { timeline, state } = bestCandidate;
  // If only damaged objects have the revision, choose a base snapshot anyway, so that the restore reports which objects
  // are damaged.
  const base =
    chooseBaseSnapshot(listIntactRanges(timeline, damagedIds), state.revision) ??
    chooseBaseSnapshot(listRestoreRanges(timeline), state.revision);
  const chosenBase = isLatest ? base : summary;
  return {
    timeline,
    state,
    base:
      chosenBase &&
      (!isLatest && wasTakenAtOrBefore(summary, time)
        ? summary
        : preferBaseBeforeTime(chosenBase, bestCandidate, time, damagedIds)),
  };
}

/**
 * Changes to users, alarms and files do not raise the revision, so a snapshot of the right revision can still have
 * changes from after the requested time, or lack earlier ones. If it may, the last snapshot before that time is used instead.
 */
function preferBaseBeforeTime(
  base: SnapshotSummary,
  { timeline, state: { revision } }: Omit<LastKnownState, 'base'>,
  time: Date,
  damagedIds: ReadonlySet<string>,
): SnapshotSummary {
  if (getLastRevision(base) !== revision) return base;
  const earlier = timeline.snapshots.findLast(
    (each) => wasTakenAtOrBefore(each, time) && each.revision <= revision && !damagedIds.has(each.id),
  );
  if (earlier === undefined || (wasTakenAtOrBefore(base, time) && earlier.id < base.id)) return base;
  const mayDiffer =
    [earlier, base].some(hasUsersOrRoles) ||
    base.etcd.alarms.length > 0 ||
    listDifferingAttachments(earlier, base).length > 0;
  return mayDiffer &&
    createReplayPlanner(timeline.segments, damagedIds)(earlier, revision).reachedRevision >= revision
    ? earlier
    : base;
}

function findUnwatchedWarning(
  { revision, uncertainUpTo, seenAtMs }: Pick<StateAtTime, 'revision' | 'uncertainUpTo' | 'seenAtMs'>,
  time: Date,
  toleranceMs = COARSEST_STEP_MS,
): string | undefined {
  if (uncertainUpTo !== undefined || +time - seenAtMs <= toleranceMs) return undefined;
  return `the change log does not show that a follower was watching at ${time.toISOString()}. The cluster was at revision ${revision} before and after that time, but a restore in between could have undone other writes`;
}

/**
 * Describes the last state of a timeline, if that is the best answer for a time after it.
 *
 * @returns `isPending` if a follower that is not overdue has yet to store that time
 */
async function describeTimelineEnd(
  { store }: Cluster,
  { timelines }: StoredHistory,
  { timeline, state }: LastKnownState,
  time: Date,
): Promise<{ readonly warning: string; readonly isPending: boolean } | undefined> {
  if (isImportedFileTimeline(timeline)) return undefined;
  const hasLaterRevision = getLastRevision(findNewestSnapshotOrSegment(timeline)) > state.revision;
  const lastSeenText = `the cluster was last seen at revision ${state.revision} at ${new Date(state.seenAtMs).toISOString()}`;
  const misleading = findMisleadingPieces(timelines);
  const nextTimelineObservation = timelines
    .filter((each) => each !== timeline && !isImportedFileTimeline(each))
    .flatMap((each) =>
      listSnapshotsAndSegments(each)
        .filter((piece) => !misleading.has(piece))
        .map((piece) => ({
          atMs: getObservationTimeMs(piece),
          first: each.snapshots[0]!,
        })),
    )
    .filter(({ atMs }) => atMs > state.seenAtMs)
    .sort((a, b) => a.atMs - b.atMs)[0];
  if (nextTimelineObservation === undefined) {
    const deadlineMs = +(findFollowerLiveness(timeline.segments)?.nextRecordBy ?? 0);
    if (+time > deadlineMs || timeline.segments.some(({ to }) => to > state.revision)) return undefined;
    const isPending = +(await store.storage.now()) <= deadlineMs;
    if (hasLaterRevision && !isPending) return undefined;
    const followerText = isPending
      ? 'If it was written to since, the follower has not stored that yet'
      : 'The follower has stored nothing since';
    return { warning: `${lastSeenText}. ${followerText}`, isPending };
  }
  const isEndingKnown =
    timeline.segments.length > 0 || nextTimelineObservation.first.lastUnambiguousId !== undefined;
  if (hasLaterRevision || !isEndingKnown || +time >= nextTimelineObservation.atMs) return undefined;
  const isOtherCluster =
    nextTimelineObservation.first.lastUnambiguousId !== undefined &&
    !sharesClusterIdOrPeerUrl(timeline.snapshots.at(-1)!, nextTimelineObservation.first);
  const historyChangeText = isOtherCluster ? 'another cluster had its name' : 'had another history';
  const warning = `${lastSeenText}, and ${historyChangeText} by ${new Date(nextTimelineObservation.atMs).toISOString()}. Writes in between are not stored`;
  return { warning, isPending: false };
}

function toCandidate(
  { timelines }: StoredHistory,
  damagedIds: ReadonlySet<string>,
  { timeline, state, base }: LastKnownState,
  time: Date,
  warning: string | undefined,
): Candidate {
  const { revision, written, next, uncertainUpTo } = state;
  const { totalMs, unobservedMs, movedAfter } = measureTimeUncertainty(timeline, revision, time);
  const point = {
    snapshot: base!.id,
    revision,
    at: { revision, written, next, uncertainUpTo, uncertaintyMs: totalMs },
    warnings: warning === undefined ? [] : [warning],
  };
  if (unobservedMs <= MAX_TIME_UNCERTAINTY_MS) return { point, doubt: undefined };

  const laterBase =
    uncertainUpTo === undefined || movedAfter !== undefined
      ? undefined
      : chooseBaseSnapshot(listIntactRanges(timeline, damagedIds), uncertainUpTo);
  const nextSnapshot = timelines
    .filter((each) => !isImportedFileTimeline(each))
    .flatMap(({ snapshots }) => snapshots)
    .filter((each) => !wasTakenAtOrBefore(each, time) && !damagedIds.has(each.id))
    .filter((each) => getLastRevision(each) >= revision || !timeline.snapshots.includes(each))
    .sort((a, b) => getObservationTimeMs(a) - getObservationTimeMs(b))[0];
  const later =
    laterBase === undefined
      ? toPointAfterTime(nextSnapshot)
      : { snapshot: laterBase.id, revision: uncertainUpTo! };
  const cause =
    movedAfter === undefined
      ? (warning ?? `the writes after revision ${revision} have no exact times`)
      : `the endpoints were moved to another etcd at some time after ${movedAfter.toISOString()}`;
  return { point, doubt: { cause, later } };
}

function toRenewalCandidate(snapshot: SnapshotSummary, renewal: RevisionAtTime, time: Date): Candidate {
  const { revision, written, uncertainUpTo } = renewal;
  const uncertaintyMs = uncertainUpTo === undefined ? 0 : +time - +written;
  // A rollback does not fit between two renewals that are seconds apart.
  const toleranceMs = renewal.next === undefined ? COARSEST_STEP_MS : MAX_TIME_UNCERTAINTY_MS;
  const warning = findUnwatchedWarning({ ...renewal, seenAtMs: +written }, time, toleranceMs);
  const point = {
    snapshot: snapshot.id,
    revision,
    at: { ...renewal, uncertaintyMs },
    warnings: warning === undefined ? [] : [warning],
  };
  if (uncertaintyMs <= MAX_TIME_UNCERTAINTY_MS) return { point, doubt: undefined };
  const cause = `the last earlier write with a known time was at ${written.toISOString()}`;
  return { point, doubt: { cause, later: { snapshot: snapshot.id, revision: uncertainUpTo! } } };
}
