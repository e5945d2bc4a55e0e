import {
  type CheckRun,
  emitEvent,
  type MaintenanceJob,
  recordRun,
  reportChangedCluster,
} from '@etcd-kloset/jobs/internal';
import {
  type CheckResult,
  clusterById,
  listClusterIds,
  KlosetStoreError,
  listClusters,
} from '@etcd-kloset/kloset';
import { type Boot } from '@etcd-kloset/platform';
import { type Executor, readTaskSchedule, runCheckTask } from '@etcd-kloset/tasks';
import { type Job } from 'bullmq';

type Context = Pick<Boot, 'config' | 'log' | 'redis' | 'stores'>;

/**
 * Checks that every object that a snapshot needs exists, and reads a share of the data, so that everything is
 * read once in the period of the cluster's policy. A report is stored after each cluster.
 *
 * @throws KlosetStoreError `check.report-not-stored`, after it has checked every cluster
 */
export async function runScheduledCheck(
  { config, log, redis, stores }: Context,
  job: Pick<Job<MaintenanceJob>, 'data' | 'timestamp'>,
  executor: Executor,
  signal: AbortSignal,
): Promise<CheckRun> {
  const { store } = job.data;
  const startedAt = new Date(job.timestamp).toISOString();
  const openedStore = await stores.open(store, 'keep');
  const clusterIds = await listClusterIds(openedStore.store);
  const clusterNamesById = new Map(
    (await listClusters(openedStore.store, openedStore.ring)).map((each) => [each.cluster.id, each.name]),
  );
  const clusterCheckResults: CheckRun['clusters'][number][] = [];
  const [readTotals, frozenTotals] = [
    { objects: 0, bytes: 0 },
    { objects: 0, bytes: 0 },
  ];
  let firstReportWriteError: Error | undefined;
  for (const clusterId of clusterIds) {
    const cluster = clusterNamesById.get(clusterId) ?? clusterId;
    const openedCluster = clusterById(openedStore.store, openedStore.ring, clusterId);
    const { intervals, isDue } = await readTaskSchedule(openedCluster, executor);
    if (!(await isDue('check'))) continue;
    const result = await runCheckTask(openedCluster, intervals.checkWithinMs, {
      onReportFailure: (error) => (firstReportWriteError ??= error),
      signal,
      temporaryFolder: config.limits.spoolFolder,
    });
    for (const counterName of ['objects', 'bytes'] as const) {
      readTotals[counterName] += result[counterName];
      frozenTotals[counterName] += result.frozen[counterName];
    }
    for (const warningText of result.warnings)
      log.warn('A check reported a warning.', { store, cluster, reason: warningText });
    const affectedSnapshotCount = new Set(result.problems.flatMap(({ neededBy }) => neededBy)).size;
    const clusterResult = { cluster, problems: result.problems.length, snapshots: affectedSnapshotCount };
    clusterCheckResults.push({ ...clusterResult, at: new Date().toISOString() });
    if (!result.sound) logProblems(log, store, cluster, result);
    await reportChangedCluster(redis, store, cluster);
  }
  const problemCount = clusterCheckResults.reduce((sum, each) => sum + each.problems, 0);
  await emitEvent(redis, 'store.checked', {
    store,
    clusters: clusterIds.length,
    problems: problemCount,
    ...readTotals,
  });
  const checkRunSummary = {
    startedAt,
    finishedAt: new Date().toISOString(),
    read: readTotals,
    frozen: frozenTotals,
    clusters: clusterCheckResults,
  };
  await recordRun(redis, store, 'check', checkRunSummary);
  if (firstReportWriteError === undefined) return checkRunSummary;
  // The storage error is wrapped, because it would otherwise count as an outage, and the job would read the data again
  // at every retry.
  throw new KlosetStoreError(
    'check.report-not-stored',
    `The check's report was not stored: ${firstReportWriteError.message}`,
    {
      advice: 'Make the store writable. Until then, checks do not advance through the data.',
    },
  );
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
