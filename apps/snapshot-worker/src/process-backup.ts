import { randomUUID } from 'node:crypto';
import {
  assertNotCancelled,
  backOffMs,
  type BackupJob,
  type BackupResult,
  emitOnce,
  failureToError,
  toJobFailure,
  readChildFailure,
  formatFailure,
  JobsError,
  QUEUE_POLICIES,
  waitForChildren,
} from '@etcd-kloset/jobs/internal';
import {
  isStoreOutage,
  resolveOutageDeadline,
  makeOutageRetryableUntil,
  runWithCancellationCheck,
} from '@etcd-kloset/platform';
import { DelayedError, type Job } from 'bullmq';
import { isKlosetError, type KlosetError } from '@etcd-kloset/errors';
import { commitBackup } from './commit-backup.ts';
import { type BackupContext, type BackupRun } from './context.ts';
import { readClusterAndStageChunks } from './read-cluster.ts';
import { requireWritableStore } from './require-writable-store.ts';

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
  'backup.no-member',
]);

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
  token: string,
  signal: AbortSignal,
): Promise<BackupResult> {
  const run: BackupRun = { ...context, job, token };
  try {
    if (job.data.step === 'read') await startAttempt(run);
    return await runWithCancellationCheck(
      () => requireAttemptStillActive(run),
      signal,
      async (cancellationSignal) => {
        if (job.data.step === 'read') {
          await requireWritableStore(run);
          await readClusterAndStageChunks(run, cancellationSignal);
          // The store was reachable, so any earlier outage is over.
          await job.updateData({ ...job.data, step: 'commit', outageSince: undefined });
        }
        await waitForChildren(run.redis, job, token);
        return await commitBackup(run, cancellationSignal);
      },
    );
  } catch (error) {
    throw await handleFailure(run, error);
  }
}

/** Starts a new attempt. Other workers skip the chunks of earlier attempts from now on. */
async function startAttempt({ staging, job }: BackupRun): Promise<void> {
  const { backup, store } = job.data;
  const attempt = randomUUID();
  await staging.beginAttempt(backup, attempt, store);
  const startedAt = job.data.startedAt ?? new Date(job.processedOn ?? Date.now()).toISOString();
  await job.updateData({ ...job.data, attempt, startedAt });
  if (job.attemptsStarted > 1) await job.removeUnprocessedChildren();
}

/** Throws if the backup was cancelled, a chunk job failed, or the attempt was superseded. */
async function requireAttemptStillActive({ redis, staging, job }: BackupRun): Promise<void> {
  const { backup, attempt, step } = job.data;
  await assertNotCancelled(redis, backup);
  const failure = await readChildFailure(redis, job);
  if (failure !== undefined) throw failureToError(failure);
  // Other workers end the attempt when one of its staged chunks is missing.
  if (step === 'read' && attempt !== undefined && !(await staging.isCurrent({ backup, attempt }))) {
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
export async function handleFailure(run: BackupRun, error: unknown): Promise<unknown> {
  await discardStagedChunks(run);
  if (!isKlosetError(error)) return error;
  if (UNREACHABLE.has(error.code)) await emitUnreachable(run, error);
  if (isStoreOutage(error)) return await delayForOutage(run, error);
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
  return error;
}

/** Frees the staged chunks of a failed read, which would take space from other backups until the retry. */
async function discardStagedChunks({ job, staging }: BackupRun): Promise<void> {
  const { backup, attempt, step } = job.data;
  if (step === 'read' && attempt !== undefined) await staging.endAttempt(backup, attempt);
}

async function emitUnreachable({ redis, job }: BackupRun, error: KlosetError): Promise<void> {
  const { backup, attempt, cluster, store } = job.data;
  const data = { cluster, store, error: toJobFailure(error) };
  await emitOnce(redis, 'cluster.unreachable', data, { id: `${backup}/unreachable/${attempt ?? ''}` });
}

/**
 * Delays the job during a store outage, until `limits.storeOutage` has passed. The delay does not count against the
 * job's attempts, and does not occupy a worker.
 */
async function delayForOutage(
  { config, job, log, redis, token }: BackupRun,
  error: KlosetError,
): Promise<unknown> {
  const deadline = await resolveOutageDeadline(job, config.limits.storeOutage);
  if (Date.now() >= deadline) return makeOutageRetryableUntil(error, deadline);
  const pauseMs = backOffMs(QUEUE_POLICIES.backups.backOff, job.attemptsStarted);
  log.warn('The store is unavailable. The backup will wait for it.', { pause_ms: pauseMs, error });
  // Record the error in the field where BullMQ keeps a failed attempt's error, so that the API shows it.
  const reason = formatFailure(toJobFailure(error));
  await redis.client.hset(`${job.queueQualifiedName}:${job.id!}`, 'failedReason', reason);
  await job.moveToDelayed(Date.now() + pauseMs, token);
  return new DelayedError();
}
