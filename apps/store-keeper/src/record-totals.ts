/* Adds up what a job has done for the clusters of a store, for the released events and the records in Redis. */
import {
  type CheckRun,
  emitEvent,
  type PruneRun,
  recordRun,
  reportChangedCluster,
  toJobFailure,
} from '@etcd-kloset/jobs/internal';
import { type CheckResult, KlosetStoreError, type PrunedCluster } from '@etcd-kloset/kloset';
import { type Boot } from '@etcd-kloset/platform';
import { type RetentionAnomaly } from '@etcd-kloset/retention';
import { type TaskRun } from '@etcd-kloset/tasks';
import { type MaintainedCluster, type ScheduledJob } from './maintain-store.ts';

type Context = Pick<Boot, 'log' | 'metrics' | 'redis'>;
type StoppedCluster = PruneRun['stopped'][number];

interface FinishedJob {
  readonly store: string;
  readonly job: ScheduledJob;
  readonly startedAt: string;
  readonly clusters: readonly MaintainedCluster[];
}

/**
 * @returns the job's result
 * @throws the first error that has ended a task; KlosetStoreError `store.not-locked`, `check.report-not-stored`
 */
export async function recordTotals(
  context: Context,
  finished: FinishedJob,
): Promise<PruneRun | CheckRun | undefined> {
  const { store, job, clusters } = finished;
  const runs = clusters.flatMap((cluster) => cluster.runs);
  for (const { name } of job === 'locks' ? [] : clusters.filter((cluster) => cluster.runs.length > 0))
    await reportChangedCluster(context.redis, store, name);
  if (job === 'prune') return recordPruneTotals(context, finished);
  requireNoError(runs);
  if (job === 'check') return recordCheckTotals(context, finished);
  const [reason] = runs.flatMap(({ failure, refusal }) => failure?.message ?? refusal ?? []);
  if (reason !== undefined) throw new KlosetStoreError('store.not-locked', reason);
  return undefined;
}

function requireNoError(runs: readonly TaskRun[]): void {
  for (const { error } of runs) if (error !== undefined) throw error as Error;
}

async function recordPruneTotals(
  { metrics, redis }: Context,
  { store, startedAt, clusters }: FinishedJob,
): Promise<PruneRun> {
  const runs = clusters.flatMap(({ name, runs }) => runs.map((run) => ({ ...run, name })));
  const totals: PruneRun = {
    startedAt,
    finishedAt: new Date().toISOString(),
    ...summarizePrune(runs.flatMap(({ pruned }) => pruned ?? [])),
    forgotten: runs.flatMap(({ forgottenIds = [] }) => forgottenIds).length,
    stopped: [
      ...runs.flatMap(({ name, plan }) => (plan?.anomaly ? describeRetentionStop(name, plan.anomaly) : [])),
      ...runs.flatMap(({ name, pruned }): StoppedCluster[] =>
        pruned?.stopped ? [{ cluster: name, what: 'prune', error: toJobFailure(pruned.stopped) }] : [],
      ),
    ],
  };
  const { removed, freed } = totals;
  if (freed.objects > 0) {
    metrics.freedBytes.add(freed.bytes, { store });
    await emitEvent(redis, 'store.pruned', { store, snapshots: removed, ...freed });
  }
  requireNoError(runs);
  await recordRun(redis, store, 'prune', totals);
  return totals;
}

function describeRetentionStop(cluster: string, { code, message }: RetentionAnomaly): StoppedCluster {
  const advice = `Review GET /v1/clusters/${encodeURIComponent(cluster)}/retention. If the snapshots are legitimate, accept them there.`;
  return { cluster, what: 'forget', error: { code, message, advice } };
}

function summarizePrune(clusters: readonly PrunedCluster[]): Pick<PruneRun, 'removed' | 'freed' | 'waiting'> {
  const freedTotals = { objects: 0, bytes: 0 };
  const waitingTotalsByReason = new Map<string, PruneRun['waiting'][number]>();
  for (const cluster of clusters) {
    freedTotals.objects += cluster.freed.objects;
    freedTotals.bytes += cluster.freed.bytes;
    for (const { why: waitReason, objects, bytes, from: deletableAt } of cluster.waiting) {
      const previousTotals = waitingTotalsByReason.get(waitReason) ?? {
        why: waitReason,
        objects: 0,
        bytes: 0,
        from: undefined,
      };
      const [earliestDeletableAt] = [previousTotals.from, deletableAt?.toISOString()]
        .filter((time) => time !== undefined)
        .sort();
      waitingTotalsByReason.set(waitReason, {
        why: waitReason,
        objects: previousTotals.objects + objects,
        bytes: previousTotals.bytes + bytes,
        ...(earliestDeletableAt === undefined ? {} : { from: earliestDeletableAt }),
      });
    }
  }
  const removedSnapshotCount = clusters.reduce((sum, cluster) => sum + cluster.removed.length, 0);
  return { removed: removedSnapshotCount, freed: freedTotals, waiting: [...waitingTotalsByReason.values()] };
}

async function recordCheckTotals(
  { log, redis }: Context,
  { store, startedAt, clusters }: FinishedJob,
): Promise<CheckRun> {
  const checks = clusters.flatMap(({ name, runs, finishedAt }) =>
    runs.flatMap(({ checked, refusal }) => (checked ? { ...checked, name, finishedAt, refusal } : [])),
  );
  const sum = (counts: readonly CheckRun['read'][]): CheckRun['read'] => ({
    objects: counts.reduce((total, { objects }) => total + objects, 0),
    bytes: counts.reduce((total, { bytes }) => total + bytes, 0),
  });
  for (const check of checks) logProblems(log, store, check.name, check);
  const totals: CheckRun = {
    startedAt,
    finishedAt: new Date().toISOString(),
    read: sum(checks),
    frozen: sum(checks.map(({ frozen }) => frozen)),
    clusters: checks.map(({ name, problems, finishedAt }) => ({
      cluster: name,
      problems: problems.length,
      snapshots: new Set(problems.flatMap(({ neededBy }) => neededBy)).size,
      at: finishedAt,
    })),
  };
  await emitEvent(redis, 'store.checked', {
    store,
    clusters: clusters.length,
    problems: checks.flatMap(({ problems }) => problems).length,
    ...totals.read,
  });
  await recordRun(redis, store, 'check', totals);
  const [refusal] = checks.flatMap((check) => check.refusal ?? []);
  if (refusal === undefined) return totals;
  // The storage error is wrapped, because it would otherwise count as an outage, and the job would read the data again
  // at every retry.
  throw new KlosetStoreError('check.report-not-stored', `The check's report was not stored: ${refusal}`, {
    advice: 'Make the store writable. Until then, checks do not advance through the data.',
  });
}

/** The log lists only this many problems. The stored report and `etcd-kloset check` list all. */
const MAX_LOGGED_PROBLEMS = 20;

function logProblems(log: Context['log'], store: string, cluster: string, { problems }: CheckResult): void {
  for (const { object, problem, message, neededBy } of problems.slice(0, MAX_LOGGED_PROBLEMS)) {
    log.error('An object in a store is corrupt or missing.', {
      store,
      cluster,
      object,
      problem,
      snapshots: neededBy.length,
      reason: message,
      advice: 'Run `etcd-kloset repair` to see the options. The next backup stores the affected data again.',
    });
  }
}
