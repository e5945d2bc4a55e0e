/* Works out how long before a requested time the cluster may have left the revision that the time resolves to. */
import {
  decodeWriteTimes,
  getLastRevision,
  getObservationTimeMs,
  recordsEtcdHistory,
  type SegmentOutline,
  type Timeline,
} from '@etcd-kloset/kloset';
import { COARSEST_STEP_MS } from './revision-at-time.ts';

/** Releases up to 0.7 did not measure how long a write took to arrive, but treated it as late after this time. */
const UNMEASURED_DELAY_MS = 13_000;

export interface TimeUncertainty {
  /** The next revision was written at most this many milliseconds before the time. */
  readonly totalMs: number;
  /** The same without the ordinary delay of a watch, which the follower limits itself. Only this part leads to a refusal. */
  readonly unobservedMs: number;
  /** Set if the follower's endpoints may have led to another etcd at the time. */
  readonly movedAfter: Date | undefined;
}

/** No revision after a certain one had reached the follower at `atMs`, and none had been written `delayMs` earlier. */
type Evidence = readonly [atMs: number, delayMs: number];

export function measureTimeUncertainty(timeline: Timeline, revision: number, time: Date): TimeUncertainty {
  const segments = timeline.segments.filter(recordsEtcdHistory);
  const evidence = [
    // A snapshot of an earlier revision that is dated after the time has a wrong time, or is from a member that was behind.
    ...timeline.snapshots
      .filter(
        (each) =>
          getLastRevision(each) === revision ||
          (each.revision < revision && getObservationTimeMs(each) <= +time),
      )
      .map(({ time: takenAt, clockOffsetMs = 0 }): Evidence => [
        Date.parse(takenAt) + Math.min(0, clockOffsetMs),
        0,
      ]),
    ...segments.filter(({ after }) => after <= revision).flatMap((each) => [...listEvidence(each, revision)]),
  ];
  const movedAfterMs = findEndpointMove(segments, +time);
  const measure = (getTimeMs: (each: Evidence) => number): number => {
    const lastMs = evidence.reduce((latestMs, each) => Math.max(latestMs, getTimeMs(each)), 0);
    return Math.max(0, +time - Math.min(lastMs, movedAfterMs ?? Infinity));
  };
  return {
    totalMs: measure(([atMs, delayMs]) => atMs - delayMs),
    unobservedMs: measure(([atMs]) => atMs),
    movedAfter: movedAfterMs === undefined ? undefined : new Date(movedAfterMs),
  };
}

function* listEvidence(segment: SegmentOutline, revision: number): Generator<Evidence> {
  const { after, to, upToDateAt, notBefore, receivedMs, writeTimes, timeline } = segment;
  const { clockError = 0, maxDelay = UNMEASURED_DELAY_MS } = segment;
  if (to <= revision && upToDateAt !== undefined) {
    // The time comes from the arrival of the last write, or from a later answer of etcd.
    const isAnswer = after === to || upToDateAt > receivedMs + COARSEST_STEP_MS;
    yield [upToDateAt - clockError, isAnswer || writeTimes === '' ? 0 : maxDelay];
  }
  if (notBefore !== undefined) yield [notBefore - clockError, 0];
  if (to < revision) return;
  let previousRevision = after;
  for (const [writtenRevision, atMs] of decodeWriteTimes(writeTimes)) {
    if (writtenRevision >= Math.min(revision + 1, to)) {
      const isCoarse = writtenRevision > previousRevision + 1 || timeline === undefined;
      yield [atMs - clockError - (isCoarse ? COARSEST_STEP_MS : 0), maxDelay];
      return;
    }
    previousRevision = writtenRevision;
  }
}

/** A move counts until the follower has connected to the same timeline again. */
function findEndpointMove(segments: readonly SegmentOutline[], timeMs: number): number | undefined {
  const movedAfterMs = segments.findLast(({ movedAfter = Infinity }) => movedAfter < timeMs)?.movedAfter;
  if (movedAfterMs === undefined) return undefined;
  const hasReconnected = segments.some(
    ({ connectedAt = 0, movedAfter }) =>
      movedAfter !== movedAfterMs && movedAfterMs < connectedAt && connectedAt <= timeMs,
  );
  return hasReconnected ? undefined : movedAfterMs;
}
