import {
  type BackupJob,
  backupProgressSchema,
  backupResultSchema,
  readJobFailure,
  isCancelled,
  isFinished,
  readRequestState,
  type RedisHandle,
  countStoredChunks,
  readDueTimeMs,
} from '@etcd-kloset/jobs/internal';
import { type Job, type JobState } from 'bullmq';
import { ApiError } from '../api-error.ts';
import { type JobView } from '../contract/routes/backups.ts';
import { type BackupsQueue, type Queues } from '../queues/queues.ts';
import { ClusterBackupQueue, waitsForEarlierBackup } from './cluster-backup-queue.ts';
import { findWaitReason } from './wait-reason.ts';

/** The API's view of a backup job, or undefined if the job was removed in the meantime. */
export async function describeJob(
  redis: RedisHandle,
  foundJob: FoundJob,
  knownState?: JobState,
): Promise<JobView | undefined> {
  const queueState = knownState ?? (await foundJob.job.getState());
  const job = await reloadIfFinished(queueState, foundJob);
  if (queueState === 'unknown' || job === undefined) return undefined;
  // A job that waits for an answer in the store is delayed between two looks, but its backup is under way.
  const state = job.data.storeRequest !== undefined && !isFinished(queueState) ? 'active' : queueState;
  // The error of an earlier attempt is shown until the job completes, because it explains a delay.
  const error = state === 'completed' ? undefined : await readJobFailure(redis, job);
  const {
    backup: backupId,
    cluster,
    store,
    step,
    trigger,
    labels,
    requestedBy,
    retryOf,
    requestedAt,
  } = job.data;
  const parsedResult = backupResultSchema.safeParse(
    state === 'failed' ? job.data.doubtfulResult : job.returnvalue,
  );
  const isQueuedBehindBackup = state === 'delayed' && waitsForEarlierBackup(job);
  return {
    id: backupId,
    cluster,
    store,
    state: isQueuedBehindBackup ? 'queued' : toApiState(state, step, error?.code),
    step,
    trigger,
    labels: labels ?? {},
    requestedBy,
    alsoRequestedBy: job.data.alsoRequestedBy,
    retryOf,
    after: isQueuedBehindBackup ? job.data.after : undefined,
    waitingFor: findWaitReason(job, queueState, error),
    attempts: { made: countAttempts(job, state, step), most: job.opts.attempts ?? 1 },
    progress: await readProgress(redis, job, state),
    result: parsedResult.success ? parsedResult.data : undefined,
    error,
    cancelRequested: !isFinished(state) && (await isCancelled(redis, backupId)),
    requestedAt,
    dueAt:
      state === 'delayed' && !isQueuedBehindBackup
        ? toIsoTime(await readDueTimeMs(redis, foundJob.queue, backupId))
        : undefined,
    startedAt: job.data.startedAt ?? toIsoTime(job.processedOn),
    finishedAt: toIsoTime(job.finishedOn),
  };
}

/**
 * No worker updates the job while its chunks are processed, so the stored amounts come from the staging area.
 */
async function readProgress(
  redis: RedisHandle,
  { data: { backup, attempt, step }, progress }: FoundJob['job'],
  state: JobState,
): Promise<JobView['progress']> {
  const { data: reportedProgress } = backupProgressSchema.safeParse(progress);
  if (reportedProgress === undefined || attempt === undefined || step !== 'commit' || isFinished(state))
    return reportedProgress;
  const { chunks: storedChunkCount, bytes } = await countStoredChunks(redis, { backup, attempt });
  return {
    ...reportedProgress,
    chunks: {
      ...reportedProgress.chunks,
      stored: Math.max(reportedProgress.chunks.stored, storedChunkCount),
    },
    storedBytes: Math.max(reportedProgress.storedBytes, bytes),
  };
}

/** Reloads the job if it finished after it was read, so that the view includes its result. */
async function reloadIfFinished(
  state: JobState | 'unknown',
  { job, queue }: FoundJob,
): Promise<FoundJob['job'] | undefined> {
  if (state === 'unknown' || !isFinished(state) || typeof job.finishedOn === 'number') return job;
  return queue.getJob(job.data.backup);
}

function toApiState(
  state: JobState,
  step: BackupJob['step'],
  errorCode: string | undefined,
): JobView['state'] {
  switch (state) {
    case 'completed':
      return 'committed';
    case 'failed':
      return errorCode === 'backup.cancelled' ? 'cancelled' : 'failed';
    case 'delayed':
      return 'delayed';
    case 'active':
    case 'waiting-children':
      return 'running';
    case 'waiting':
    case 'prioritized':
      // A backup that waits for a worker between its two steps still counts as running.
      return step === 'commit' ? 'running' : 'queued';
  }
}

/** BullMQ counts finished and stalled attempts separately, and does not count the running attempt. */
function countAttempts(
  { attemptsMade, stalledCounter }: FoundJob['job'],
  state: JobState,
  step: BackupJob['step'],
): number {
  return attemptsMade + stalledCounter + (toApiState(state, step, undefined) === 'running' ? 1 : 0);
}

function toIsoTime(ms: number | null | undefined): string | undefined {
  return typeof ms !== 'number' ? undefined : new Date(ms).toISOString();
}

export interface FoundJob {
  readonly job: Job<BackupJob, unknown>;
  readonly queue: BackupsQueue;
}

/** Finds a job by the id of the backup or of a request that joined it. @throws ApiError `job.not-found` */
export async function findJob(redis: RedisHandle, { backups }: Queues, id: string): Promise<FoundJob> {
  const requestState = await readRequestState(redis, id);
  const acceptedState = requestState?.state === 'accepted' ? requestState : undefined;
  const acceptingQueue = acceptedState === undefined ? undefined : backups.get(acceptedState.store);
  // Every queue is searched if the request's state is missing, because request states expire before jobs do.
  for (const queue of acceptingQueue === undefined ? backups.values() : [acceptingQueue]) {
    const job = await queue.getJob(acceptedState?.backup ?? id);
    if (job !== undefined) return { job, queue };
  }
  throw noSuchJobError(id);
}

/** The backup of a cluster that is running or runs next. It may have just ended. */
export function findCurrentBackup(
  redis: RedisHandle,
  queue: BackupsQueue,
  store: string,
  cluster: string,
): Promise<FoundJob['job'] | undefined> {
  return new ClusterBackupQueue(redis, queue, { store, cluster }).findCurrentOrLastBackup();
}

export function noSuchJobError(id: string): ApiError {
  return new ApiError('job.not-found', `There is no job ${id}.`, {
    advice:
      'GET /v1/jobs lists the last 10,000 jobs for 30 days. GET /v1/snapshots lists the stored snapshots.',
  });
}
