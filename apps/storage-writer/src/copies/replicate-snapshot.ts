import {
  COPY_OUTAGE_MS,
  type CopyJob,
  type CopyProgress,
  type CopyResult,
  emitOnce,
  recordArrival,
  type RedisHandle,
} from '@etcd-kloset/jobs/internal';
import { KlosetStoreError, snapshotRecordName, type Store } from '@etcd-kloset/kloset';
import {
  getActiveTraceparent,
  type Configuration,
  type CopyQueues,
  isStoreOutage,
  type Logger,
  type Metrics,
  recordOutageAndGetDeadline,
  makeOutageRetryableUntil,
  PlatformError,
  type StorePool,
} from '@etcd-kloset/platform';
import { copySnapshot } from '@etcd-kloset/replication';
import { type Job } from 'bullmq';
import { replicateKeyFiles, type ReplicateKeysContext } from './replicate-keys.ts';

export interface CopyContext extends ReplicateKeysContext {
  readonly config: Configuration['stores'];
  readonly log: Pick<Logger, 'info' | 'warn' | 'debug'>;
  readonly metrics: Metrics;
  readonly queues: Pick<CopyQueues, 'enqueueReplication'>;
  readonly redis: RedisHandle;
  readonly stores: StorePool;
}

type CopiesJob = Pick<Job<CopyJob>, 'data' | 'updateData' | 'updateProgress'>;

/**
 * Copies one snapshot to another store without decrypting it, and emits `copy.completed`. It is idempotent:
 * objects that the target has are skipped.
 *
 * @throws PlatformError `copy.incomplete` after the snapshot has arrived
 */
export async function replicateSnapshot(
  context: CopyContext,
  job: CopiesJob,
  signal: AbortSignal,
): Promise<CopyResult> {
  const { metrics, queues, redis } = context;
  const { from, to, cluster, folder: clusterId, snapshot } = job.data;
  requireConfiguredTarget(context.config, job.data);
  const copyState = { isComplete: true };
  const result = await copySnapshotAndKeyFiles(context, job, signal, () => (copyState.isComplete = false));
  if (result.outcome === 'gone') return result;
  metrics.copiedBytes.add(result.bytes, { store: to });
  const { objects: copiedObjectCount, bytes } = result;
  const eventData = { cluster, store: to, from, snapshot, objects: copiedObjectCount, bytes };
  await recordArrival(redis, { store: to, cluster, snapshot });
  if (copyState.isComplete)
    await emitOnce(redis, 'copy.completed', eventData, { traceparent: getActiveTraceparent() });
  // Announce the copied snapshot, because the target store may have replication targets of its own.
  await queues.enqueueReplication({ store: to, cluster, folder: clusterId, snapshot });
  if (copyState.isComplete) return result;
  throw new PlatformError(
    'copy.incomplete',
    `The snapshot ${snapshot} is in the store ${to}, but other data of its cluster was not copied or not verified.`,
    {
      advice: `The log of the storage writer names that data. Check the store ${from}, and the permissions for both stores.`,
    },
  );
}

async function copySnapshotAndKeyFiles(
  context: CopyContext,
  job: CopiesJob,
  signal: AbortSignal,
  onIncomplete: () => void,
): Promise<CopyResult> {
  const { log, stores } = context;
  const { from, to, folder: clusterId, snapshot } = job.data;
  const progressReporter = createProgressReporter(context, job);
  let source: Store | undefined;
  try {
    source = await stores.openWithoutKey(from);
    const target = await stores.openWithoutKey(to);
    const copyResult = await copySnapshot(
      source,
      target,
      { cluster: clusterId, snapshot },
      {
        recoveryWindowMs: context.config[to]?.maintenance.recoveryWindow,
        signal,
        progress: progressReporter.publishThrottled,
        warn: (sentence) => log.warn(sentence),
        onIncomplete,
      },
    );
    if (!(await replicateKeyFiles(context, job.data, source, target, signal))) onIncomplete();
    return { outcome: 'copied', ...copyResult };
  } catch (error) {
    if (source !== undefined && (await isSnapshotGone(source, job.data, error, signal))) {
      return { outcome: 'gone', objects: 0, bytes: 0, present: 0 };
    }
    if (!isStoreOutage(error)) throw error;
    throw makeOutageRetryableUntil(error, await recordOutageAndGetDeadline(job, COPY_OUTAGE_MS));
  } finally {
    await progressReporter.waitForPendingUpdate();
  }
}

/** Whether the snapshot's record itself was removed, as opposed to an object that it needs. */
async function isSnapshotGone(
  { storage }: Store,
  { folder: clusterId, snapshot }: CopyJob,
  error: unknown,
  signal: AbortSignal,
): Promise<boolean> {
  if (!(error instanceof KlosetStoreError) || error.code !== 'object.missing') return false;
  return (await storage.stat(snapshotRecordName(clusterId, snapshot), { signal })) === undefined;
}

const REPORT_INTERVAL_MS = 1000;

/** Writes the copy's progress to its job about once a second. */
function createProgressReporter(
  { log }: Pick<CopyContext, 'log'>,
  job: CopiesJob,
): { publishThrottled: (now: CopyProgress) => void; waitForPendingUpdate: () => Promise<void> } {
  let pendingProgressUpdate: Promise<void> = Promise.resolve();
  let reportedAt = -Infinity;
  return {
    publishThrottled: (currentProgress) => {
      if (performance.now() - reportedAt < REPORT_INTERVAL_MS) return;
      reportedAt = performance.now();
      pendingProgressUpdate = pendingProgressUpdate
        .then(() => job.updateProgress({ ...currentProgress }))
        // Progress reports must not fail a copy.
        .catch((error: unknown) => log.debug('Could not publish progress.', { error }));
    },
    waitForPendingUpdate: () => pendingProgressUpdate,
  };
}

/**
 * Rejects a copy that the configuration does not specify, because any program with access to Redis can add
 * jobs.
 *
 * @throws PlatformError `copy.not-wanted`
 */
function requireConfiguredTarget(
  stores: Readonly<Record<string, Pick<Configuration['stores'][string], 'replicateTo'>>>,
  { from, to }: Pick<CopyJob, 'from' | 'to'>,
): void {
  if (stores[from]?.replicateTo.includes(to) === true) return;
  throw new PlatformError(
    'copy.not-wanted',
    `A job requests a copy from the store ${from} to ${to}, which stores.${from}.replicateTo does not name.`,
    {
      advice:
        'Give the API and all workers the same configuration, and restart them. If they already have it, find out who adds jobs to Redis.',
      // The error is retryable, because during a rollout another replica may already have the new configuration.
      retryable: true,
    },
  );
}
