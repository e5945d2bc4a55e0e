/*
 * Finds the revision that a cluster had at a time. etcd records no times, so they come from the follower and from the snapshots.
 *
 * Invariant: every recorded time is an upper bound ("written by then"). The result is the highest revision whose bound is not after
 * the requested time, so it never includes a later write. If more may have been written by then, the result says so.
 */
import {
  decodeWriteTimes,
  recordsEtcdHistory,
  getObservationTimeMs,
  type SegmentOutline,
  type SnapshotSummary,
  type Timeline,
  type WriteTime,
} from '@etcd-kloset/kloset';

export interface RevisionAtTime {
  readonly revision: number;
  /** The revision had been written by this time. */
  readonly written: Date;
  /** The next write had happened by this time, if one is known. */
  readonly next: Date | undefined;
  /** Set if write times are uncertain: at the requested time, the cluster was somewhere between `revision` and this revision. */
  readonly uncertainUpTo?: number | undefined;
  /** Set for a requested time: the revision may have been replaced by a later one up to this many milliseconds before it. */
  readonly uncertaintyMs?: number | undefined;
  /** Set for the newest stored write, if a follower has watched its timeline. */
  readonly followerSeenAt?: Date | undefined;
}

/** The state of the cluster at a requested time, according to one timeline. */
export interface StateAtTime extends RevisionAtTime {
  /** The last time, up to the requested one, at which the cluster is known to have been on this timeline. */
  readonly seenAtMs: number;
  /** Whether the timeline shows what came next: the following write, or the same revision at a later time. */
  readonly isContinued: boolean;
}

/** Version 0.1, and the segments of a very busy cluster, date writes only to within this time. */
export const COARSEST_STEP_MS = 1000;

/** @returns undefined if the timeline does not show what happened around that time, as in a gap or after its last write */
export function findRevisionAtTime(timeline: Timeline, time: Date): RevisionAtTime | undefined {
  const state = findStateAtTime(timeline, time);
  if (state?.isContinued !== true) return undefined;
  const { revision, written: writtenAt, next: nextWriteAt, uncertainUpTo } = state;
  return { revision, written: writtenAt, next: nextWriteAt, uncertainUpTo };
}

/** @returns undefined if the timeline has no revision that was certainly written by that time */
export function findStateAtTime(timeline: Timeline, time: Date): StateAtTime | undefined {
  const timeMs = time.getTime();
  const segments = timeline.segments.filter(recordsEtcdHistory);
  const lastCertainWrite = findLastCertainRevisionAt(timeline, segments, timeMs);
  if (lastCertainWrite === undefined) return undefined;
  const [revision, writtenAtMs] = lastCertainWrite;
  const nextSegment = findSegmentWithRevision(segments, revision + 1);
  const segmentsContinuingState = segments.filter((each) =>
    each.to === revision ? wasUpToDateAt(each, timeMs) : each.after <= revision && revision < each.to,
  );
  const hasLaterSnapshotAtRevision = timeline.snapshots.some(
    (each) => Math.max(1, each.revision) === revision && wasTakenAtOrAfter(each, timeMs),
  );
  // Version 0.2 did not record when the follower was connected.
  const wasFollowerWatching =
    segmentsContinuingState.some(
      ({ connectedAt = 0, seenAt = Infinity }) => connectedAt <= timeMs && timeMs <= seenAt,
    ) && timeline.undone?.some(({ after, to }) => after <= revision && revision < to) !== true;
  const seenAtMs = [...timeline.snapshots, ...segments]
    .map(getObservationTimeMs)
    .reduce((latestMs, each) => (each <= timeMs ? Math.max(latestMs, each) : latestMs), 0);
  const lastPossibleRevision = findLastPossibleRevisionAt(timeline, segments, revision, timeMs);
  const nextWriteTimeMs =
    nextSegment &&
    (decodeWriteTimes(nextSegment.writeTimes).find(([writtenRevision]) => writtenRevision > revision)?.[1] ??
      nextSegment.receivedMs);
  return {
    revision,
    written: new Date(writtenAtMs),
    next: nextWriteTimeMs === undefined ? undefined : new Date(nextWriteTimeMs),
    uncertainUpTo: lastPossibleRevision > revision ? lastPossibleRevision : undefined,
    seenAtMs: wasFollowerWatching ? timeMs : seenAtMs,
    isContinued: segmentsContinuingState.length > 0 || hasLaterSnapshotAtRevision || writtenAtMs === timeMs,
  };
}

function wasUpToDateAt({ upToDateAt = 0, clockError = 0 }: SegmentOutline, timeMs: number): boolean {
  return upToDateAt - clockError >= timeMs;
}

function wasTakenAtOrAfter({ time, clockOffsetMs = 0 }: SnapshotSummary, timeMs: number): boolean {
  return Date.parse(time) + Math.min(0, clockOffsetMs) >= timeMs;
}

/** The highest revision that may have been written by a time, starting from one that certainly was. */
function findLastPossibleRevisionAt(
  { snapshots }: Timeline,
  segments: readonly SegmentOutline[],
  certainRevision: number,
  timeMs: number,
): number {
  let possibleRevision = certainRevision;
  for (
    let segment = findSegmentWithRevision(segments, possibleRevision + 1);
    segment !== undefined;
    segment = findSegmentWithRevision(segments, possibleRevision + 1)
  ) {
    const { writeTimes, notBefore = -Infinity, clockError: clockErrorMs = 0, timeline } = segment;
    // Revisions that the follower received late have no write times. At most, the time at which the follower lost
    // contact with etcd is known.
    if (writeTimes === '' && notBefore - clockErrorMs >= timeMs) return possibleRevision;
    for (const [revision, atMs] of decodeWriteTimes(writeTimes)) {
      if (revision <= possibleRevision) continue;
      const isWriteTimeCoarse = revision > possibleRevision + 1 || timeline === undefined;
      if (atMs - clockErrorMs - (isWriteTimeCoarse ? COARSEST_STEP_MS - 1 : 0) > timeMs)
        return possibleRevision;
      possibleRevision = revision;
    }
    possibleRevision = segment.to;
  }
  if (
    possibleRevision === certainRevision ||
    segments.some((each) => each.to === possibleRevision && wasUpToDateAt(each, timeMs))
  )
    return possibleRevision;
  // The change log ends here, and etcd may have had more writes by the requested time that the follower never stored.
  // The revision of the first snapshot after that time is an upper bound for them.
  const nextSnapshot = snapshots.find((each) => wasTakenAtOrAfter(each, timeMs));
  return Math.max(possibleRevision, nextSnapshot?.revision ?? 0);
}

/** The highest revision that had certainly been written by a time. */
function findLastCertainRevisionAt(
  { snapshots }: Timeline,
  segments: readonly SegmentOutline[],
  timeMs: number,
): WriteTime | undefined {
  let lastCertainWrite: WriteTime | undefined;
  const updateLastCertainWrite = (candidate: WriteTime): void => {
    const [bestRevision, bestWriteTimeMs] = lastCertainWrite ?? [0, 0];
    if (
      candidate[1] <= timeMs &&
      (candidate[0] > bestRevision || (candidate[0] === bestRevision && candidate[1] < bestWriteTimeMs))
    )
      lastCertainWrite = candidate;
  };
  for (const { to, receivedMs } of segments) updateLastCertainWrite([to, receivedMs]);
  for (const { to, writeTimes } of segments)
    if (to > (lastCertainWrite?.[0] ?? 0))
      decodeWriteTimes(writeTimes, timeMs).forEach(updateLastCertainWrite);
  for (const { revision, time, clockOffsetMs = 0 } of snapshots) {
    const takenAtMs = Date.parse(time) + Math.max(0, clockOffsetMs);
    if (takenAtMs > timeMs) continue;
    // A snapshot can include writes that were made just after its time was read. The follower's time for them is more exact.
    const recordedWrite = decodeWriteTimes(
      findSegmentWithRevision(segments, revision)?.writeTimes ?? '',
    ).find(([writtenRevision]) => writtenRevision === revision);
    const wasWrittenJustAfterSnapshot =
      recordedWrite !== undefined &&
      recordedWrite[1] > takenAtMs &&
      recordedWrite[1] - takenAtMs <= COARSEST_STEP_MS;
    updateLastCertainWrite([
      Math.max(1, revision),
      wasWrittenJustAfterSnapshot ? recordedWrite[1] : takenAtMs,
    ]);
  }
  return lastCertainWrite;
}

/** Finds a segment that contains the revision, preferring one that has write times. */
function findSegmentWithRevision(
  segments: readonly SegmentOutline[],
  revision: number,
): SegmentOutline | undefined {
  const containingSegments = segments.filter(({ after, to }) => after < revision && revision <= to);
  return containingSegments.find(({ writeTimes }) => writeTimes !== '') ?? containingSegments[0];
}
