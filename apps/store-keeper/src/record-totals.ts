/* Adds up what a round has done for the clusters of a store, for the released events and the records in Redis. */
import {
  type CheckRun,
  type ClosedRound,
  type ClusterTask,
  emitEvent,
  type JobFailure,
  JobsError,
  type PruneRun,
  recordFailedRun,
  recordRun,
  toJobFailure,
} from '@etcd-kloset/jobs/internal';
import { type Boot } from '@etcd-kloset/platform';
import { mapWithYields } from '@etcd-kloset/timing';
import { type ClusterCheck, type ClusterPrune } from './cluster-results.ts';

type Context = Pick<Boot, 'redis'>;
type Amount = PruneRun['freed'];

interface RecordedRound {
  readonly totals?: PruneRun | CheckRun;
  readonly error: JobFailure | undefined;
}

/** A round in which a cluster has failed or has not had its turn is recorded as a failure. */
export async function recordTotals(
  { redis }: Context,
  store: string,
  task: ClusterTask,
  round: ClosedRound,
): Promise<RecordedRound> {
  const error = round.failure?.error ?? describeUnfinishedClusters(task, round);
  if (task === 'locks') return { error };
  const times = { startedAt: round.startedAt, finishedAt: new Date().toISOString() };
  const results = await mapWithYields(round.results, (json) => JSON.parse(json) as unknown);
  if (error !== undefined && round.failure === undefined)
    await recordFailedRun(redis, store, task, { ...times, error });
  if (task === 'prune') {
    const totals = { ...times, ...addUpPrunes(results as ClusterPrune[]) };
    const { removed, freed } = totals;
    if (freed.objects > 0) await emitEvent(redis, 'store.pruned', { store, snapshots: removed, ...freed });
    if (error === undefined) await recordRun(redis, store, task, totals);
    return { totals, error };
  }
  const totals = { ...times, ...addUpChecks(results as ClusterCheck[]) };
  const problems = sum(totals.clusters.map((each) => each.problems));
  // Without problems, the event says that the whole store is intact.
  if (error === undefined || problems > 0)
    await emitEvent(redis, 'store.checked', {
      store,
      clusters: round.clusterCount,
      problems,
      ...totals.read,
    });
  if (error === undefined) await recordRun(redis, store, task, totals);
  return { totals, error };
}

function describeUnfinishedClusters(
  task: ClusterTask,
  { pendingCount, clusterCount, startedAt }: ClosedRound,
): JobFailure | undefined {
  if (pendingCount === 0) return undefined;
  const message = `The ${task} that started at ${startedAt} has not finished for ${pendingCount} of ${clusterCount} clusters.`;
  const advice = 'Look in the log of the maintenance worker for a cluster that hangs, or add workers.';
  return toJobFailure(new JobsError('job.overdue', message, { advice }));
}

function addUpPrunes(prunes: readonly ClusterPrune[]): Omit<ClusterPrune, 'cluster'> {
  const latestPrunes = selectLatest(prunes);
  const waitingByReason = Map.groupBy(
    latestPrunes.flatMap(({ waiting }) => waiting),
    ({ why }) => why,
  );
  return {
    forgotten: sum(prunes.map(({ forgotten }) => forgotten)),
    removed: sum(prunes.map(({ removed }) => removed)),
    freed: addUpAmounts(prunes.map(({ freed }) => freed)),
    waiting: Array.from(waitingByReason, ([why, amounts]) => {
      const [from] = amounts.flatMap((each) => each.from ?? []).sort();
      return { why, ...addUpAmounts(amounts), ...(from === undefined ? {} : { from }) };
    }),
    stopped: latestPrunes.flatMap(({ stopped }) => stopped),
  };
}

function addUpChecks(checks: readonly ClusterCheck[]): Pick<CheckRun, 'read' | 'frozen' | 'clusters'> {
  const latestChecks = selectLatest(checks);
  return {
    read: addUpAmounts(checks.map(({ read }) => read)),
    frozen: addUpAmounts(latestChecks.map(({ frozen }) => frozen)),
    clusters: latestChecks.map(({ cluster, problems, snapshots, at }) => ({
      cluster,
      problems,
      snapshots,
      at,
    })),
  };
}

/** Work counts each time that it is done, but only a cluster's last result describes its state. */
function selectLatest<Result extends { readonly cluster: string }>(results: readonly Result[]): Result[] {
  return [...new Map(results.map((result) => [result.cluster, result])).values()];
}

function addUpAmounts(amounts: readonly Amount[]): Amount {
  return {
    objects: sum(amounts.map(({ objects }) => objects)),
    bytes: sum(amounts.map(({ bytes }) => bytes)),
  };
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
