import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  assertNotCancelled,
  BACKUP_PRIORITY,
  backOffMs,
  type BackupJob,
  type BackupResult,
  emitOnce,
  failureToError,
  toJobFailure,
  readChildFailure,
  JobsError,
  QUEUE_POLICIES,
  waitForChildren,
  setFailedReason,
} from '@etcd-kloset/jobs/internal';
import {
  isStoreOutage,
  recordOutageAndGetDeadline,
  makeOutageRetryableUntil,
  runWithCancellationCheck,
} from '@etcd-kloset/platform';
import { DelayedError, type Job } from 'bullmq';
import { findTunnelFailure } from '@etcd-kloset/backup';
import { isKlosetError, type KlosetError } from '@etcd-kloset/errors';
import { NoSlotForLargeDatabase } from './backup-slots.ts';
import { commitBackup } from './commit-backup.ts';
import { type BackupContext, type BackupRun } from './context.ts';
import { prioritizeCommit } from './queue-order.ts';
import { readClusterAndStageChunks } from './read-cluster.ts';
import { requestThroughStore } from './request-through-store.ts';
import { requireWritableStore } from './require-writable-store.ts';
import { delayForJoinJobs } from './wait-for-join-jobs.ts';

/**
 * Commit errors after which the cluster must be read again, because the draft or its chunks are missing or
 * unusable.
 */
const LOST_STAGING_CODES = new Set([
  'draft.chunk-missing',
  'draft.stale',
  'draft.unreadable',
  'staging.does-not-open',
  'staging.lost',
  'staging.superseded',
  'store.backup-too-long',
  'store.incomplete',
]);

const UNREACHABLE = new Set([
  'etcd.unreachable',
  'etcd.timeout',
  'etcd.no-leader',
  'etcd.stalled',
  'etcd.job-disconnected',
  'etcd.relay-unreachable',
  'backup.no-member',
]);

/** How long the backup of a large database stays out of the queue after it has found no slot. */
const LARGE_BACKUP_DELAY_MS = 3000;
/** Limits the rate at which a worker looks through a queue that has only large databases. */
const LARGE_BACKUP_PAUSE_MS = 250;

/**
 * Processes a backup job, which runs twice. The `read` step reads the cluster and adds a child job per chunk.
 * The `commit` step runs once all children are done. No worker holds the job in between.
 *
 * An interrupted run stays in its step. A repeated read starts a new attempt that supersedes the old one, and
 * a commit is idempotent.
 */
export async function processBackup(
  context: BackupContext,
  job: Job<BackupJob, BackupResult>,
  jobLockToken: string,
  signal: AbortSignal,
): Promise<BackupResult> {
  const backupJobContext: BackupRun = { ...context, job, token: jobLockToken };
  try {
    if (job.data.throughStore === true) return await requestThroughStore(backupJobContext);
    const isUrgent = job.priority === BACKUP_PRIORITY.urgent;
    if (job.data.step === 'read') {
      if (job.data.isLarge === true && context.slots.refusesLargeDatabase(isUrgent)) {
        await assertNotCancelled(context.redis, job.data.backup);
        throw new NoSlotForLargeDatabase();
      }
      await startAttempt(backupJobContext);
    }
    return await runWithCancellationCheck(
      () => requireAttemptStillActive(backupJobContext),
      signal,
      async (cancellationSignal) => {
        if (job.data.step === 'read') {
          await requireWritableStore(backupJobContext);
          const epoch = await context.slots.run(isUrgent, cancellationSignal, (waitForSlot) =>
            readClusterAndStageChunks(backupJobContext, waitForSlot, cancellationSignal),
          );
          await prioritizeCommit(backupJobContext);
          // The store was reachable, so any earlier outage is over.
          await job.updateData({ ...job.data, step: 'commit', epoch, outageSince: undefined });
        }
        await waitForChildren(backupJobContext.redis, job, jobLockToken);
        return await commitBackup(backupJobContext, cancellationSignal);
      },
    );
  } catch (error) {
    throw await cleanUpFailureAndPrepareRetry(backupJobContext, error);
  }
}

/** Starts a new attempt. Other workers skip the chunks of earlier attempts from now on. */
async function startAttempt({ staging, job }: BackupRun): Promise<void> {
  const { backup: backupId, store } = job.data;
  const attemptId = randomUUID();
  await staging.beginAttempt(backupId, attemptId, store);
  const startedAt = job.data.startedAt ?? new Date(job.processedOn ?? Date.now()).toISOString();
  await job.updateData({ ...job.data, attempt: attemptId, startedAt });
  if (job.attemptsStarted > 1) await job.removeUnprocessedChildren();
}

/** Throws if the backup was cancelled, a chunk job failed, or the attempt was superseded. */
async function requireAttemptStillActive({ redis, staging, job }: BackupRun): Promise<void> {
  const { backup: backupId, attempt: attemptId, step } = job.data;
  await assertNotCancelled(redis, backupId);
  const chunkJobFailure = await readChildFailure(redis, job);
  if (chunkJobFailure !== undefined) throw failureToError(chunkJobFailure);
  // Other workers end the attempt when one of its staged chunks is missing.
  if (
    step === 'read' &&
    attemptId !== undefined &&
    !(await staging.isCurrent({ backup: backupId, attempt: attemptId }))
  ) {
    throw new JobsError(
      'staging.superseded',
      'Staged data of this backup was lost. The cluster will be read again.',
      {
        retryable: true,
      },
    );
  }
}

/** Cleans up after a failure and decides how the job continues. @returns the error to throw to BullMQ */
export async function cleanUpFailureAndPrepareRetry(run: BackupRun, error: unknown): Promise<unknown> {
  await discardStagedChunks(run);
  if (error instanceof NoSlotForLargeDatabase) return await delayLargeBackup(run);
  if (!isKlosetError(error)) return error;
  const delay = await delayForJoinJobs(run, error);
  if (delay !== undefined) return delay;
  if (UNREACHABLE.has(error.code)) await emitClusterUnreachableEvent(run, error);
  if (isStoreOutage(error)) return await delayJobForStoreOutage(run, error);
  const { job } = run;
  // A chunk had no valid MAC, so the next attempt encrypts and stores its chunks without other workers.
  const hasInvalidChunkMac = error.code === 'staging.not-authentic';
  if (hasInvalidChunkMac || (job.data.step === 'commit' && LOST_STAGING_CODES.has(error.code))) {
    const encryptsInProcess = hasInvalidChunkMac || job.data.sealsItself;
    await job.updateData({
      ...job.data,
      step: 'read',
      sealsItself: encryptsInProcess,
      outageSince: undefined,
    });
  }
  return findTunnelFailure(error) ?? error;
}

/** Lets the backups behind this one pass, and lets another worker take it. The delay does not count against the job's attempts. */
async function delayLargeBackup({ job, token: jobLockToken }: BackupRun): Promise<DelayedError> {
  if (job.data.isLarge !== true) await job.updateData({ ...job.data, isLarge: true });
  await sleep(LARGE_BACKUP_PAUSE_MS);
  await job.moveToDelayed(Date.now() + LARGE_BACKUP_DELAY_MS, jobLockToken);
  return new DelayedError();
}

/** Frees the staged chunks of a failed read, which would take space from other backups until the retry. */
async function discardStagedChunks({ job, staging }: BackupRun): Promise<void> {
  const { backup: backupId, attempt: attemptId, step } = job.data;
  if (step === 'read' && attemptId !== undefined) await staging.endAttempt(backupId, attemptId);
}

async function emitClusterUnreachableEvent({ redis, job }: BackupRun, error: KlosetError): Promise<void> {
  const { backup: backupId, attempt: attemptId, cluster, store } = job.data;
  const data = { cluster, store, error: toJobFailure(error) };
  await emitOnce(redis, 'cluster.unreachable', data, { id: `${backupId}/unreachable/${attemptId ?? ''}` });
}

/**
 * Delays the job during a store outage, until `limits.storeOutage` has passed. The delay does not count against the
 * job's attempts, and does not occupy a worker.
 */
async function delayJobForStoreOutage(
  { config, job, log, redis, token: jobLockToken }: BackupRun,
  error: KlosetError,
): Promise<unknown> {
  const outageDeadlineMs = await recordOutageAndGetDeadline(job, config.limits.storeOutage);
  if (Date.now() >= outageDeadlineMs) return makeOutageRetryableUntil(error, outageDeadlineMs);
  const pauseMs = backOffMs(QUEUE_POLICIES.backups.backOff, job.attemptsStarted);
  log.warn('The store is unavailable. The backup will wait for it.', { pause_ms: pauseMs, error });
  await setFailedReason(redis, job, error);
  await job.moveToDelayed(Date.now() + pauseMs, jobLockToken);
  return new DelayedError();
}
