/* Decides when the services store the result of replication. */
import { DEFAULT_POLICY, parseIdTime, type TaskResult } from '@etcd-kloset/kloset';
import { isAwaited } from '@etcd-kloset/retention';
import { TASKS } from './task-table.ts';

/** A due copy, with the error of its job if that has failed. */
export interface PendingCopy {
  readonly target: string;
  readonly snapshot: string;
  readonly failure?: TaskResult['failure'];
}

/** A result names this many snapshots. The newer ones of a longer backlog are awaited by their time. */
const MAX_NAMED_SNAPSHOTS = 100;

/**
 * Returns the result of a cluster's replication if it must be stored: once in the task's interval, when a failure
 * begins or ends, and when a target lacks a snapshot that the previous result has released.
 *
 * @param comparison `newestId` is the newest snapshot of the source that was compared with the targets
 */
export function findDueCopyResult(
  comparison: {
    readonly targets: readonly string[];
    readonly newestId: string;
    readonly pending: readonly PendingCopy[];
  },
  previous: { readonly time: Date; readonly body: TaskResult } | undefined,
  now: Date,
): TaskResult | undefined {
  const { targets, newestId, pending } = comparison;
  const recent =
    previous && +now - +previous.time < TASKS.replication.intervalMs(DEFAULT_POLICY)
      ? previous.body
      : undefined;
  const { failure, failedCopy } = previous?.body ?? {};
  // Redis may have lost the failed job, so only the arrival of its snapshot ends a stored failure.
  const repeated = pending.find(
    ({ target, snapshot }) => target === failedCopy?.target && snapshot === failedCopy.snapshot,
  );
  const failed = pending.find((each) => each.failure !== undefined) ?? (repeated && { ...repeated, failure });
  if (recent !== undefined && pending.every(({ snapshot }) => isAwaited(recent, snapshot))) {
    // Only the installation that has a target can tell that its failure has ended.
    const isOwnFailure = failedCopy !== undefined && targets.includes(failedCopy.target);
    if (failed === undefined ? !isOwnFailure : failedCopy !== undefined) return undefined;
  }
  // An early result releases no snapshot, so two installations that replicate one store do not keep correcting each other.
  const ids = [
    ...new Set([...pending.map(({ snapshot }) => snapshot), ...(recent?.awaited?.snapshots ?? [])]),
  ].sort();
  const sinceMs = Math.min(
    +parseIdTime(ids[MAX_NAMED_SNAPSHOTS] ?? newestId),
    +new Date(recent?.awaited?.since ?? now),
  );
  return {
    awaited: { since: new Date(sinceMs).toISOString(), snapshots: ids.slice(0, MAX_NAMED_SNAPSHOTS) },
    ...(failed && {
      failure: failed.failure,
      failedCopy: { target: failed.target, snapshot: failed.snapshot },
    }),
  };
}
