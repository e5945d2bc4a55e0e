/* Decides when a snapshot is due, for the hosts and for the services. A snapshot is its own result. */
import { isDeepStrictEqual } from 'node:util';
import {
  type Cluster,
  DEFAULT_POLICY,
  findNewestSnapshot,
  hasHostFilePart,
  type HostFilePart,
  isExtraBaseSnapshot,
  newTimestampedId,
  type ProtectionPolicy,
  readPolicy,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { HOUR_MS } from '@etcd-kloset/timing';
import { findLastDueTime } from './cron-times.ts';
import { TASKS } from './task-table.ts';

/** A snapshot that has not started this long after its due time counts as missed, for example after an outage. */
export const GRACE_MS = 5 * 60_000;

/** A policy or a cluster's definition. */
type SnapshotTiming = Pick<ProtectionPolicy, 'schedule' | 'snapshotIntervalMs'>;

/** Intervals are counted from 1970, so that all hosts agree on them. */
function findLastSnapshotDueTime({ schedule, snapshotIntervalMs }: SnapshotTiming, until: Date): Date {
  if (schedule !== undefined) return findLastDueTime(schedule, until);
  return new Date(+until - (+until % TASKS.snapshot.intervalMs({ ...DEFAULT_POLICY, snapshotIntervalMs })));
}

export function isMissed(dueTime: Date, now: Date): boolean {
  return +now - +dueTime > GRACE_MS;
}

/** Returns the last missed time since `since`, which stands for all missed ones, and a time that has just become due. */
export function listDueSnapshots(timing: SnapshotTiming, since: Date, now: Date): Date[] {
  const last = findLastSnapshotDueTime(timing, now);
  if (last < since) return [];
  const lastMissed = findLastSnapshotDueTime(timing, new Date(+now - GRACE_MS - 1));
  return lastMissed >= since && lastMissed < last ? [lastMissed, last] : [last];
}

/** Extra base snapshots do not count, because retention expires them sooner than regular snapshots. */
function isRegular(summary: SnapshotSummary): boolean {
  return !isExtraBaseSnapshot(summary);
}

/**
 * Reads from when on the due times of a schedule still need a snapshot. Earlier times have one, or precede the schedule.
 *
 * @param knownSince since when the caller itself knows that the schedule applies
 * @throws StorageError
 */
export async function readUnservedSince(
  cluster: Cluster,
  { cron, timeZone, paused }: NonNullable<SnapshotTiming['schedule']>,
  knownSince: Date,
  now: Date,
): Promise<Date> {
  // A snapshot that is dated in the future must not suspend the schedule.
  const newest = await findNewestSnapshot(cluster, isRegular, {
    before: newTimestampedId(new Date(+now + GRACE_MS)),
  });
  const { history } = await readPolicy(cluster);
  const lastOtherIndex = history.findLastIndex(
    ({ policy }) => !isDeepStrictEqual(policy?.schedule, { cron, timeZone, paused }),
  );
  const recordedAt = history[lastOtherIndex + 1]?.time;
  const appliesSinceMs = Math.min(+knownSince, +(recordedAt ?? Infinity));
  if (newest === undefined) return new Date(appliesSinceMs);
  // A schedule can be much older than the first policy, so only a recorded change excuses a missed time.
  const wasChanged = lastOtherIndex >= 0 && recordedAt !== undefined;
  return new Date(Math.max(Math.min(Date.parse(newest.time), +now) + 1, wasChanged ? appliesSinceMs : 0));
}

/** How often each group of files is backed up. Only the control plane has keys without which data is lost. */
const PERIOD_MS: Readonly<Record<HostFilePart, number>> = {
  'control-plane': HOUR_MS,
  etcd: 24 * HOUR_MS,
  'etcd-ca': 24 * HOUR_MS,
};

/**
 * Returns this interval's snapshot, which may be doubtful, unless this host has files that recent snapshots lack.
 *
 * A recovered cluster has a new id, so the snapshots from before a recovery do not count.
 *
 * @param clusterId undefined if this host cannot reach etcd
 */
export async function findSnapshotOfInterval(
  cluster: Cluster,
  clusterId: string | undefined,
  ownParts: readonly HostFilePart[],
  intervalMs: number,
): Promise<SnapshotSummary | undefined> {
  const now = new Date();
  const within = (periodMs: number): Record<'after' | 'before', string> => {
    const startMs = +findLastSnapshotDueTime({ snapshotIntervalMs: periodMs }, now);
    return {
      after: newTimestampedId(new Date(startMs - 1)),
      before: newTimestampedId(new Date(startMs + periodMs)),
    };
  };
  const summary = await findNewestSnapshot(cluster, isRegular, within(intervalMs));
  if (summary?.source !== 'cluster' || (clusterId !== undefined && summary.etcd.clusterId !== clusterId))
    return undefined;
  for (const part of ownParts.filter((each) => !hasHostFilePart(summary, each))) {
    const withPart = await findNewestSnapshot(
      cluster,
      (each) => hasHostFilePart(each, part),
      within(Math.max(intervalMs, PERIOD_MS[part])),
    );
    if (withPart?.etcd.clusterId !== summary.etcd.clusterId) return undefined;
  }
  return summary;
}
