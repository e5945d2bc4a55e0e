/* The dispatcher of maintenance. Hosts and workers differ only in the `Maintainer` that they give it. */
import { isKlosetError } from '@etcd-kloset/errors';
import {
  type Cluster,
  DEFAULT_POLICY,
  isAtLeastAsStrong,
  listJournal,
  SharedReads,
} from '@etcd-kloset/kloset';
import { DAY_MS } from '@etcd-kloset/timing';
import { type Executor, readLastResult, readTaskSchedule, type TaskSchedule } from './due-tasks.ts';
import { storeTaskResult, type TaskFailure, toTaskFailure } from './run-tasks.ts';
import { TASK_FUNCTIONS, type TaskContext, type TaskOutcome } from './task-functions.ts';
import { type TaskIntervals, TASKS, type MaintenanceTask } from './task-table.ts';

/** What a program needs to run a task for one cluster. */
export interface TaskRunner extends TaskContext {
  /** Opens the cluster with the key for a task. Without a task, it opens it for a short lookup. */
  readonly withCluster: <Result>(
    task: MaintenanceTask | undefined,
    work: (cluster: Cluster) => Promise<Result>,
  ) => Promise<Result>;
  /** Logs a failure, and returns the form in which it is stored. */
  readonly reportFailure: (label: string, failure: TaskFailure) => TaskFailure;
  /** Whether the program repeats the whole run after this error. The dispatcher then throws it, and stores no failure. */
  readonly isRetried?: (error: unknown) => boolean;
}

export interface Maintainer extends TaskRunner {
  readonly executor: Executor;
  /** Set if other calls continue the same run. */
  readonly sharedReads?: SharedReads | undefined;
  /** @param schedule undefined if it could not be read */
  readonly isEnabled: (
    task: MaintenanceTask,
    schedule: TaskSchedule | undefined,
  ) => boolean | Promise<boolean>;
  /** Receives the schedule, if it can be read. */
  readonly onSchedule?: (schedule: TaskSchedule, enabledTasks: readonly MaintenanceTask[]) => void;
}

export interface TaskRun extends TaskOutcome {
  readonly task: MaintenanceTask;
  /** The error that has ended the task, which `failure` describes. */
  readonly error?: unknown;
  /** Whether the store shows the failure, so that monitoring reports it. */
  readonly isStored: boolean;
}

/**
 * Runs the due tasks of one cluster, in the order of the table. A task that fails stops only those that need it. If the store
 * cannot say what is due, the tasks run anyway, because they retry for longer and report the cause.
 *
 * @throws the errors that `isRetried` accepts; the signal's reason
 */
export async function runDueTasks(maintainer: Maintainer): Promise<TaskRun[]> {
  const { executor, isEnabled, report } = maintainer;
  const listEnabledTasks = async (schedule?: TaskSchedule): Promise<MaintenanceTask[]> => {
    const tasks: MaintenanceTask[] = [];
    for (const task of Object.keys(TASKS).filter((name): name is MaintenanceTask => name in TASK_FUNCTIONS))
      if (isAtLeastAsStrong(executor.role ?? 'owner', TASKS[task].key) && (await isEnabled(task, schedule)))
        tasks.push(task);
    return tasks;
  };
  const found = await lookUp(maintainer, async (cluster) => {
    const schedule = await readTaskSchedule(maintainer.settings.reader ?? cluster, executor);
    const enabled = await listEnabledTasks(schedule);
    const due: MaintenanceTask[] = [];
    for (const task of enabled) if (await schedule.isDue(task)) due.push(task);
    maintainer.onSchedule?.(schedule, enabled);
    return { enabled, due, intervals: schedule.intervals };
  });
  const enabled = found?.enabled ?? (await listEnabledTasks());
  const due = found?.due ?? enabled;
  const tasks = enabled.filter(
    (task) =>
      due.some((each) => each === task || TASKS[each].needs === task) &&
      !due.some((each) => TASKS[each].includes === task),
  );
  if (tasks.length === 0) report.note('no maintenance is due: the store has a recent result of every task');
  const runs: TaskRun[] = [];
  const sharedReads = maintainer.sharedReads ?? (tasks.length > 1 ? new SharedReads() : undefined);
  for (const task of tasks) {
    const { label, needs } = TASKS[task];
    if (needs !== undefined && runs.some((run) => run.task === needs && run.failure !== undefined))
      report.warn(`${label} is skipped, because ${TASKS[needs].label} has failed`);
    else runs.push(await runTask(maintainer, task, found?.intervals, sharedReads));
  }
  return runs;
}

/** Runs a task whether or not it is due, and stores the result if the task has not. @throws as {@link runDueTasks} does */
export async function runTask(
  runner: TaskRunner,
  task: MaintenanceTask,
  intervals: TaskIntervals = DEFAULT_POLICY,
  sharedReads?: SharedReads,
): Promise<TaskRun> {
  const { label, includes, job } = TASKS[task];
  const withSharedReads = (cluster: Cluster): Cluster =>
    sharedReads === undefined || job === undefined
      ? cluster
      : { ...cluster, store: { ...cluster.store, storage: sharedReads.wrap(cluster.store.storage) } };
  const since = new Date(Date.now() - DAY_MS / 2);
  const outcome = await runner
    .withCluster(task, (cluster) => TASK_FUNCTIONS[task](withSharedReads(cluster), runner, intervals))
    .catch((error: unknown): Pick<TaskRun, keyof TaskOutcome | 'error'> => {
      if (runner.isRetried?.(error) === true) throw error;
      return { error, failure: toTaskFailure(error) };
    });
  runner.signal.throwIfAborted();
  const failure = outcome.failure && runner.reportFailure(label, outcome.failure);
  if (failure === undefined && outcome.storesResult === true) return { ...outcome, task, isStored: false };
  const isStored = await lookUp(runner, async (cluster) => {
    const journal = await listJournal(cluster, { since });
    for (const each of failure && includes ? [task, includes] : [task]) {
      const last = await readLastResult(cluster, journal, each);
      if (last?.hasFailed === (failure !== undefined) && last.timeMs >= +since) return true;
    }
    return task !== 'drill' && storeTaskResult(cluster, task, { failure }, runner.report.warn);
  });
  return { ...outcome, task, failure, isStored: failure !== undefined && isStored === true };
}

/** @returns undefined if the store fails */
function lookUp<Result>(
  { withCluster, isRetried, signal }: TaskRunner,
  work: (cluster: Cluster) => Promise<Result>,
): Promise<Result | undefined> {
  return withCluster(undefined, work).catch((error: unknown) => {
    if (isKlosetError(error) && !signal.aborted && isRetried?.(error) !== true) return undefined;
    throw error;
  });
}
