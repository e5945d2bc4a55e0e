import { writeFile } from 'node:fs/promises';
import { type RestoreTask } from '@etcd-kloset/kubernetes';
import { type Action } from '../commands/command.ts';
import { type restoreJobOptions } from '../commands/restore-job.ts';
import { restoreDataDirIntoVolume } from '../restore-job/fill-volume.ts';
import { restoreTenant } from '../restore-job/restore-tenant.ts';
import { verifyRestoredCluster } from '../restore-job/verify-restored-cluster.ts';
import { UsageError } from '../usage-error.ts';

export const runRestoreJob: Action<typeof restoreJobOptions> = async ({
  arguments: [taskJson],
  report,
  signal,
}) => {
  const task = parseTask(taskJson!);
  const context = { report, signal };
  const resultMessage = await (task.task === 'fill-volume'
    ? restoreDataDirIntoVolume(task, context)
    : task.task === 'verify-cluster'
      ? verifyRestoredCluster(task, context)
      : restoreTenant(task, context));
  if (task.resultFile !== undefined) await writeFile(task.resultFile, resultMessage);
  report.done({ result: resultMessage }, () => resultMessage);
  return 0;
};

const TASKS: readonly unknown[] = [
  'fill-volume',
  'verify-cluster',
  'replace-prefix',
] satisfies RestoreTask['task'][];

function parseTask(json: string): RestoreTask {
  try {
    const task = JSON.parse(json) as RestoreTask;
    if (TASKS.includes(task.task)) return task;
  } catch {
    // Invalid JSON is reported by the UsageError below.
  }
  throw new UsageError(
    'The argument is not a task that this version knows.',
    'Create a RestoreRun, and give its Jobs an image of the same version as the controller.',
  );
}
