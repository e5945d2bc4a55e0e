/* Finds the periods in which every stored write must stay restorable, and the snapshots and segments that they need. */
import {
  getLastRevision,
  MASS_DELETION_LOOKBACK_MS,
  type NeededChangeLog,
  parseIdTime,
  recordsEtcdHistory,
} from '@etcd-kloset/kloset';
import { HOUR_MS } from '@etcd-kloset/timing';
import { findWindowNeeds } from './base-snapshots.ts';
import { type History, type RetentionPolicy } from './history.ts';
import { type Incident } from './incident.ts';

interface RecoveryWindow {
  readonly startMs: number;
  /** Undefined for the current window. */
  readonly endMs?: number;
}

/**
 * A mass deletion extends the current window until its own hold ends, because the detection must find it again. That includes
 * the minutes that the detection reads before it. A window of zero asks to delete the whole change log.
 */
export function findWindowStart({ massDeletionTimes }: History, policy: RetentionPolicy, now: Date): number {
  const { recoveryWindowMs } = policy;
  if (recoveryWindowMs === 0) return Infinity;
  const deletionsMs = listHeldDeletions(massDeletionTimes, policy, now).map(
    (time) => +time - MASS_DELETION_LOOKBACK_MS,
  );
  return Math.min(+now - recoveryWindowMs, ...deletionsMs);
}

/** Returns the times of the mass deletions whose hold has not ended. */
export function listHeldDeletions(
  times: readonly Date[],
  { massDeletion }: RetentionPolicy,
  now: Date,
): Date[] {
  return times.filter((time) => +now - +time <= massDeletion.hold + MASS_DELETION_LOOKBACK_MS);
}

/**
 * An incident holds the window that the cluster had at its time, up to the segment with the last writes before it. Prune
 * merges the segments of an hour into an object that is named after the last one, so the rest of that hour stays too.
 */
export function findHeldWindow(
  { timelines = [] }: History,
  { recoveryWindowMs }: RetentionPolicy,
  { time }: Incident,
  now: Date,
): Required<RecoveryWindow> {
  const incidentMs = Math.min(+time, +now);
  const continuationsMs = timelines.flatMap(({ snapshots, segments }) => {
    const revision = [...snapshots, ...segments]
      .filter(({ id }) => +parseIdTime(id) < incidentMs)
      .reduce((highest, each) => Math.max(highest, getLastRevision(each)), 0);
    const next = segments.find((each) => recordsEtcdHistory(each) && +parseIdTime(each.id) >= incidentMs);
    return next !== undefined && next.after <= revision ? +parseIdTime(next.id) : [];
  });
  const lastMs = continuationsMs.length === 0 ? incidentMs : Math.min(...continuationsMs);
  return { startMs: incidentMs - recoveryWindowMs - 1, endMs: lastMs - (lastMs % HOUR_MS) + HOUR_MS };
}

interface ChangeLogNeeds extends Pick<NeededChangeLog, 'sinceMs' | 'gaps'> {
  /** The snapshots that the windows need beyond those that are kept anyway. */
  readonly baseIds: ReadonlySet<string>;
  /** The snapshots that the result assumes to be intact. */
  readonly trustedIds: ReadonlySet<string>;
}

/** @param minReplayLimitBytes see `computeMaxReplayCost` */
export function findChangeLogNeeds(
  history: History,
  windows: readonly RecoveryWindow[],
  keptIds: ReadonlySet<string>,
  minReplayLimitBytes?: number,
): ChangeLogNeeds {
  const [baseIds, trustedIds] = [new Set<string>(), new Set<string>()];
  const isKept = (id: string): boolean => keptIds.has(id) || baseIds.has(id);
  const periods = windows.map((window) => {
    const needs = findWindowNeeds(history, window, isKept, minReplayLimitBytes);
    for (const id of needs.baseIds) baseIds.add(id);
    for (const id of needs.trustedIds) trustedIds.add(id);
    return {
      sinceMs: window.startMs === Infinity ? Infinity : needs.sinceMs,
      endMs: window.endMs ?? Infinity,
    };
  });
  // Without a current window, nothing is needed after the last hold.
  periods.push({ sinceMs: Infinity, endMs: Infinity });
  const [first, ...later] = periods.sort((a, b) => (a.sinceMs < b.sinceMs ? -1 : 1));
  const gaps = [];
  let afterMs = first!.endMs;
  for (const { sinceMs, endMs } of later) {
    if (sinceMs > afterMs) gaps.push({ afterMs, beforeMs: sinceMs });
    afterMs = Math.max(afterMs, endMs);
  }
  return { baseIds, trustedIds, sinceMs: first!.sinceMs, gaps };
}
