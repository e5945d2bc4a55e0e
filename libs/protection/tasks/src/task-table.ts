/* The recurring tasks of a cluster. The units of `setup` and the services' workers only execute the due ones. */
import { type KeyRole, type ProtectionPolicy } from '@etcd-kloset/kloset';
import { DAY_MS, HOUR_MS } from '@etcd-kloset/timing';

export type TaskName = 'snapshot' | 'locks' | 'replication' | 'retention' | 'prune' | 'check' | 'drill';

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
  },
  prune: {
    label: 'prune',
    key: 'keeper',
    intervalMs: ({ pruneEveryMs }) => pruneEveryMs,
    retryMs: 0,
  },
  check: {
    label: 'check',
    key: 'writer',
    intervalMs: ({ checkEveryMs }) => checkEveryMs,
    retryMs: 6 * HOUR_MS,
  },
  drill: {
    label: 'drill',
    key: 'owner',
    intervalMs: ({ drillEveryMs = 7 * DAY_MS }) => drillEveryMs,
    retryMs: DAY_MS,
  },
};
