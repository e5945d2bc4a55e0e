/* Runs the maintenance tasks, and stores their results. The hosts, the workers and the commands all use this. */
import { describeError, isKlosetError } from '@etcd-kloset/errors';
import {
  type CheckOptions,
  type CheckResult,
  checkStore,
  type Cluster,
  clusterById,
  describeLongerLock,
  type KeyRing,
  type RecordedTask,
  recordTaskResult,
  requireLockSupport,
  type Store,
  type TaskResult,
} from '@etcd-kloset/kloset';
import { isStorageError } from '@etcd-kloset/storage';
import { applyForgetPlan, extendLocks, type ForgetPlan, prune } from '@etcd-kloset/retention';
import { TASKS } from './task-table.ts';

type Warn = (sentence: string) => void;
export type TaskFailure = NonNullable<TaskResult['failure']>;

export function toTaskFailure(error: unknown): TaskFailure {
  const { code = 'internal', advice, context } = isKlosetError(error) ? error : {};
  const description = describeError(error);
  return {
    // Monitoring derives a violation from the history, and ignores the stored failures whose code begins with `retention.`.
    code: context?.['isViolation'] === true ? 'retention.violation' : code,
    message: advice === undefined ? description : description.slice(0, -advice.length - 1),
    advice,
  };
}

/**
 * A result that cannot be stored does not undo the work, so that is only a warning. The task then stays due.
 *
 * @returns whether the store has the result
 */
export async function storeTaskResult(
  cluster: Cluster,
  task: Exclude<RecordedTask, 'copies'>,
  result: TaskResult,
  warn: Warn,
): Promise<boolean> {
  try {
    await recordTaskResult(cluster, task, result);
    return true;
  } catch (error) {
    if (!isStorageError(error)) throw error;
    warn(`the result of the ${TASKS[task].label} was not stored: ${error.message}`);
    return false;
  }
}

/** @returns the ids of the forgotten snapshots */
export async function runRetentionTask(plan: ForgetPlan, warn: Warn, signal: AbortSignal): Promise<string[]> {
  const forgottenIds = await applyForgetPlan(plan, new Date(), signal);
  await storeTaskResult(
    plan.cluster,
    'retention',
    forgottenIds.length === 0 ? {} : { forgotten: forgottenIds },
    warn,
  );
  return forgottenIds;
}

export async function runPruneTask(
  store: Store,
  ring: KeyRing,
  options: NonNullable<Parameters<typeof prune>[2]>,
  warn: Warn,
  examined?: TaskResult['examined'],
): ReturnType<typeof prune> {
  const result = await prune(store, ring, options);
  for (const { cluster, stopped } of options.dryRun === true ? [] : result.clusters) {
    const failure = stopped && toTaskFailure(stopped);
    await storeTaskResult(clusterById(store, ring, cluster), 'prune', { failure, examined }, warn);
  }
  return result;
}

/** Stores a result for each cluster that the key can access. Without a key, it stores none. */
export async function runLockTask(
  store: Store,
  options: Parameters<typeof extendLocks>[1],
  warn: Warn,
  onResultNotStored: Warn = warn,
): ReturnType<typeof extendLocks> {
  const { ring, signal } = options;
  const result = await extendLocks(store, {
    getDefaultDays: () => readBucketLockDays(store, signal),
    allowsLongerLock(requestedDays, policyDays) {
      warn(describeLongerLock(requestedDays, policyDays));
      return Promise.resolve(false);
    },
    ...options,
  });
  const failure = findLockFailure(result);
  for (const [id, until] of result.protectedUntil) {
    if (ring === undefined || (ring.clusterOnly ?? { id }).id !== id) continue;
    const clusterResult = until === undefined ? { failure } : { protectedUntil: until.toISOString() };
    await storeTaskResult(clusterById(store, ring, id), 'locks', clusterResult, onResultNotStored);
  }
  return result;
}

/** The default lock period of the bucket, if it has one that the credentials can read. */
export async function readBucketLockDays(
  { storage }: Store,
  signal: AbortSignal | undefined,
): Promise<number | undefined> {
  return (await requireLockSupport(storage).verifyEnforcement({ signal })).byDefault?.days;
}

export function findLockFailure({
  failed,
  reason,
  before,
}: Awaited<ReturnType<typeof extendLocks>>): TaskFailure | undefined {
  const count = failed.count + before.missing.count + before.unreadable.count;
  if (count === 0) return undefined;
  return {
    code: 'store.not-locked',
    message: `${count} of the needed objects could not be locked: ${reason ?? 'they are missing or unreadable'}`,
    advice: 'Run `etcd-kloset locks extend`, which names them.',
  };
}

/** Reads a share of the data, so that all of it is read within `checkWithinMs`, and stores the report. */
export function runCheckTask(
  { store, ring, id }: Cluster,
  checkWithinMs: number,
  options: Pick<CheckOptions, 'readData' | 'onReportFailure' | 'temporaryFolder' | 'signal'>,
): Promise<CheckResult> {
  return checkStore(
    { storage: store.storage },
    { ...options, ring, cluster: id, reads: { allWithinMs: checkWithinMs }, report: true },
  );
}
