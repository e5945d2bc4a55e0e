/*
 * Finds the periods of a range in which every time can be restored. A snapshot holds the revisions since etcd's last compaction,
 * but not their times, so only the change log covers the time between two snapshots.
 */
import { MAX_TIME_UNCERTAINTY_MS } from '@etcd-kloset/change-log';
import {
  createReplayPlanner,
  getLastRevision,
  getLastWriteTime,
  recordsEtcdHistory,
} from '@etcd-kloset/kloset';
import { type RestoreRange } from './restore-ranges.ts';

interface CoveredPeriod {
  readonly from: number;
  readonly to: number;
  readonly beginsMs: number;
  readonly endsMs: number;
}

/** @returns the periods, oldest first. Each snapshot is part of one. */
export function listCoveredPeriods({ timeline, snapshots, to: lastRevision }: RestoreRange): CoveredPeriod[] {
  const planReplay = createReplayPlanner(timeline.segments, new Set());
  const segments = timeline.segments.filter(recordsEtcdHistory).toSorted((a, b) => a.to - b.to);
  const periods: CoveredPeriod[] = [];
  /** Adds a known state. It begins a new period if nothing is known of the time before it. */
  const addState = (revision: number, timeMs: number, isWatched: boolean): void => {
    const last = periods.at(-1);
    if (last === undefined || (!isWatched && timeMs - last.endsMs > MAX_TIME_UNCERTAINTY_MS))
      periods.push({ from: revision, to: revision, beginsMs: timeMs, endsMs: timeMs });
    else
      periods[periods.length - 1] = {
        ...last,
        to: Math.max(last.to, revision),
        endsMs: Math.max(last.endsMs, timeMs),
      };
  };
  for (const [index, snapshot] of snapshots.entries()) {
    const revision = getLastRevision(snapshot);
    const next = snapshots[index + 1];
    const nextMs = next === undefined ? Infinity : Date.parse(next.time);
    const { reachedRevision } = planReplay(snapshot, next?.revision ?? lastRevision);
    addState(revision, Date.parse(snapshot.time), false);
    for (const segment of segments) {
      const { after, to, writeTimes, notBefore = 0, upToDateAt = 0 } = segment;
      if (to < revision || after > reachedRevision) continue;
      // Writes that the follower received late have no times.
      if (writeTimes === '' && to > Math.max(after, revision)) {
        addState(after, Math.min(nextMs, notBefore), true);
        if (+getLastWriteTime(segment) > nextMs) break;
        addState(to, +getLastWriteTime(segment), false);
      }
      const seenMs = Math.max(+getLastWriteTime(segment), upToDateAt);
      addState(Math.min(to, lastRevision), Math.min(nextMs, seenMs), true);
    }
  }
  return periods;
}
