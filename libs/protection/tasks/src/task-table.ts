/* The recurring tasks of a cluster. A new maintenance task needs a row here, and a function in task-functions.ts. */
import { type KeyRole, type ProtectionPolicy } from '@etcd-kloset/kloset';
import { DAY_MS, HOUR_MS } from '@etcd-kloset/timing';

export type TaskName = 'snapshot' | 'locks' | 'replication' | 'retention' | 'prune' | 'check' | 'drill';

/** The tasks whose result is a report or a journal entry. A snapshot is its own result. */
export type MaintenanceTask = Exclude<TaskName, 'snapshot'>;

export type TaskIntervals = Pick<
  ProtectionPolicy,
  'snapshotIntervalMs' | 'pruneEveryMs' | 'checkEveryMs' | 'checkWithinMs' | 'drillEveryMs'
>;

interface Task {
  readonly label: string;
  /** The weakest key that can run the task and store its result. */
  readonly key: KeyRole;
  /** How long after a success the task is due again. */
  readonly intervalMs: (intervals: TaskIntervals) => number;
  /** How long after a failure the task is due again, at most. */
  readonly retryMs: number;
  /**
   * The job of the maintenance worker that runs it. These tasks are due together, and share one reading of the cluster.
   * The other tasks have their own workers.
   */
  readonly job?: 'locks' | 'prune' | 'check';
  /** A task that runs first, even if it is not due, and whose failure skips this one. */
  readonly needs?: MaintenanceTask;
  /** A task whose work this one includes. */
  readonly includes?: MaintenanceTask;
}

/** Due tasks run in this order, so that data is locked and replicated before any is removed. */
export const TASKS: Readonly<Record<TaskName, Task>> = {
  // A cron schedule replaces the interval. See due-snapshot.ts.
  snapshot: {
    label: 'backup',
    key: 'writer',
    intervalMs: ({ snapshotIntervalMs = HOUR_MS }) => snapshotIntervalMs,
    retryMs: 0,
  },
  locks: {
    label: 'lock extension',
    key: 'writer',
    intervalMs: () => DAY_MS,
    retryMs: 6 * HOUR_MS,
    job: 'locks',
  },
  // Each snapshot that a target lacks also makes replication due. See due-copies.ts.
  replication: {
    label: 'replication',
    key: 'writer',
    intervalMs: () => DAY_MS,
    retryMs: HOUR_MS,
  },
  // Retention prunes in the same run, because a full store cannot take the markers before space is freed.
  retention: {
    label: 'retention',
    key: 'keeper',
    intervalMs: ({ pruneEveryMs }) => pruneEveryMs,
    retryMs: 0,
    job: 'prune',
    needs: 'replication',
    includes: 'prune',
  },
  prune: {
    label: 'prune',
    key: 'keeper',
    intervalMs: ({ pruneEveryMs }) => pruneEveryMs,
    retryMs: 0,
    job: 'prune',
  },
  check: {
    label: 'check',
    key: 'writer',
    intervalMs: ({ checkEveryMs }) => checkEveryMs,
    retryMs: 6 * HOUR_MS,
    job: 'check',
  },
  drill: {
    label: 'drill',
    key: 'owner',
    intervalMs: ({ drillEveryMs = 7 * DAY_MS }) => drillEveryMs,
    retryMs: DAY_MS,
  },
};
