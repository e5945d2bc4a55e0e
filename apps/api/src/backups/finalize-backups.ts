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
} from '@etcd-kloset/jobs/internal';
import { type Background, type Boot, startBackgroundLoop } from '@etcd-kloset/platform';
import { type Job } from 'bullmq';
import { type BackupsQueue, listenForFinishedJobs, type Queues } from '../queues/queues.ts';
import { ClusterBackupQueue, startUnblockedBackups } from './cluster-backup-queue.ts';

const POLL_INTERVAL_MS = 60_000;
/** Tolerance for the clock of Redis, which assigns the event ids. */
const OVERLAP_MS = 60_000;
/** Tolerance for the clocks of workers, which record when a job finished. */
const CLOCK_SKEW_MS = 10 * 60_000;
/** Jobs that finished longer ago than this are no longer reconciled. */
const LOOK_BACK_MS = 7 * 24 * 3600 * 1000;
const BATCH = 100;

/**
 * Makes sure that every finished backup gets its final event. It reacts to BullMQ's events, and also
 * reconciles finished jobs at startup and once a minute.
 */
export function startBackupFinalizer(
  queues: Queues,
  context: FinalizeContext,
  /** Called as soon as a backup is committed. */
  onCommitted: (store: string, cluster: string) => Promise<void>,
): Background {
  const { log, redis } = context;
  const listenerClosers = [...queues.backups.values()].map((queue) => {
    // Set the start position explicitly. By default BullMQ starts at the time of each connection, so a reconnect would
    // miss events.
    const lastEventId = `${Date.now() - OVERLAP_MS}-0`;
    return listenForFinishedJobs(redis, queue, log, { lastEventId }, (backupId, state) => {
      finalizeById(queue, backupId, context).catch((error: unknown) => {
        log.warn('Could not finalize a backup yet.', { backup: backupId, error });
      });
      if (state === 'failed') return;
      notifyCommitted(queue, backupId, onCommitted).catch((error: unknown) => {
        log.debug('Could not index a new snapshot. The next scan of its store will find it.', {
          backup: backupId,
          error,
        });
      });
    });
  });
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
      await Promise.all([pollingLoop.stop(), ...listenerClosers.map((close) => close())]);
    },
  };
}

async function notifyCommitted(
  queue: BackupsQueue,
  id: string,
  onCommitted: (store: string, cluster: string) => Promise<void>,
): Promise<void> {
  const job = await queue.getJob(id);
  if (job !== undefined) await onCommitted(job.data.store, job.data.cluster);
}

async function finalizeById(queue: BackupsQueue, id: string, context: FinalizeContext): Promise<void> {
  const foundJob = await jobWithState(queue, id);
  // A failed attempt that will be retried does not finish the backup.
  if (foundJob?.state === 'completed' || foundJob?.state === 'failed')
    await finalizeBackup(context, queue, foundJob.job, foundJob.state);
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
  let firstFailure: { readonly error: unknown } | undefined;
  for (const state of ['completed', 'failed'] as const) {
    const ids = await orRedisError(redis.client.zrangebyscore(queue.toKey(state), sinceMs, '+inf'));
    for (let offset = 0; offset < ids.length; offset += BATCH) {
      const jobs = await Promise.all(ids.slice(offset, offset + BATCH).map((id) => queue.getJob(id)));
      for (const job of jobs) {
        if (job === undefined) continue;
        // One failure must not block the other jobs. The next reconciliation tries this job again.
        await finalizeBackup(context, queue, job, state).catch(
          (error: unknown) => (firstFailure ??= { error }),
        );
      }
    }
  }
  if (firstFailure !== undefined) throw firstFailure.error;
  await orRedisError(redis.client.set(reconciledAtRedisKey, now));
}

/**
 * How long Redis remembers that a backup was counted in the metrics. It exceeds `LOOK_BACK_MS`, so no backup is counted
 * twice.
 */
const COUNTED_MS = 8 * 24 * 3600 * 1000;

interface FinalizeContext {
  readonly redis: RedisHandle;
  readonly staging: Pick<Staging, 'endAttempt'>;
  readonly metrics: Boot['metrics'];
  readonly log: Boot['log'];
}

/**
 * Emits the final events of a finished backup, frees its staged chunks and starts the cluster's next backup.
 * It is idempotent, because the worker normally does most of this itself and every replica repeats it.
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
  await emitEventsOnce(redis, events);
  if (await claimBackupForMetrics(redis, backupId)) {
    if (error === undefined) logAndCountCommitted(context, job.data, result);
    else {
      logAndCountFailed(context, job.data, error);
      if (error.code !== 'backup.cancelled') {
        const finishedAt = new Date(job.finishedOn ?? Date.now()).toISOString();
        await recordFailedBackup(redis, store, { cluster, backup: backupId, at: finishedAt, error });
      }
    }
  }
  await new ClusterBackupQueue(redis, queue, job.data).startNextIfReady();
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
): void {
  const isCancelled = failure.code === 'backup.cancelled';
  metrics.backups.add(1, { store, outcome: isCancelled ? 'cancelled' : 'failed', proof: 'none' });
  if (!isCancelled) metrics.backupFailures.add(1, { code: failure.code });
  const logFields = { backup: backupId, cluster, store, trigger };
  if (isCancelled) log.info('A backup was cancelled.', logFields);
  else log.warn('A backup failed.', { ...logFields, error: failureToError(failure) });
}

/** True for exactly one replica, so that each backup is counted once. */
async function claimBackupForMetrics({ client, prefix }: RedisHandle, backupId: string): Promise<boolean> {
  const claimReply = client.set(keys.emitted(prefix, `${backupId}/counted`), '1', 'PX', COUNTED_MS, 'NX');
  return (await orRedisError(claimReply)) === 'OK';
}
