/* Checks a second store that has no maintenance of its own, so that the monitors of the first store learn of its damage. */
import { suggestCommand } from '@etcd-kloset/errors';
import { type Cluster, listJournal } from '@etcd-kloset/kloset';
import { HOUR_MS } from '@etcd-kloset/timing';
import { readLastResult, readTaskSchedule } from './due-tasks.ts';
import { runTask } from './run-due-tasks.ts';
import { type TaskFailure } from './run-tasks.ts';
import { type TaskContext } from './task-functions.ts';

/**
 * Runs the check of a cluster's copy if it is due. Its result is stored in the copy, so another machine's check counts too.
 *
 * @returns a failure for as long as the newest check has failed
 * @throws StorageError
 */
export async function checkCopy(copy: Cluster, context: TaskContext): Promise<TaskFailure | undefined> {
  const schedule = await readTaskSchedule(copy, { looksEveryMs: HOUR_MS });
  let cause = '';
  if (await schedule.isDue('check')) {
    const { failure } = await runTask(
      { ...context, withCluster: (_task, work) => work(copy), reportFailure: (_label, each) => each },
      'check',
      schedule.intervals,
    );
    if (failure === undefined) return undefined;
    cause = `: ${failure.message}`;
  } else if ((await readLastResult(copy, await listJournal(copy), 'check'))?.hasFailed !== true)
    return undefined;
  const { url } = copy.store.storage;
  return {
    code: 'copy.check-failed',
    message: `the check of the second store ${url} has failed${cause}`,
    advice: `Run \`${suggestCommand('check', [], { store: url })}\` with the owner key, which names the damage and its repair.`,
  };
}
