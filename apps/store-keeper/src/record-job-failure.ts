import { type ClusterTaskJob, type FailedRun } from '@etcd-kloset/jobs/internal';
import {
  clusterById,
  listJournal,
  recordTaskResult,
  requireCurrentMaintenanceKey,
} from '@etcd-kloset/kloset';
import { type Boot } from '@etcd-kloset/platform';
import { readLastResult, TASKS } from '@etcd-kloset/tasks';

/**
 * Stores the failure of a job as the result of its task, unless the task has done so.
 *
 * @returns whether the store shows the failure. The API otherwise reports the copy in Redis
 */
export async function recordJobFailure(
  { log, stores }: Pick<Boot, 'log' | 'stores'>,
  { store: storeName, task, folder }: ClusterTaskJob,
  { error: failure }: FailedRun,
): Promise<boolean> {
  try {
    const { store, ring } = await stores.open(storeName, 'keep');
    // Readers would reject the entries of a retired key.
    await requireCurrentMaintenanceKey(store, ring, () => undefined);
    const cluster = clusterById(store, ring, folder);
    const last = await readLastResult(cluster, await listJournal(cluster), task);
    // A failed job is repeated hourly, which must not fill the journal.
    if (last?.hasFailed !== true || Date.now() - last.timeMs >= TASKS[task].retryMs)
      await recordTaskResult(cluster, task, { failure });
    return true;
  } catch (error) {
    log.warn('Could not record a failed task.', { store: storeName, folder, task, error });
    return false;
  }
}
