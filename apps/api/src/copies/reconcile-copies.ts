import {
  addCopy,
  type CopyJob,
  emitEvent,
  emitOnce,
  type IsSettledCopy,
  keys,
  orRedisError,
  type RedisHandle,
} from '@etcd-kloset/jobs/internal';
import { type Background, type Boot, startBackgroundLoop } from '@etcd-kloset/platform';
import { mapConcurrently } from '@etcd-kloset/timing';
import { COPY_STATES } from '../contract/routes/snapshots.ts';
import { type CopyJobQueue, listenForFinishedJobs, type Queues } from '../queues/queues.ts';
import { type IndexRefreshService } from '../store-index/index-refresh.service.ts';
import { type StoreIndexService } from '../store-index/store-index.service.ts';
import { countSnapshots, type StoreState } from '../store-index/store-state.ts';
import { readCopyState, type CopyState, mayHaveFinishedSinceScan } from './copy-state.ts';
import {
  type Replication,
  listReplications,
  type SourceSnapshot,
  listMissingCopies,
} from './replication-targets.ts';
import { type IsWorthCopying, excludeForgottenSnapshots } from './target-retention.ts';

/**
 * Makes sure that every snapshot reaches its replication targets, and reports targets that lag. It compares
 * the contents of the stores, so jobs that Redis has lost are recreated.
 */
export function startCopyReconciler(
  { config, log }: Pick<Boot, 'config' | 'log'>,
  redis: RedisHandle,
  queues: Pick<Queues, 'copies'>,
  storeIndex: Pick<StoreIndexService, 'get'>,
  indexRefresh: Pick<IndexRefreshService, 'indexReportedSnapshots'>,
  isWorthCopying: IsWorthCopying,
  /** Receives the result of each comparison. */
  comparisonsByStorePair: Map<string, StoreComparison>,
): Background {
  const replications = listReplications(config);
  if (replications.length === 0) return { stop: () => Promise.resolve() };
  const unavailableStores = new Set<string>();
  const reconcileLoop = startBackgroundLoop(
    { name: 'copies', log, everyMs: config.api.storeScan },
    async (signal) => {
      const recoveredStores = listReplicationStores(replications).filter((store) =>
        trackStoreBecameReachable(storeIndex, unavailableStores, store),
      );
      for (const replication of replications) {
        signal.throwIfAborted();
        const { from, to } = replication;
        const queue = queues.copies.get(to)!;
        // The source or target store is reachable again, so delayed copy jobs run now instead of after their back-off.
        if (recoveredStores.includes(from) || recoveredStores.includes(to)) await queue.promoteJobs();
        const { lagAfter: lagThresholdMs } = config.replication;
        const storeComparison = await compareStoresAndQueueCopies(
          redis,
          queue,
          storeIndex,
          replication,
          lagThresholdMs,
          signal,
          isWorthCopying,
        );
        if (storeComparison === undefined) continue;
        comparisonsByStorePair.set(`${from}/${to}`, storeComparison);
        await emitLagEventOnChange(redis, storeComparison, lagThresholdMs);
      }
    },
  );
  /** Indexes a finished copy without waiting for the next scan. */
  const indexFinishedCopy = async (store: string, queue: CopyJobQueue, copyJobId: string): Promise<void> => {
    const job = await queue.getJob(copyJobId);
    if (job === undefined) return;
    await indexRefresh.indexReportedSnapshots({ store, cluster: job.data.cluster });
    reconcileLoop.wake();
  };
  const listenerClosers = [...queues.copies].map(([store, queue]) =>
    listenForFinishedJobs(redis, queue, log, {}, (copyJobId, state) => {
      if (state === 'failed') return;
      indexFinishedCopy(store, queue, copyJobId).catch((error: unknown) => {
        log.debug('Could not index a new copy. The next scan of its store will find it.', {
          copy: copyJobId,
          error,
        });
      });
    }),
  );
  return {
    async stop() {
      await Promise.all([reconcileLoop.stop(), ...listenerClosers.map((close) => close())]);
    },
  };
}

function listReplicationStores(
  replications: readonly { readonly from: string; readonly to: string }[],
): string[] {
  return [...new Set(replications.flatMap(({ from, to }) => [from, to]))];
}

function trackStoreBecameReachable(
  storeIndex: Pick<StoreIndexService, 'get'>,
  unavailableStores: Set<string>,
  store: string,
): boolean {
  if (storeIndex.get(store)?.error === undefined) return unavailableStores.delete(store);
  unavailableStores.add(store);
  return false;
}

/** The result of comparing a source store with a replication target. */
export interface StoreComparison extends Replication {
  readonly states: Readonly<Record<CopyState['state'], number>>;
  /** The oldest snapshot that is not copied yet. */
  readonly oldest: SourceSnapshot | undefined;
  /** The missing snapshots that are older than `replication.lagAfter`. */
  readonly late: readonly SourceSnapshot[];
  /** The clusters that have a failed copy. */
  readonly failed: readonly { readonly cluster: string; readonly error: CopyState['error'] }[];
}

/** A failed copy is retried after this time. */
const FAILED_COPY_RETRY_MS = 60 * 60_000;
const COPY_JOB_CONCURRENCY = 16;

/**
 * Queues a job for each snapshot that the target lacks: snapshots from other programs, lost jobs, and copies
 * that failed a while ago. A completed job is trusted only until the next scan of the target.
 *
 * @returns undefined until enough has been scanned to compare the stores
 */
async function compareStoresAndQueueCopies(
  redis: RedisHandle,
  queue: CopyJobQueue,
  storeIndex: Pick<StoreIndexService, 'get'>,
  replication: Replication,
  lagAfterMs: number,
  signal: AbortSignal,
  isWorthCopying: IsWorthCopying = () => true,
): Promise<StoreComparison | undefined> {
  const [sourceStoreState, targetStoreState] = [
    storeIndex.get(replication.from),
    storeIndex.get(replication.to),
  ];
  if (sourceStoreState?.scannedAt === undefined) return undefined;
  const missingCopies = listMissingCopies(storeIndex, replication);
  const copiesToMake = await excludeForgottenSnapshots(
    redis,
    replication.to,
    missingCopies.filter((snapshot) => isWorthCopying(replication, snapshot)),
  );
  const isTargetScanned = targetStoreState?.scannedAt !== undefined;
  const copyJobStates = await mapConcurrently(copiesToMake, COPY_JOB_CONCURRENCY, async (snapshot) => {
    signal.throwIfAborted();
    // Queue the copy only if the target has been scanned, because an unscanned target may already have the snapshot.
    if (isTargetScanned)
      await addCopy(
        queue,
        toCopyJob(replication, snapshot),
        createSkipRequeueCheck(sourceStoreState, targetStoreState),
      );
    const state = await readCopyState(queue, targetStoreState, snapshot);
    if (state.state === 'failed') await emitCopyFailed(redis, replication, snapshot, state);
    return state;
  });
  // For an unscanned target, only snapshots with a job have a known state.
  const copiesWithKnownState = copiesToMake.flatMap((snapshot, index) => {
    const { state, at: stateSince } = copyJobStates[index]!;
    return isTargetScanned || stateSince !== undefined ? [{ snapshot, state }] : [];
  });
  if (!isTargetScanned && copiesWithKnownState.length === 0) return undefined;
  const countsByCopyState = Object.fromEntries(
    COPY_STATES.map((state) => [state, copiesWithKnownState.filter((each) => each.state === state).length]),
  ) as Record<CopyState['state'], number>;
  countsByCopyState.copied += countSnapshots(sourceStoreState.clustersByFolder) - missingCopies.length;
  countsByCopyState.skipped += missingCopies.length - copiesToMake.length;
  const missingSnapshots = copiesWithKnownState.flatMap(({ snapshot, state }) =>
    state === 'copied' ? [] : [snapshot],
  );
  const lateCopies = missingSnapshots.filter(({ time }) => Date.now() - time.getTime() > lagAfterMs);
  const failedCopies = copiesToMake.flatMap(({ cluster }, index) =>
    copyJobStates[index]!.state === 'failed' ? [{ cluster, error: copyJobStates[index]!.error }] : [],
  );
  return {
    ...replication,
    states: countsByCopyState,
    oldest: missingSnapshots.at(-1),
    late: lateCopies,
    failed: failedCopies,
  };
}

function toCopyJob({ from, to }: Replication, { cluster, folder, snapshot }: SourceSnapshot): CopyJob {
  return { version: 1, from, to, cluster, folder, snapshot };
}

function createSkipRequeueCheck(source: StoreState, target: StoreState): IsSettledCopy {
  return (job, state) => {
    if (state === 'completed') return mayHaveFinishedSinceScan(job, target);
    const areBothStoresReachable = source.error === undefined && target.error === undefined;
    return !areBothStoresReachable || Date.now() - (job.finishedOn ?? 0) < FAILED_COPY_RETRY_MS;
  };
}

/** Emits the event for a failed copy, in case the storage writer, which normally emits it, died first. */
async function emitCopyFailed(
  redis: RedisHandle,
  { from, to: store }: Replication,
  { cluster, snapshot }: SourceSnapshot,
  { error }: CopyState,
): Promise<void> {
  if (error !== undefined) await emitOnce(redis, 'copy.failed', { cluster, store, from, snapshot, error });
}

/** Emits `copy.lagging` or `copy.recovered` when the state changes, once across all replicas. */
async function emitLagEventOnChange(
  redis: RedisHandle,
  { from, to, late: lateCopies }: StoreComparison,
  lagAfterMs: number,
): Promise<void> {
  const lagState = lateCopies.length > 0 ? 'lagging' : 'current';
  const previousLagState = await orRedisError(
    redis.client.set(keys.lagging(redis.prefix, from, to), lagState, 'GET'),
  );
  if (previousLagState === lagState) return;
  if (lateCopies.length > 0) {
    const oldestLateCopyAgeMs = Date.now() - Math.min(...lateCopies.map(({ time }) => time.getTime()));
    await emitEvent(redis, 'copy.lagging', {
      store: to,
      from,
      snapshots: lateCopies.length,
      ageMs: oldestLateCopyAgeMs,
      lagAfterMs,
    });
  } else if (previousLagState === 'lagging') await emitEvent(redis, 'copy.recovered', { store: to, from });
}
