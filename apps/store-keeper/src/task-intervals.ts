import { type ClusterTask } from '@etcd-kloset/jobs/internal';
import { type StoreConfig } from '@etcd-kloset/platform';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '@etcd-kloset/timing';

/** How often a worker queues the jobs whose time has come. */
export const SCHEDULE_INTERVAL_MS = MINUTE_MS;

/**
 * The job of a cluster's prune also runs its lock extension and its check, so that the cluster is read once. Their own
 * jobs come this much later, and do the work if that has not happened.
 */
export const FALLBACK_DELAY_MS = 2 * HOUR_MS;

/** Each cluster is examined this often, even if its own policy has a longer interval. */
export function getTaskIntervalMs({ maintenance }: StoreConfig, task: ClusterTask): number {
  return task === 'prune' ? maintenance.pruneEvery : DAY_MS;
}

/** How long after a failure the cluster gets its next job. */
export function getRetryDelayMs(store: StoreConfig, task: ClusterTask): number {
  return Math.min(HOUR_MS, getTaskIntervalMs(store, task));
}

/** Locks are extended even while maintenance is paused, because they would otherwise expire. */
export function isTaskPaused({ maintenance }: StoreConfig, task: ClusterTask): boolean {
  return maintenance.paused && task !== 'locks';
}
