/* The work of each maintenance task, as the dispatcher runs it for one cluster. */
import { type DrillOptions, findDrillTools } from '@etcd-kloset/drill';
import { formatCountWithNoun, isKlosetError } from '@etcd-kloset/errors';
import {
  type CheckResult,
  type Cluster,
  type ClusterOverrides,
  type FolderState,
  joinSegmentsSince,
  type PrunedCluster,
  type PruneRound,
  readFolderState,
  readPolicy,
  resolveClusterPolicy,
  withMarkersBufferedIfFull,
  withMemoryCache,
  withReadMemo,
  withSharedChangeLogReads,
} from '@etcd-kloset/kloset';
import { type ForgetOptions, type ForgetPlan, planForget } from '@etcd-kloset/retention';
import { DAY_MS } from '@etcd-kloset/timing';
import { drillLatest } from './drill-latest.ts';
import {
  findLockFailure,
  runCheckTask,
  runLockTask,
  runPruneTask,
  runRetentionTask,
  storeTaskResult,
  type TaskFailure,
  toTaskFailure,
} from './run-tasks.ts';
import { type TaskIntervals, type MaintenanceTask } from './task-table.ts';

/** What a host reads from its variables, and a worker from its configuration. */
export interface TaskSettings extends Pick<ForgetOptions, 'labels'> {
  readonly overrides: ClusterOverrides;
  readonly dryRun?: boolean | undefined;
  readonly lockDays?: number | undefined;
  readonly readData?: boolean | undefined;
  readonly temporaryFolder?: string | undefined;
  /** Undefined unless the machine has an owner key and an etcd. */
  readonly drill?:
    | (Pick<DrillOptions, 'probe'> & { readonly etcd: string; readonly etcdutl?: string | undefined })
    | undefined;
  /** Copies the cluster to a second store, and resolves to why that store is not an intact copy. */
  readonly replicate?: (() => Promise<TaskFailure | undefined>) | undefined;
  /** Replaces the plain plan of retention. If it resolves to undefined, nothing is forgotten. */
  readonly planRetention?: (cluster: Cluster) => Promise<ForgetPlan | undefined>;
  readonly pruneRound?: PruneRound;
  /** A handle from `withReadMemo` with which the caller has just read the cluster. */
  readonly reader?: Cluster | undefined;
}

export interface TaskContext {
  readonly settings: TaskSettings;
  readonly report: Readonly<Record<'note' | 'warn', (sentence: string) => void>>;
  readonly signal: AbortSignal;
}

export interface TaskOutcome {
  /** Set if the task has left work undone, or has found a problem. */
  readonly failure?: TaskFailure | undefined;
  /** Whether the task stores its own result. The dispatcher otherwise does. */
  readonly storesResult?: boolean;
  /** Why the store has refused that result. */
  readonly refusal?: string | undefined;
  readonly plan?: ForgetPlan | undefined;
  readonly forgottenIds?: readonly string[];
  readonly pruned?: PrunedCluster | undefined;
  readonly checked?: CheckResult;
}

type TaskFunction = (
  cluster: Cluster,
  context: TaskContext,
  intervals: TaskIntervals,
) => Promise<TaskOutcome>;

export const TASK_FUNCTIONS: Readonly<Record<MaintenanceTask, TaskFunction>> = {
  locks: extendLocks,
  replication: replicate,
  retention: (cluster, context) => pruneIfChanged(cluster, context, true),
  prune: (cluster, context) => pruneIfChanged(cluster, context, false),
  check,
  drill,
};

async function extendLocks(
  { store, ring, id }: Cluster,
  { settings: { lockDays, overrides }, report, signal }: TaskContext,
): Promise<TaskOutcome> {
  let refusal: string | undefined;
  const result = await runLockTask(
    store,
    { ring, cluster: id, days: lockDays, overrides, signal },
    report.warn,
    (sentence) => report.warn((refusal = sentence)),
  );
  report.note(`extended the locks of ${formatCountWithNoun(result.extended, 'object')}`);
  return { failure: findLockFailure(result), storesResult: true, refusal };
}

async function replicate(_cluster: Cluster, { settings }: TaskContext): Promise<TaskOutcome> {
  return { failure: await settings.replicate!() };
}

/**
 * Retention is planned even for an unchanged folder, because snapshots also expire as time passes. That plan may rely on
 * a checkpoint, so it is used only if it changes nothing.
 */
async function pruneIfChanged(
  opened: Cluster,
  context: TaskContext,
  appliesRetention: boolean,
): Promise<TaskOutcome> {
  const { settings, report, signal } = context;
  const reader = settings.reader ?? withReadMemo(opened);
  const state = settings.dryRun === true ? undefined : await readFolderState(reader, signal);
  if (state?.unchangedSince !== undefined) {
    const plan = appliesRetention ? await planRetention(reader, context) : undefined;
    if (plan === undefined || isWithoutEffect(plan)) {
      if (plan !== undefined) await runRetentionTask(plan, report.warn, signal);
      await storeTaskResult(reader, 'prune', { examined: state.unchangedSince }, report.warn);
      report.note('nothing has changed or expired since the last prune');
      return { storesResult: true, plan };
    }
  }
  const cluster = { ...opened, store: withSharedChangeLogReads(withMemoryCache(opened.store)) };
  if (settings.dryRun !== true) await mergeNewSegments(cluster, reader, context);
  return (appliesRetention ? applyRetention : prune)(cluster, context, state);
}

/**
 * Retention and prune read the header of every segment, which takes one request for a merged hour. The segments that are
 * certain to stay are therefore merged first. The prune repeats this step, and reports its failures.
 */
async function mergeNewSegments(cluster: Cluster, reader: Cluster, context: TaskContext): Promise<void> {
  const { settings, signal } = context;
  try {
    const { policy } = resolveClusterPolicy(reader, await readPolicy(reader), settings.overrides);
    await joinSegmentsSince(cluster, Date.now() - Math.min(policy.recoveryWindowMs, 2 * DAY_MS), signal);
  } catch (error) {
    if (!isKlosetError(error) || error.retryable || signal.aborted) throw error;
  }
}

function isWithoutEffect({ decisions, revivedIds, incidents, unreadable }: ForgetPlan): boolean {
  return (
    decisions.every(({ keep }) => keep) && revivedIds.length + incidents.length + unreadable.length === 0
  );
}

function planRetention(cluster: Cluster, { settings, signal }: TaskContext): Promise<ForgetPlan | undefined> {
  const { overrides, labels } = settings;
  return settings.planRetention?.(cluster) ?? planForget(cluster, { overrides, labels, signal });
}

async function applyRetention(
  opened: Cluster,
  context: TaskContext,
  state: FolderState | undefined,
): Promise<TaskOutcome> {
  const { settings, report, signal } = context;
  const { dryRun = false } = settings;
  const cluster = { ...opened, store: withMarkersBufferedIfFull(opened.store) };
  const plan = await planRetention(cluster, context);
  if (plan === undefined) return prune(cluster, context, state);
  const forgottenIds = dryRun ? [] : await runRetentionTask(plan, report.warn, signal);
  report.note(`forgot ${formatCountWithNoun(forgottenIds.length, 'snapshot')}`);
  for (const id of plan.unreadable) report.warn(`snapshot ${id} cannot be read, so it is kept`);
  const outcome = await prune(cluster, context, state);
  return { ...outcome, plan, forgottenIds };
}

async function prune(
  { store, ring, id }: Cluster,
  { settings, report, signal }: TaskContext,
  state: FolderState | undefined,
): Promise<TaskOutcome> {
  const { overrides, dryRun = false, pruneRound: round } = settings;
  const options = { clusterIds: new Set([id]), overrides, dryRun, round, signal };
  const pruned = (await runPruneTask(store, ring, options, report.warn, state?.current)).clusters[0]!;
  for (const warning of pruned.warnings) if (warning !== pruned.stopped?.message) report.warn(warning);
  report.note(
    `${dryRun ? 'would remove' : 'removed'} ${formatCountWithNoun(pruned.removed.length, 'snapshot')} and ${formatCountWithNoun(pruned.freed.objects, 'object')}`,
  );
  return { failure: pruned.stopped && toTaskFailure(pruned.stopped), storesResult: !dryRun, pruned };
}

async function check(
  cluster: Cluster,
  { settings: { readData, temporaryFolder }, report, signal }: TaskContext,
  { checkWithinMs }: TaskIntervals,
): Promise<TaskOutcome> {
  let refusal: string | undefined;
  const checked = await runCheckTask(cluster, checkWithinMs, {
    readData,
    temporaryFolder,
    onReportFailure: ({ message }) => (refusal = message),
    signal,
  });
  for (const warning of [...checked.warnings, ...checked.skipped]) report.warn(warning);
  report.note(`checked ${formatCountWithNoun(checked.objects, 'object')}`);
  return {
    failure: findCheckFailure(checked),
    // A writer key cannot store a report.
    storesResult: cluster.ring.role !== 'writer',
    refusal,
    checked,
  };
}

function findCheckFailure({ problems, skipped, needsOnlyNewerKey }: CheckResult): TaskFailure | undefined {
  if (problems.length > 0)
    return {
      code: 'store.damaged',
      message: `the check found ${formatCountWithNoun(problems.length, 'problem')}`,
      advice: 'Run `etcd-kloset check`, which names them.',
    };
  // While new keys are handed out, `key.expiring` is the one problem that names the programs with an old key.
  if (skipped.length === 0 || needsOnlyNewerKey) return undefined;
  return {
    code: 'check.incomplete',
    message: skipped[0]!,
    advice: 'Give the check credentials that can read the whole store.',
  };
}

async function drill(cluster: Cluster, { settings, report, signal }: TaskContext): Promise<TaskOutcome> {
  const result = await drillLatest(cluster, {
    tools: await findDrillTools(settings.drill, signal),
    probe: settings.drill!.probe,
    temporaryFolder: settings.temporaryFolder,
    note: report.note,
    warn: report.warn,
    signal,
  });
  if (result?.passed === false) return { failure: toTaskFailure(result.failure), storesResult: true };
  report.note(
    result === undefined ? 'there is no snapshot for a drill' : `passed: drill of ${result.snapshot}`,
  );
  return { storesResult: true };
}
