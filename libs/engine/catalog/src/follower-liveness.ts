/* Reads from its segments whether a follower is alive, and whether it watches the right etcd. */
import {
  compareByObservationTime,
  getObservationTimeMs,
  isDatedInFuture,
  type SegmentOutline,
  type StoredHistory,
  type Timeline,
} from '@etcd-kloset/kloset';
import { findAbandonedPeriods } from './abandoned-etcd.ts';
import { findNewestSnapshotOrSegment } from './current-timeline.ts';

/** What the follower has last recorded about itself. */
export interface FollowerLiveness {
  /** The store has every write up to this time. */
  readonly upToDateAt: Date;
  /** A running follower stores its next segment by this time, even on an idle cluster. Undefined if the follower was stopped. */
  readonly nextRecordBy: Date | undefined;
  /**
   * Whether the last segment is a heartbeat. If so, the next segment may be minutes away, although a write to etcd
   * would still be stored on time.
   */
  readonly isIdle: boolean;
  /** Set if the follower cannot back up the changes of users and roles. */
  readonly missesUsers?: boolean | undefined;
  /** The epoch of the follower's key. */
  readonly epoch: number;
}

/** Segments that are dated in the future do not count, because a dead follower would look alive until that date. */
export function findFollowerLiveness(segments: readonly SegmentOutline[]): FollowerLiveness | undefined {
  const segmentsWithObservationTime = segments
    .filter((each) => each.seenAt !== undefined && !isDatedInFuture(each))
    .sort(compareByObservationTime);
  const newestSegment = segmentsWithObservationTime.at(-1);
  if (newestSegment === undefined) return undefined;
  const findLatestTime = (times: readonly (number | undefined)[]): Date =>
    new Date(times.reduce((latestMs: number, each = 0) => Math.max(latestMs, each), 0));
  return {
    upToDateAt: findLatestTime([
      segmentsWithObservationTime[0]!.connectedAt,
      ...segmentsWithObservationTime.map(({ upToDateAt }) => upToDateAt),
    ]),
    missesUsers: newestSegment.missesUsers,
    epoch: newestSegment.epoch,
    isIdle: newestSegment.after === newestSegment.to,
    nextRecordBy:
      newestSegment.nextRecordBy === undefined
        ? undefined
        : findLatestTime(
            segmentsWithObservationTime.map(({ nextRecordBy: nextSegmentDueAtMs }) => nextSegmentDueAtMs),
          ),
  };
}

/**
 * Explains that a follower was last seen on an abandoned etcd, unless the current timeline had a follower of its own then.
 *
 * @param toleranceMs how long after the first snapshot of the new etcd this is not reported
 */
export function describeAbandonedFollower(
  { timelines }: StoredHistory,
  current: Timeline,
  toleranceMs = 0,
): string | undefined {
  const liveness = findFollowerLiveness(current.segments);
  const coveredUntilMs = Math.max(
    getObservationTimeMs(findNewestSnapshotOrSegment(current)),
    +(liveness?.nextRecordBy ?? 0),
  );
  const period = findAbandonedPeriods(timelines).find(({ timeline, snapshot, segments }) => {
    const sinceMs = Math.max(coveredUntilMs, getObservationTimeMs(snapshot) + toleranceMs);
    return timeline !== current && segments.some((each) => getObservationTimeMs(each) > sinceMs);
  });
  return (
    period &&
    `a follower has stayed on the etcd of timeline ${period.timeline.number}, although snapshot ${period.snapshot.id} found another etcd at the endpoints. Check the follower's endpoints, and restart it`
  );
}
