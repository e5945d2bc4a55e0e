/* When the scheduled backups of a cluster start: at their due times, plus the cluster's jitter. */
import { hash } from 'node:crypto';
import {
  type ClusterDefinition,
  type ClusterSchedule,
  type RegisteredCluster,
  getActiveSchedule,
} from '@etcd-kloset/platform';
import { listNextDueTimes } from '@etcd-kloset/tasks';
import { type ScheduleView } from '../contract/routes/schedules.ts';

/**
 * The delay of a cluster's scheduled backups. It is spread evenly over the jitter and constant per cluster,
 * so the interval between backups stays exact.
 */
export function computeJitterDelayMs(
  { name, store }: Pick<ClusterDefinition, 'name' | 'store'>,
  { jitterSeconds }: Pick<ClusterSchedule, 'jitterSeconds'>,
): number {
  const digest = hash('sha256', `${store}/${name}`, 'buffer');
  return Math.floor((digest.readUIntBE(0, 6) / 2 ** 48) * jitterSeconds * 1000);
}

const RUNS_SHOWN = 5;

/** The API's view of a cluster's schedule, or undefined if it has none. */
export function describeSchedule(cluster: RegisteredCluster, now: Date): ScheduleView | undefined {
  const { name, store, schedule } = cluster;
  if (schedule === undefined) return undefined;
  const jitterDelayMs = computeJitterDelayMs(cluster, schedule);
  return {
    cluster: name,
    store,
    ...schedule,
    delayMs: jitterDelayMs,
    nextRuns: listNextRuns(cluster, now, RUNS_SHOWN).map((time) => time.toISOString()),
  };
}

/**
 * The start times of the next backups, including jitter. The first can belong to a due time that has already
 * passed.
 */
export function listNextRuns(cluster: RegisteredCluster, now: Date, count: number): Date[] {
  const schedule = getActiveSchedule(cluster);
  if (schedule === undefined) return [];
  const jitterDelayMs = computeJitterDelayMs(cluster, schedule);
  return listNextDueTimes(schedule, new Date(now.getTime() - jitterDelayMs), count).map(
    (dueTime) => new Date(dueTime.getTime() + jitterDelayMs),
  );
}
