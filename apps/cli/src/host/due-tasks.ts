/* Executes the due tasks on a host. Each runs as its command, so the variables of backup.env apply to it. */
import { readFile, stat, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { readAttachedFiles } from '@etcd-kloset/backup';
import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { CONFIG_FILES, findConfigFolder } from '@etcd-kloset/hosts';
import {
  type Cluster,
  DEFAULT_POLICY,
  listClusters,
  listHostFileParts,
  listJournal,
} from '@etcd-kloset/kloset';
import { type HostSettings } from '@etcd-kloset/setup';
import {
  findSufficientSnapshotId,
  type MaintenanceTask,
  readLastResult,
  readTaskSchedule,
  storeTaskResult,
  type TaskFailure,
  TASKS,
} from '@etcd-kloset/tasks';
import { DAY_MS, HOUR_MS } from '@etcd-kloset/timing';
import { type CommandOutcome } from '../commands/command.ts';
import { toErrorDocument } from '../output/failure.ts';
import { withStore } from '../store/with-store.ts';
import { readEtcdClusterId, type UnitInvocation, withClusterInStore } from './unit-context.ts';

export interface FailedTask extends TaskFailure {
  readonly task: string;
  /** Whether the store has the failure, so that monitoring reports it. */
  readonly isStored: boolean;
}

/** @returns the failure of the backup */
export async function backUpIfDue(
  invocation: UnitInvocation,
  settings: HostSettings,
): Promise<TaskFailure | undefined> {
  const { options, report, signal, runCommand } = invocation;
  const snapshotId = await withClusterInStore(invocation, async (cluster) =>
    findSufficientSnapshotId(
      cluster,
      await readEtcdClusterId(invocation),
      listHostFileParts({ attachments: await readAttachedFiles({ ...options, attach: [] }, {}) }),
      await readSnapshotIntervalMs(invocation, cluster),
    ),
  ).catch(ignoreLookupError(invocation));
  if (snapshotId !== undefined) {
    report.note(`no backup is due: the snapshot of this interval is ${snapshotId}`);
    return undefined;
  }
  const failure = toFailure('backup', await runCommand(TASKS.snapshot.command, signal), settings);
  signal.throwIfAborted();
  if (failure === undefined && replicates(invocation)) await runTask(invocation, settings, 'replication', []);
  return failure;
}

/**
 * The timer fires hourly, so the interval is a whole number of hours. Reading the policy lists the whole journal, so an
 * hourly interval is remembered for a day. That can cause extra snapshots, but never a missing one.
 */
async function readSnapshotIntervalMs(invocation: UnitInvocation, cluster: Cluster): Promise<number> {
  if (Date.now() - ((await readLocalTime(invocation, 'found-hourly')) ?? 0) < DAY_MS) return HOUR_MS;
  const { intervals } = await readTaskSchedule(cluster, { looksEveryMs: HOUR_MS });
  const hours = Math.max(1, Math.floor(TASKS.snapshot.intervalMs(intervals) / HOUR_MS));
  if (hours === 1) await writeLocalTime(invocation, 'found-hourly');
  return hours * HOUR_MS;
}

/** Maintains the host's cluster, or every cluster of the store on a machine that names none. */
export async function runDueMaintenance(
  invocation: UnitInvocation,
  settings: HostSettings,
): Promise<FailedTask[]> {
  const { options } = invocation;
  if (options.cluster !== undefined) return maintainCluster(invocation, settings);
  const clusters = await withStore(invocation, 'read', listClusters).catch(ignoreLookupError(invocation));
  if (clusters === undefined || clusters.length === 0) return maintainCluster(invocation, settings);
  const failedTasks: FailedTask[] = [];
  for (const { name } of clusters)
    failedTasks.push(
      ...(await maintainCluster({ ...invocation, options: { ...options, cluster: name } }, settings)),
    );
  return failedTasks;
}

/** A task that fails does not keep the others from running, except that retention waits for replication. */
async function maintainCluster(invocation: UnitInvocation, settings: HostSettings): Promise<FailedTask[]> {
  const { options, report, environment } = invocation;
  const isEnabled: Record<MaintenanceTask, boolean> = {
    locks: settings.extendsLocks,
    replication: replicates(invocation),
    retention: settings.prunes,
    prune: settings.prunes,
    check: true,
    drill:
      options.identityFile.length + options.passphraseFile.length > 0 &&
      Boolean(environment['ETCD_KLOSET_ETCD']),
  };
  const tasks = (Object.keys(TASKS) as MaintenanceTask[]).filter((task) => isEnabled[task]);
  const dueTasks = new Set(tasks);
  const schedule = await withClusterInStore(invocation, async (cluster) => {
    const stored = await readTaskSchedule(cluster, {
      looksEveryMs: DAY_MS,
      role: isEnabled.drill ? 'owner' : settings.prunes ? 'keeper' : 'writer',
      configuredAtMs: await readConfigurationTime(invocation),
      // A machine outside the cluster never relies on the hosts to extend the locks.
      extendedLocksAtMs: settings.role === 'member' ? await readLocalTime(invocation, 'locks-extended') : 0,
    });
    for (const task of tasks) if (!(await stored.isDue(task))) dueTasks.delete(task);
    return stored;
  }).catch(ignoreLookupError(invocation));
  const { policy, intervals = DEFAULT_POLICY } = schedule ?? {};
  if (dueTasks.has('retention')) dueTasks.add('replication').delete('prune');
  if (dueTasks.size === 0) report.note('no maintenance is due: the store has a recent result of every task');
  const argumentsByTask: Partial<Record<MaintenanceTask, readonly string[]>> = {
    // The host's own rules apply only if the store is known to have no policy.
    retention: schedule !== undefined && policy === undefined ? settings.retention : [],
    check: ['--read-all-within', `${intervals.checkWithinMs}ms`],
  };
  const failedTasks: FailedTask[] = [];
  for (const task of tasks) {
    if (!dueTasks.has(task)) continue;
    const failure = await runTask(invocation, settings, task, argumentsByTask[task] ?? []);
    if (failure !== undefined) failedTasks.push(failure);
    if (task === 'replication' && failure !== undefined && dueTasks.delete('retention'))
      report.warn('retention is skipped, because replication has failed');
    if (task === 'locks') await writeLocalTime(invocation, 'locks-extended');
  }
  return failedTasks;
}

/** Runs a task's command, and stores the result if the command has not. */
async function runTask(
  invocation: UnitInvocation,
  settings: HostSettings,
  task: MaintenanceTask,
  extraArguments: readonly string[],
): Promise<FailedTask | undefined> {
  const { options, report, signal, runCommand } = invocation;
  const clusterArguments = options.cluster === undefined ? [] : [`--cluster=${options.cluster}`];
  const { label, command } = TASKS[task];
  const since = new Date(Date.now() - DAY_MS / 2);
  const outcome = await runCommand([...command, ...clusterArguments, ...extraArguments], signal);
  signal.throwIfAborted();
  const failure = toFailure(command[0]!, outcome, settings);
  const isStored = await withClusterInStore(invocation, async (cluster) => {
    const journal = await listJournal(cluster, { since });
    for (const each of task === 'retention' && failure ? (['retention', 'prune'] as const) : [task]) {
      const last = await readLastResult(cluster, journal, each);
      if (last?.hasFailed === (failure !== undefined) && last.timeMs >= +since) return true;
    }
    return task !== 'drill' && storeTaskResult(cluster, task, { failure }, report.warn);
  }).catch(ignoreLookupError(invocation));
  return failure && { task: label, ...failure, isStored: isStored === true };
}

function replicates({ environment }: UnitInvocation): boolean {
  return Boolean(environment['ETCD_KLOSET_TO']);
}

/** Reads a time from the unit's state folder. A damaged file or a time in the future counts as missing. */
async function readLocalTime({ environment }: UnitInvocation, name: string): Promise<number | undefined> {
  const folder = environment['STATE_DIRECTORY'];
  const timeMs = Number(folder && (await readFile(path.join(folder, name), 'utf8').catch(() => undefined)));
  return timeMs <= Date.now() ? timeMs : undefined;
}

async function writeLocalTime({ environment, report }: UnitInvocation, name: string): Promise<void> {
  const folder = environment['STATE_DIRECTORY'];
  if (folder === undefined) return;
  await writeFile(path.join(folder, name), String(Date.now())).catch((error: unknown) =>
    report.warn(describeError(error)),
  );
}

async function readConfigurationTime({ environment }: UnitInvocation): Promise<number> {
  const files = Object.values(CONFIG_FILES).map((name) => path.join(findConfigFolder(environment), name));
  const times = files.map((file) =>
    stat(file).then(
      ({ mtimeMs }) => mtimeMs,
      () => 0,
    ),
  );
  return Math.max(...(await Promise.all(times)));
}

/** If the store cannot say what is due, the command runs anyway. It retries for longer, and reports the cause. */
function ignoreLookupError({ signal }: UnitInvocation): (error: unknown) => undefined {
  return (error) => {
    if (isKlosetError(error) && !signal.aborted) return undefined;
    throw error;
  };
}

function toFailure(
  command: string,
  { exitCode, error }: CommandOutcome,
  { name }: HostSettings,
): TaskFailure | undefined {
  if (exitCode === 0) return undefined;
  const { code, message, advice } =
    error === undefined
      ? {
          code: command === 'check' ? 'store.damaged' : 'exit-code',
          message: `${command} exited with code ${exitCode}`,
          advice: null,
        }
      : toErrorDocument(error);
  return { code, message: `on ${name}, ${message}`, advice: advice ?? `Read the journal of ${name}.` };
}
