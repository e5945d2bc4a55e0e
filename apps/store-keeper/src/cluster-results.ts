/* Turns what a job has done for one cluster into its part of the store's totals. */
import { type CheckRun, type PruneRun, toJobFailure } from '@etcd-kloset/jobs/internal';
import { type CheckResult, KlosetStoreError } from '@etcd-kloset/kloset';
import { type Boot } from '@etcd-kloset/platform';
import { type RetentionAnomaly } from '@etcd-kloset/retention';
import { type TaskRun } from '@etcd-kloset/tasks';

export type ClusterPrune = Omit<PruneRun, 'startedAt' | 'finishedAt'> & { readonly cluster: string };
export type ClusterCheck = Pick<CheckRun, 'read' | 'frozen'> & CheckRun['clusters'][number];
type StoppedCluster = PruneRun['stopped'][number];

/** A job runs at most one task, because retention includes the prune. */
export function summarizePrune(cluster: string, { pruned, plan, forgottenIds = [] }: TaskRun): ClusterPrune {
  const stopped = plan?.anomaly ? [describeRetentionStop(cluster, plan.anomaly)] : [];
  if (pruned?.stopped) stopped.push({ cluster, what: 'prune', error: toJobFailure(pruned.stopped) });
  return {
    cluster,
    forgotten: forgottenIds.length,
    removed: pruned?.removed.length ?? 0,
    freed: pruned?.freed ?? { objects: 0, bytes: 0 },
    waiting: (pruned?.waiting ?? []).map((each) => ({ ...each, from: each.from?.toISOString() })),
    stopped,
  };
}

function describeRetentionStop(cluster: string, { code, message }: RetentionAnomaly): StoppedCluster {
  const advice = `Review GET /v1/clusters/${encodeURIComponent(cluster)}/retention. If the snapshots are legitimate, accept them there.`;
  return { cluster, what: 'forget', error: { code, message, advice } };
}

export function summarizeCheck(
  cluster: string,
  { objects, bytes, frozen, problems }: CheckResult,
): ClusterCheck {
  return {
    cluster,
    read: { objects, bytes },
    frozen,
    problems: problems.length,
    snapshots: new Set(problems.flatMap(({ neededBy }) => neededBy)).size,
    at: new Date().toISOString(),
  };
}

/** Returns the error with which the job fails. Damage and a stopped prune are results, which the totals show. */
export function findJobError({ task, error, failure, refusal }: TaskRun): Error | undefined {
  if (error !== undefined) return error as Error;
  const reason = task === 'locks' ? (failure?.message ?? refusal) : refusal;
  if (reason === undefined) return undefined;
  if (task === 'locks') return new KlosetStoreError('store.not-locked', reason);
  // The storage error is wrapped, because it would otherwise count as an outage, and the job would read the data again
  // at every retry.
  return new KlosetStoreError('check.report-not-stored', `The check's report was not stored: ${reason}`, {
    advice: 'Make the store writable. Until then, checks do not advance through the data.',
  });
}

/** The log lists only this many problems. The stored report and `etcd-kloset check` list all. */
const MAX_LOGGED_PROBLEMS = 20;

export function logProblems(
  log: Boot['log'],
  store: string,
  cluster: string,
  { problems }: CheckResult,
): void {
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
