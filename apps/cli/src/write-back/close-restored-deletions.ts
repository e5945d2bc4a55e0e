import { describeError } from '@etcd-kloset/errors';
import { isUndoneByWriteBack, readStoreStatus } from '@etcd-kloset/health';
import { confirmIncidents } from '@etcd-kloset/kloset';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { type Report } from '../output/report.ts';

/**
 * Closes the mass deletions whose keys a write-back has restored. The change log would show that too, but only while a
 * follower runs. The keys are restored even if the store fails now, so that is only a warning.
 */
export async function closeRestoredDeletions(
  { cluster, summary }: OpenedSnapshot,
  writeBack: Parameters<typeof isUndoneByWriteBack>[1],
  report: Report,
): Promise<void> {
  if (writeBack.createdKeys.length === 0) return;
  try {
    const options = { cluster: summary.cluster, now: new Date() };
    const { problemList } = await readStoreStatus(cluster.store, cluster.ring, options);
    const ids = problemList.problems
      .filter((problem) => isUndoneByWriteBack(problem, writeBack))
      .map(({ acknowledgement }) => acknowledgement!);
    if (ids.length === 0) return;
    await confirmIncidents(cluster, ids);
    report.note('the deleted keys are restored, so the mass deletion is closed');
  } catch (error) {
    report.warn(`a mass deletion of these keys could not be closed: ${describeError(error)}`);
  }
}
