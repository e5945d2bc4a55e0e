import {
  type BackupJob,
  type BackupResult,
  backupOutcome,
  emitEventsOnce,
  failureToError,
  type JobFailure,
  jobWithState,
  keys,
  recordFailedBackup,
  orRedisError,
  type RedisHandle,
  type Staging,
  listJobsFinishedSince,
} from '@etcd-kloset/jobs/internal';
import { type Background, type Boot, startBackgroundLoop } from '@etcd-kloset/platform';
import { type Job } from 'bullmq';
import { type BackupsQueue, type Queues } from '../queues/queues.ts';
import { shareFinishedJobs } from '../queues/share-finished-jobs.ts';
import { ClusterBackupQueue, isScheduled, startUnblockedBackups } from './cluster-backup-queue.ts';
import { addClusterJob } from './cluster-jobs.ts';

const POLL_INTERVAL_MS = 60_000;
/** Tolerance for the clocks of workers, which record when a job finished. */
const CLOCK_SKEW_MS = 10 * 60_000;
/** Jobs that finished longer ago than this are no longer reconciled. */
const LOOK_BACK_MS = 7 * 24 * 3600 * 1000;
const BATCH = 1000;

/**
 * Makes sure that every finished backup gets its final event. One replica reacts to BullMQ's event, and each also looks
 * for missed jobs at startup and once a minute.
 */
export function startBackupFinalizer(queues: Queues, context: FinalizeContext): Background {
  const { log, redis } = context;
  const listeners = [...queues.backups.values()].map((queue) =>
    shareFinishedJobs(redis, queue, log, (backupIds) =>
      finalizeUnlessFinalized(context, queue, backupIds).catch((error: unknown) => {
        log.warn('Could not finalize a backup yet.', { error });
      }),
    ),
  );
  const pollingLoop = startBackgroundLoop(
    { name: 'finished backups', log, everyMs: POLL_INTERVAL_MS },
    async (signal) => {
      for (const [store, queue] of queues.backups) {
        signal.throwIfAborted();
        await startUnblockedBackups(redis, queue);
        await finalizeMissedBackups(redis, store, queue, context);
      }
    },
  );
  return {
    async stop() {
      await Promise.all([pollingLoop, ...listeners].map((task) => task.stop()));
    },
  };
}

/** One job's error does not block the other jobs. @throws the first error */
async function finalizeUnlessFinalized(
  context: FinalizeContext,
  queue: BackupsQueue,
  backupIds: readonly string[],
): Promise<void> {
  const { redis } = context;
  const errors: unknown[] = [];
  for (let offset = 0; offset < backupIds.length; offset += BATCH) {
    const batch = backupIds.slice(offset, offset + BATCH);
    const markers = await orRedisError(redis.client.mget(batch.map((id) => buildMarkerKey(redis, id))));
    for (const id of batch.filter((_, index) => markers[index] === null)) {
      try {
        const foundJob = await jobWithState(queue, id);
        // A failed attempt that will be retried does not finish the backup.
        if (foundJob?.state === 'completed' || foundJob?.state === 'failed')
          await finalizeBackup(context, queue, foundJob.job, foundJob.state);
      } catch (error) {
        errors.push(error);
      }
    }
  }
  if (errors.length > 0) throw errors[0];
}

/**
 * Finalizes every job that finished since the last reconciliation by any replica. A Redis key holds that
 * time.
 */
async function finalizeMissedBackups(
  redis: RedisHandle,
  store: string,
  queue: BackupsQueue,
  context: FinalizeContext,
): Promise<void> {
  const now = Date.now();
  const reconciledAtRedisKey = keys.schedule(redis.prefix, `settled/${store}`);
  const sinceMs = Math.max(
    Number((await orRedisError(redis.client.get(reconciledAtRedisKey))) ?? 0) - CLOCK_SKEW_MS,
    now - LOOK_BACK_MS,
  );
  const backupIds = await Promise.all(
    (['failed', 'completed'] as const).map((state) => listJobsFinishedSince(redis, queue, state, sinceMs)),
  );
  await finalizeUnlessFinalized(context, queue, backupIds.flat());
  await orRedisError(redis.client.set(reconciledAtRedisKey, now));
}

/**
 * How long Redis remembers that a backup was finalized. It exceeds `LOOK_BACK_MS`, so no backup is counted twice in the
 * metrics.
 */
const MARKER_MS = 8 * 24 * 3600 * 1000;

interface FinalizeContext {
  readonly redis: RedisHandle;
  readonly staging: Pick<Staging, 'endAttempt'>;
  readonly metrics: Boot['metrics'];
  readonly log: Boot['log'];
}

/**
 * Emits the final events of a finished backup, frees its staged chunks and starts the cluster's next backup.
 * It is idempotent, because the worker normally does most of this itself, and two replicas can do it at once.
 */
export async function finalizeBackup(
  context: FinalizeContext,
  queue: BackupsQueue,
  job: Job<BackupJob, unknown>,
  state: 'completed' | 'failed',
): Promise<void> {
  const { redis, staging } = context;
  const { backup: backupId, cluster, store, attempt } = job.data;
  const { result, error, events } = await backupOutcome(redis, job, state);
  // A doubtful snapshot opens its own problem, so its failure is not recorded as a second one.
  if (error !== undefined && result === undefined && error.code !== 'backup.cancelled') {
    const finishedAt = new Date(job.finishedOn ?? Date.now()).toISOString();
    const failingSince = isScheduled(job.data) ? finishedAt : undefined;
    await recordFailedBackup(redis, store, {
      cluster,
      backup: backupId,
      at: finishedAt,
      error,
      failingSince,
    });
  }
  await Promise.all([emitEventsOnce(redis, events), addClusterJob(redis, queue, job.data)]);
  await new ClusterBackupQueue(redis, queue, job.data).startNextIfReady();
  // No replica repeats this function for a finalized backup. If this one dies below, the periodic sweep frees the staged chunks.
  if (await markFinalized(redis, backupId)) {
    if (error === undefined) logAndCountCommitted(context, job.data, result);
    else logAndCountFailed(context, job.data, error, result);
  }
  if (attempt !== undefined) await staging.endAttempt(backupId, attempt);
}

/** Counts a committed backup and logs its summary line. */
function logAndCountCommitted(
  { log, metrics }: FinalizeContext,
  { backup: backupId, cluster, store, trigger }: BackupJob,
  { snapshot, revision, proof, rows, bytes, durationMs }: BackupResult,
): void {
  metrics.backups.add(1, { store, outcome: 'committed', proof });
  log.info('A backup is committed.', {
    backup: backupId,
    cluster,
    store,
    trigger,
    snapshot,
    revision,
    proof,
    rows_new: rows.new,
    stream_bytes: bytes.stream,
    added_bytes: bytes.added,
    duration_ms: durationMs,
  });
}

function logAndCountFailed(
  { log, metrics }: FinalizeContext,
  { backup: backupId, cluster, store, trigger }: BackupJob,
  failure: JobFailure,
  doubtfulResult: BackupResult | undefined,
): void {
  const isCancelled = failure.code === 'backup.cancelled';
  metrics.backups.add(1, {
    store,
    outcome: isCancelled ? 'cancelled' : 'failed',
    proof: doubtfulResult?.proof ?? 'none',
  });
  if (!isCancelled) metrics.backupFailures.add(1, { code: failure.code });
  const logFields = { backup: backupId, cluster, store, trigger };
  if (isCancelled) log.info('A backup was cancelled.', logFields);
  else log.warn('A backup failed.', { ...logFields, error: failureToError(failure) });
}

/** @returns true for exactly one replica, so that each backup is counted once */
async function markFinalized(redis: RedisHandle, backupId: string): Promise<boolean> {
  const earlierMarker = redis.client.set(buildMarkerKey(redis, backupId), '1', 'PX', MARKER_MS, 'GET');
  return (await orRedisError(earlierMarker)) === null;
}

function buildMarkerKey({ prefix }: RedisHandle, backupId: string): string {
  return keys.emitted(prefix, `${backupId}/counted`);
}
