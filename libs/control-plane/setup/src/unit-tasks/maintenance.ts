/* Runs the maintenance tasks that are due, through the same functions as the services' workers. */
import { findDrillTools } from '@etcd-kloset/drill';
import { formatCountWithNoun } from '@etcd-kloset/errors';
import {
  type Cluster,
  DEFAULT_POLICY,
  listClusters,
  listJournal,
  withMarkersBufferedIfFull,
  withSharedChangeLogReads,
} from '@etcd-kloset/kloset';
import { planForget } from '@etcd-kloset/retention';
import {
  findLockFailure,
  type MaintenanceTask,
  readLastResult,
  readTaskSchedule,
  runCheckTask,
  runDrillTask,
  runLockTask,
  runPruneTask,
  runRetentionTask,
  storeTaskResult,
  type TaskFailure,
  TASKS,
  toTaskFailure,
} from '@etcd-kloset/tasks';
import { DAY_MS } from '@etcd-kloset/timing';
import { readConfigurationTime } from '../host-settings.ts';
import { parseRetentionArguments } from '../plan-retention.ts';
import { catchFailure, ignoreLookupError } from './failures.ts';
import { readLocalTime, writeLocalTime } from './state-files.ts';
import {
  type MaintenanceOptions,
  type StoreAccess,
  type UnitContext,
  withClusterInStore,
} from './unit-context.ts';

export interface FailedTask extends TaskFailure {
  readonly task: string;
  /** Whether the store shows the failure, so that monitoring reports it. */
  readonly isStored: boolean;
}

type Outcome = Promise<TaskFailure | undefined>;

/** Maintains the host's cluster, or every cluster of the store on a machine that names none. */
export async function runDueMaintenance(context: UnitContext): Promise<FailedTask[]> {
  const { clusterName, signal } = context;
  if (clusterName !== undefined) return maintainCluster(context);
  let clusterNames: readonly string[] = [];
  const failure = await catchFailure(context, 'maintenance', async () => {
    const clusters = await context.withStore({ keyPurpose: 'read', clusterName, signal }, listClusters);
    clusterNames = clusters.map(({ name }) => name);
    return undefined;
  });
  const failedTasks = failure === undefined ? [] : [{ task: 'maintenance', ...failure, isStored: false }];
  for (const name of clusterNames)
    failedTasks.push(...(await maintainCluster({ ...context, clusterName: name })));
  return failedTasks;
}

/** A task that fails does not keep the others from running, except that retention waits for replication. */
async function maintainCluster(context: UnitContext): Promise<FailedTask[]> {
  const { settings, report, clusterName, signal } = context;
  const options = context.readMaintenanceOptions();
  const isEnabled: Record<MaintenanceTask, boolean> = {
    locks: settings.extendsLocks,
    replication: context.replicate !== undefined,
    retention: settings.prunes,
    prune: settings.prunes,
    check: true,
    drill: options.drill !== undefined,
  };
  const tasks = (Object.keys(TASKS) as MaintenanceTask[]).filter((task) => isEnabled[task]);
  const dueTasks = new Set(tasks);
  const schedule = await withClusterInStore(context, async (cluster) => {
    const stored = await readTaskSchedule(cluster, {
      looksEveryMs: DAY_MS,
      role: isEnabled.drill ? 'owner' : settings.prunes ? 'keeper' : 'writer',
      configuredAtMs: await readConfigurationTime(context.environment),
      // A machine outside the cluster never relies on the hosts to extend the locks.
      extendedLocksAtMs: settings.role === 'member' ? await readLocalTime(context, 'locks-extended') : 0,
    });
    for (const task of tasks) if (!(await stored.isDue(task))) dueTasks.delete(task);
    return stored;
  }).catch(ignoreLookupError(context));
  const { policy, intervals = DEFAULT_POLICY } = schedule ?? {};
  if (dueTasks.has('retention')) dueTasks.add('replication').delete('prune');
  if (dueTasks.size === 0) report.note('no maintenance is due: the store has a recent result of every task');

  const ownRules = Object.entries(parseRetentionArguments(settings.retention)).filter(([, value]) =>
    Boolean(value),
  );
  const hostRules =
    ownRules.length === 0 || schedule === undefined || policy !== undefined
      ? undefined
      : Object.fromEntries(ownRules);
  const overrides = { ...options.overrides, hostRules };
  const failedTasks: FailedTask[] = [];
  const withCluster = (keyPurpose: StoreAccess['keyPurpose'], work: (cluster: Cluster) => Outcome): Outcome =>
    context.withCluster({ keyPurpose, clusterName, signal }, work);
  const workByTask: Record<MaintenanceTask, () => Outcome> = {
    locks: () =>
      withCluster(settings.prunes ? 'keep' : 'read', (cluster) => extendLocks(context, cluster, options)),
    replication: () => replicate(context),
    retention: () =>
      withCluster('keep', (cluster) =>
        applyRetention(context, cluster, { ...options, overrides }, failedTasks),
      ),
    prune: () => withCluster('keep', (cluster) => prune(context, cluster, options, false)),
    check: () =>
      withCluster(options.readData ? 'decrypt' : 'read', (cluster) =>
        check(context, cluster, options, intervals.checkWithinMs),
      ),
    drill: () => withCluster('decrypt', (cluster) => drill(context, cluster, options)),
  };
  for (const task of tasks) {
    if (!dueTasks.has(task)) continue;
    const failure = await runTask(context, task, workByTask[task]);
    if (failure !== undefined) failedTasks.push(failure);
    if (task === 'replication' && failure !== undefined && dueTasks.delete('retention'))
      report.warn('retention is skipped, because replication has failed');
    if (task === 'locks') await writeLocalTime(context, 'locks-extended');
  }
  return failedTasks;
}

/** Runs a task, and stores the result if the task has not. */
export async function runTask(
  context: UnitContext,
  task: MaintenanceTask,
  work: () => Outcome,
): Promise<FailedTask | undefined> {
  const { label } = TASKS[task];
  const since = new Date(Date.now() - DAY_MS / 2);
  const failure = await catchFailure(context, label, work);
  const isStored = await withClusterInStore(context, async (cluster) => {
    const journal = await listJournal(cluster, { since });
    for (const each of task === 'retention' && failure ? (['retention', 'prune'] as const) : [task]) {
      const last = await readLastResult(cluster, journal, each);
      if (last?.hasFailed === (failure !== undefined) && last.timeMs >= +since) return true;
    }
    return task !== 'drill' && storeTaskResult(cluster, task, { failure }, context.report.warn);
  }).catch(ignoreLookupError(context));
  return failure && { task: label, ...failure, isStored: isStored === true };
}

export async function replicate(context: UnitContext): Outcome {
  const isComplete = await context.replicate!(context.clusterName);
  return isComplete ? undefined : { code: 'copy.incomplete', message: 'some backups could not be copied' };
}

async function extendLocks(
  { report, signal }: UnitContext,
  { store, ring, id }: Cluster,
  { lockDays, overrides }: MaintenanceOptions,
): Outcome {
  const result = await runLockTask(
    store,
    { ring, cluster: id, days: lockDays, overrides, signal },
    report.warn,
  );
  report.note(`extended the locks of ${formatCountWithNoun(result.extended, 'object')}`);
  return findLockFailure(result);
}

/** @param failedTasks receives an open incident, which a machine outside the cluster must report itself */
async function applyRetention(
  context: UnitContext,
  opened: Cluster,
  options: MaintenanceOptions,
  failedTasks: FailedTask[],
): Outcome {
  const { report, signal } = context;
  const { overrides, labels } = options;
  const cluster = { ...opened, store: withMarkersBufferedIfFull(withSharedChangeLogReads(opened.store)) };
  const plan = await planForget(cluster, { overrides, labels, signal });
  const forgottenIds = options.dryRun ? [] : await runRetentionTask(plan, report.warn, signal);
  report.note(`forgot ${formatCountWithNoun(forgottenIds.length, 'snapshot')}`);
  for (const id of plan.unreadable) report.warn(`snapshot ${id} cannot be read, so it is kept`);
  if (plan.anomaly !== undefined) {
    const message = `the earlier restore points are held: ${plan.anomaly.message}`;
    report.warn(message);
    const advice = 'Run `etcd-kloset status`, which names the incident and its remedy.';
    failedTasks.push({
      task: TASKS.retention.label,
      code: plan.anomaly.code,
      message,
      advice,
      isStored: true,
    });
  }
  return prune(
    context,
    cluster,
    options,
    (overrides.hostRules ?? overrides.variable?.retention) !== undefined,
  );
}

async function prune(
  { report, signal }: UnitContext,
  { store, ring, id }: Cluster,
  { overrides, dryRun }: MaintenanceOptions,
  skipsPolicyGrace: boolean,
): Outcome {
  const options = {
    clusterIds: new Set([id]),
    skipsPolicyGrace,
    dryRun,
    overrides,
    signal,
  };
  const [result] = (await runPruneTask(store, ring, options, report.warn)).clusters;
  if (result === undefined) return undefined;
  for (const warning of result.warnings) if (warning !== result.stopped?.message) report.warn(warning);
  report.note(
    `${dryRun ? 'would remove' : 'removed'} ${formatCountWithNoun(result.removed.length, 'snapshot')} and ${formatCountWithNoun(result.freed.objects, 'object')}`,
  );
  return result.stopped && toTaskFailure(result.stopped);
}

async function check(
  { report, signal }: UnitContext,
  cluster: Cluster,
  { readData, temporaryFolder }: MaintenanceOptions,
  checkWithinMs: number,
): Outcome {
  const { problems, warnings, objects } = await runCheckTask(cluster, checkWithinMs, {
    readData,
    temporaryFolder,
    signal,
  });
  for (const warning of warnings) report.warn(warning);
  report.note(`checked ${formatCountWithNoun(objects, 'object')}`);
  if (problems.length === 0) return undefined;
  return {
    code: 'store.damaged',
    message: `the check found ${formatCountWithNoun(problems.length, 'problem')}`,
    advice: 'Run `etcd-kloset check`, which names them.',
  };
}

async function drill(
  { report, signal }: UnitContext,
  cluster: Cluster,
  options: MaintenanceOptions,
): Outcome {
  const result = await runDrillTask(cluster, undefined, {
    tools: await findDrillTools(options.drill, signal),
    probe: options.drill!.probe,
    temporaryFolder: options.temporaryFolder,
    note: report.note,
    warn: report.warn,
    signal,
  });
  if (result?.passed === false) return toTaskFailure(result.failure);
  report.note(
    result === undefined ? 'there is no snapshot for a drill' : `passed: drill of ${result.snapshot}`,
  );
  return undefined;
}
