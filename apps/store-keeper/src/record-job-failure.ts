import { type FailedRun, recordFailedRun, type StoreTask } from '@etcd-kloset/jobs/internal';
import {
  listJournal,
  recordTaskResult,
  requireCurrentMaintenanceKey,
  selectClusters,
} from '@etcd-kloset/kloset';
import { type Boot } from '@etcd-kloset/platform';
import { type Executor, readLastResult, readTaskSchedule, TASKS } from '@etcd-kloset/tasks';

/**
 * Stores the failure of a job for a whole store as the result of each cluster that the job left undone. The API reports
 * the copy in Redis only if the store did not take the failure.
 */
export async function recordJobFailure(
  { log, redis, stores }: Pick<Boot, 'log' | 'redis' | 'stores'>,
  storeName: string,
  task: StoreTask,
  executor: Executor,
  run: FailedRun,
): Promise<void> {
  let isStored = false;
  const warn = (error: unknown): void =>
    log.warn('Could not record a failed task.', { store: storeName, task, error });
  try {
    const { store, ring } = await stores.open(storeName, 'keep');
    // Readers would reject the entries of a retired key.
    await requireCurrentMaintenanceKey(store, ring, () => undefined);
    for (const cluster of await selectClusters(store, ring)) {
      const last = await readLastResult(cluster, await listJournal(cluster), task);
      isStored ||= last?.hasFailed === true && last.timeMs >= Date.parse(run.startedAt);
      if (last !== undefined && last.timeMs >= Date.parse(run.startedAt)) continue;
      if (!(await (await readTaskSchedule(cluster, executor)).isDue(task))) continue;
      // A failed job is repeated hourly, which must not fill the journal.
      if (last?.hasFailed !== true || Date.now() - last.timeMs >= TASKS[task].retryMs)
        await recordTaskResult(cluster, task, { failure: run.error });
      isStored = true;
    }
  } catch (error) {
    isStored = false;
    warn(error);
  }
  await recordFailedRun(redis, storeName, task, { ...run, isStored }).catch(warn);
}
