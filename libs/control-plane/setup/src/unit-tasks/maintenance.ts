/* Describes a host to the dispatcher of maintenance, which the services' workers use too. */
import { listClusters } from '@etcd-kloset/kloset';
import {
  checkCopy,
  type MaintenanceTask,
  runDueTasks,
  runTask,
  type TaskFailure,
  type TaskRun,
  type TaskRunner,
  TASKS,
} from '@etcd-kloset/tasks';
import { DAY_MS } from '@etcd-kloset/timing';
import { readConfigurationTime } from '../host-settings.ts';
import { parseRetentionArguments } from '../plan-retention.ts';
import { catchFailure, reportFailure } from './failures.ts';
import { readLocalTime, writeLocalTime } from './state-files.ts';
import { type StoreAccess, type UnitContext, withClusterInStore } from './unit-context.ts';

export interface FailedTask extends TaskFailure {
  readonly task: string;
  /** Whether the store shows the failure, so that monitoring reports it. */
  readonly isStored: boolean;
}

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

async function maintainCluster(context: UnitContext): Promise<FailedTask[]> {
  const { role, prunes, extendsLocks, retention } = context.settings;
  const { overrides, ...variables } = context.readMaintenanceOptions();
  const ownRules = Object.entries(parseRetentionArguments(retention)).filter(([, value]) => Boolean(value));
  const hostRules = ownRules.length === 0 ? undefined : Object.fromEntries(ownRules);
  const disabledTasks: readonly MaintenanceTask[] = [
    ...(extendsLocks ? [] : (['locks'] as const)),
    ...(context.replicate ? [] : (['replication'] as const)),
    ...(prunes ? [] : (['retention', 'prune'] as const)),
    ...(variables.drill ? [] : (['drill'] as const)),
  ];
  const runs = await runDueTasks({
    ...toTaskRunner(context, { ...variables, overrides: { ...overrides, hostRules } }),
    isEnabled: (task) => !disabledTasks.includes(task),
    executor: {
      looksEveryMs: DAY_MS,
      role: variables.drill !== undefined ? 'owner' : prunes ? 'keeper' : 'writer',
      configuredAtMs: await readConfigurationTime(context.environment),
      // A machine outside the cluster never relies on the hosts to extend the locks.
      extendedLocksAtMs: role === 'member' ? await readLocalTime(context, 'locks-extended') : 0,
    },
  });
  if (runs.some(({ task }) => task === 'locks')) await writeLocalTime(context, 'locks-extended');
  return runs.flatMap((run) => listFailures(context, run));
}

/** Copies a new snapshot to the second store, if backup.env names one. */
export async function replicateNow(context: UnitContext): Promise<void> {
  if (context.replicate !== undefined) await runTask(toTaskRunner(context, { overrides: {} }), 'replication');
}

/** Nothing else checks the second store, so its damage is a failure of the replication. */
async function copyAndCheck(
  { clusterName, report, signal }: UnitContext,
  replicate: NonNullable<UnitContext['replicate']>,
): Promise<TaskFailure | undefined> {
  let checkFailure: TaskFailure | undefined;
  const isComplete = await replicate(clusterName, async (copy) => {
    checkFailure ??= await checkCopy(copy, { settings: { overrides: {} }, report, signal });
  });
  return isComplete ? checkFailure : { code: 'copy.incomplete', message: 'some backups could not be copied' };
}

const KEY_PURPOSES = { writer: 'read', keeper: 'keep', owner: 'decrypt' } as const;

function toTaskRunner(context: UnitContext, settings: TaskRunner['settings']): TaskRunner {
  const { clusterName, report, signal, replicate } = context;
  const strongerPurposes: Partial<Record<MaintenanceTask, StoreAccess['keyPurpose']>> = {
    ...(context.settings.prunes && { locks: 'keep' }),
    ...(settings.readData === true && { check: 'decrypt' }),
  };
  return {
    settings: { ...settings, replicate: replicate && (() => copyAndCheck(context, replicate)) },
    report,
    signal,
    withCluster: (task, work) =>
      task === undefined
        ? withClusterInStore(context, work)
        : context.withCluster(
            { keyPurpose: strongerPurposes[task] ?? KEY_PURPOSES[TASKS[task].key], clusterName, signal },
            work,
          ),
    reportFailure: (label, failure) => reportFailure(context, label, failure),
  };
}

/** An open incident counts as a failure, because a machine outside the cluster must report it itself. */
function listFailures({ report }: UnitContext, { task, failure, isStored, plan }: TaskRun): FailedTask[] {
  const { label } = TASKS[task];
  const failures = failure === undefined ? [] : [{ task: label, ...failure, isStored }];
  if (plan?.anomaly === undefined) return failures;
  const message = `the earlier restore points are held: ${plan.anomaly.message}`;
  report.warn(message);
  const advice = 'Run `etcd-kloset status`, which names the incident and its remedy.';
  return [{ task: label, code: plan.anomaly.code, message, advice, isStored: true }, ...failures];
}
