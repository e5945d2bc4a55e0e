import {
  addCopy,
  type CopyJob,
  emitOnce,
  type IsSettledCopy,
  type RedisHandle,
} from '@etcd-kloset/jobs/internal';
import { type Boot } from '@etcd-kloset/platform';
import { TASKS } from '@etcd-kloset/tasks';
import { mapConcurrently } from '@etcd-kloset/timing';
import { COPY_STATES } from '../contract/routes/snapshots.ts';
import { type ReadingsService } from '../store-index/readings.service.ts';
import { type CopyJobQueue } from '../queues/queues.ts';
import { type StoreIndexService } from '../store-index/store-index.service.ts';
import { countSnapshots, type StoreState } from '../store-index/store-state.ts';
import { readCopyState, type CopyState, mayHaveFinishedSinceScan } from './copy-state.ts';
import { type Replication, type SourceSnapshot, listMissingCopies } from './replication-targets.ts';
import { type IsCopyDue, excludeForgottenSnapshots } from './target-retention.ts';

export interface CopyContext {
  readonly boot: Pick<Boot, 'config' | 'redis' | 'stores'>;
  readonly storeIndex: Pick<StoreIndexService, 'get'>;
  readonly readings: Pick<ReadingsService, 'get' | 'update'>;
  readonly isCopyDue: IsCopyDue;
}

/** The result of comparing a source store with a replication target. */
export interface StoreComparison extends Replication {
  readonly states: Readonly<Record<CopyState['state'], number>>;
  /** The oldest snapshot that is not copied yet. */
  readonly oldest: SourceSnapshot | undefined;
  /** The missing snapshots that are older than `replication.lagAfter`. */
  readonly late: readonly SourceSnapshot[];
  /** The copies that have failed, and have not succeeded since. */
  readonly failed: readonly (SourceSnapshot & { readonly error: CopyState['error'] })[];
}

const COPY_JOB_CONCURRENCY = 16;

/**
 * Queues a job for each snapshot that the target lacks: snapshots from other programs, lost jobs, and copies
 * that failed a while ago. A completed job is trusted only until the next scan of the target.
 *
 * @returns undefined until enough has been scanned to compare the stores
 */
export async function queueDueCopies(
  { boot: { config, redis }, storeIndex, readings, isCopyDue }: CopyContext,
  queue: CopyJobQueue,
  replication: Replication,
  signal: AbortSignal,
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
    missingCopies.filter((snapshot) => isCopyDue(replication, snapshot)),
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
  const lateCopies = missingSnapshots.filter(
    ({ time }) => Date.now() - time.getTime() > config.replication.lagAfter,
  );
  const failedCopies = copiesToMake.flatMap((copy, index) => {
    const { state, error } = copyJobStates[index]!;
    if (state === 'failed') return { ...copy, error };
    // A stored failure lasts while its copy is repeated, for example because Redis has lost the failed job.
    const { reading } = readings.get({ name: copy.cluster, store: replication.from });
    const { failure, failedCopy } = reading?.stored.taskResults?.copies?.body ?? {};
    const isStored = failedCopy?.target === replication.to && failedCopy.snapshot === copy.snapshot;
    return isStored && state !== 'copied' ? { ...copy, error: failure } : [];
  });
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
    return !areBothStoresReachable || Date.now() - (job.finishedOn ?? 0) < TASKS.replication.retryMs;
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
