import { isKlosetError, needsNewerKey } from '@etcd-kloset/errors';
import { withTimeoutOr } from '@etcd-kloset/timing';
import {
  DelayedError,
  type Job,
  RateLimitError,
  type Telemetry,
  UnrecoverableError,
  WaitingChildrenError,
  WaitingError,
  Worker,
} from 'bullmq';
import { JobsError } from '../errors.ts';
import { type JobData, validateReceivedJobData } from '../job-data.ts';
import { type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { toRedisError } from '../redis/redis-errors.ts';
import { setFailedReason } from './job-hashes.ts';
import { toJobFailure, formatFailure } from './job-state.ts';
import { type KindOf, kindOfQueue, type QueueKind, type QueueName } from './queue-names.ts';
import { backOffMs, QUEUE_POLICIES, type QueuePolicy } from './queue-policies.ts';

export interface OpenWorkerOptions {
  /** The number of concurrent jobs. Default: from the queue's policy. */
  readonly concurrency?: number;
  readonly telemetry?: Telemetry;
  /** Called with connection errors, lost locks and other background errors of BullMQ, for logging. */
  readonly onError?: (error: Error) => void;
  /** The worker name that BullMQ records on the jobs it processes. */
  readonly name?: string;
  /** Overrides the policy, so that tests of stalled jobs and lost locks run quickly. */
  readonly stalledIntervalMs?: number;
  readonly lockRenewMs?: number;
}

/**
 * Processes one job and reports failure by throwing. A {@link KlosetError} that is not `retryable` fails the
 * job permanently. Any other error is retried after the policy's back-off. A full Redis, or a key that is
 * older than the job's data, postpones the job without using up an attempt.
 * `signal` is aborted when the lock is lost or the worker shuts down. The processor should then throw
 * promptly, and another worker reruns the job.
 */
export type JobProcessor<Name extends QueueName, Result> = (
  job: Job<JobData[KindOf<Name>], Result>,
  token: string,
  signal: AbortSignal,
) => Promise<Result>;

/**
 * Starts a worker with the queue's policy. Stop it with `drainWorker` before closing the queues that it adds
 * jobs to.
 */
export function openWorker<Name extends QueueName, Result>(
  redis: RedisHandle,
  name: Name,
  processor: JobProcessor<Name, Result>,
  options: OpenWorkerOptions = {},
): Worker<JobData[KindOf<Name>], Result> {
  if (redis.failFast) throw new TypeError('a worker needs a connection that waits for Redis');
  const kind = kindOfQueue(name);
  const policy = QUEUE_POLICIES[kind];
  let wasRedisFull = false;
  // BullMQ passes the signal only to a function that declares three parameters.
  const processJob = async (
    job: Job<JobData[KindOf<Name>], Result>,
    token: string | undefined,
    signal: AbortSignal | undefined,
  ): Promise<Result> => {
    const runningJob = trackJob(worker, job.id!, signal!);
    try {
      runningJob.signal.throwIfAborted();
      // BullMQ hands out delayed jobs even from a full Redis. Test a write first, to avoid work whose result
      // cannot be saved.
      if (wasRedisFull) await redis.client.set(keys.writeProbe(redis.prefix), '1', 'PX', 1000);
      wasRedisFull = false;
      job.data = validateReceivedJobData(kind, job.data) as JobData[KindOf<Name>];
      return await processor(job, token!, runningJob.signal);
    } catch (error) {
      if (runningJob.interrupted && !isBullControlFlowError(error)) {
        await job.moveToWait(token);
        throw new WaitingError();
      }
      if (isRedisFull(error)) {
        wasRedisFull = true;
        await postponeJob(job, token);
        throw new DelayedError();
      }
      if (KINDS_WAITING_FOR_KEYS.includes(kind) && needsNewerKey(error)) {
        await setFailedReason(redis, job, error);
        await postponeJob(job, token);
        throw new DelayedError();
      }
      throw await throttleAndConvertToBullError(error, worker, policy);
    } finally {
      runningJob.done();
    }
  };
  const worker: Worker<JobData[KindOf<Name>], Result> = new Worker(name, processJob, {
    connection: redis.client,
    prefix: redis.prefix,
    concurrency: options.concurrency ?? policy.concurrency,
    lockDuration: policy.lockDurationMs,
    stalledInterval: options.stalledIntervalMs ?? policy.stalledIntervalMs,
    maxStalledCount: policy.maxStalledCount,
    settings: {
      backoffStrategy: (attemptsMade = 1, _type, error) =>
        Math.max(backOffMs(policy.backOff, attemptsMade), getRetryAfterMs(error)),
    },
    ...(policy.throttling === 'never' ? {} : { limiter: UNREACHABLE_LIMIT }),
    ...(options.telemetry === undefined ? {} : { telemetry: options.telemetry }),
    ...(options.name === undefined ? {} : { name: options.name }),
    ...(options.lockRenewMs === undefined ? {} : { lockRenewTime: options.lockRenewMs }),
  });
  worker.on('error', (error) => {
    if (isRedisFull(error)) keepLocksWhenRedisIsFull(redis, worker, policy.lockDurationMs);
    options.onError?.(toRedisError(error) ?? error);
  });
  worker.on('lockRenewalFailed', (jobIds) => {
    for (const jobId of jobIds) abortJob(worker, jobId, lockLostError(jobId));
  });
  return worker;
}

/** Changes the number of jobs that a worker holds at once. Running jobs are not affected. */
export function setConcurrency(worker: Worker, concurrency: number): void {
  const isRaised = concurrency > worker.concurrency;
  worker.concurrency = concurrency;
  // BullMQ would notice the change only when a job ends. Its `resume` wakes the main loop in the same way.
  if (isRaised)
    (worker['mainLoopQueue'] as { add(task: Promise<void>): void } | null)?.add(Promise.resolve());
}

/** The jobs of these queues carry data that another service has encrypted or signed, possibly with a newer key. */
const KINDS_WAITING_FOR_KEYS: readonly QueueKind[] = ['backups', 'chunks', 'thaws'];
const POSTPONE_MS = 5000;

function isRedisFull(error: unknown): boolean {
  return toRedisError(error)?.code === 'redis.full';
}

/**
 * Delays a job without using up an attempt. This works even if Redis is out of memory, because the first write of
 * BullMQ's script frees memory.
 */
async function postponeJob(job: Job, token: string | undefined): Promise<void> {
  try {
    await job.moveToDelayed(Date.now() + POSTPONE_MS, token);
  } catch (error) {
    // After a disk error Redis rejects every write. The lock then expires, and another worker takes the job.
    if (!isRedisFull(error)) throw error;
  }
}

/**
 * BullMQ renews locks with SET, which a full Redis rejects. This function extends them with PEXPIRE, which a full Redis
 * accepts, so that running jobs need not start again.
 */
function keepLocksWhenRedisIsFull({ client }: RedisHandle, worker: Worker, lockDurationMs: number): void {
  for (const jobId of runningJobs.get(worker)?.keys() ?? [])
    client.pexpire(`${worker.toKey(jobId)}:lock`, lockDurationMs).catch(() => undefined);
}

/** `Worker.rateLimit` works only if a limiter is set. This limit is high enough never to apply by itself. */
const UNREACHABLE_LIMIT = { max: 1_000_000, duration: 1000 };

function lockLostError(jobId: string): JobsError {
  return new JobsError(
    'job.lock-lost',
    `The worker lost the lock of job ${jobId}. Another worker may be running it.`,
    {
      retryable: true,
    },
  );
}

/** Whether the error is one that processors throw to tell BullMQ that the job was moved to another state. */
function isBullControlFlowError(error: unknown): boolean {
  return [WaitingChildrenError, WaitingError, DelayedError, RateLimitError].some(
    (errorClass) => error instanceof errorClass,
  );
}

async function throttleAndConvertToBullError(
  error: unknown,
  worker: Worker,
  { throttling }: QueuePolicy,
): Promise<Error> {
  if (isBullControlFlowError(error) || error instanceof UnrecoverableError) return error as Error;
  const cause = toRedisError(error) ?? error;
  const failedReason = formatFailure(toJobFailure(cause));
  if (throttling !== 'never' && isKlosetError(cause) && throttling.codes.includes(cause.code)) {
    // Pause the whole queue. This still uses up an attempt, so a store that throttles forever eventually
    // fails the job.
    await worker.getBackend().setRateLimit(throttling.pauseMs);
  }
  const bullError =
    isKlosetError(cause) && !cause.retryable ? new UnrecoverableError(failedReason) : new Error(failedReason);
  bullError.cause = cause;
  // Keep the stack trace of the original error.
  if (error instanceof Error && error.stack !== undefined) bullError.stack = error.stack;
  return bullError;
}

/** Returns the `Retry-After` delay recorded in the error, or 0. */
function getRetryAfterMs(error: Error | undefined): number {
  const cause: unknown = error?.cause;
  const retryAfterMs = isKlosetError(cause) ? cause.context['retryAfterMs'] : undefined;
  return typeof retryAfterMs === 'number' ? retryAfterMs : 0;
}

/** A job that a worker in this process is running. */
interface RunningJob {
  /** Aborted when the lock is lost, when the worker shuts down, or through BullMQ's `cancelJob`. */
  readonly signal: AbortSignal;
  /** True if the job was aborted because the worker's shutdown timeout expired. */
  readonly interrupted: boolean;
  done(): void;
}

const runningJobs = new WeakMap<Worker, Map<string, AbortController>>();
const workersRefusingJobs = new WeakSet<Worker>();

function trackJob(worker: Worker, jobId: string, signal: AbortSignal): RunningJob {
  const abortControllersByJobId = runningJobs.get(worker) ?? new Map<string, AbortController>();
  runningJobs.set(worker, abortControllersByJobId);
  const controller = new AbortController();
  abortControllersByJobId.set(jobId, controller);
  // A job that was being fetched when the shutdown began is returned to the queue immediately.
  if (workersRefusingJobs.has(worker)) controller.abort(interruptedError());
  return {
    signal: AbortSignal.any([controller.signal, signal]),
    get interrupted() {
      const abortReason: unknown = controller.signal.reason;
      return abortReason instanceof JobsError && abortReason.code === 'job.interrupted';
    },
    done: () => {
      // After a lost lock, the same job may be running twice in this process.
      if (abortControllersByJobId.get(jobId) === controller) abortControllersByJobId.delete(jobId);
    },
  };
}

function abortJob(worker: Worker, jobId: string, reason: JobsError): void {
  runningJobs.get(worker)?.get(jobId)?.abort(reason);
}

function hasRunningJobs(worker: Worker): boolean {
  return (runningJobs.get(worker)?.size ?? 0) > 0;
}

/** Makes the worker return every newly fetched job to the queue. */
function refuseNewJobs(worker: Worker): void {
  workersRefusingJobs.add(worker);
}

/** Aborts the running jobs. Each returns to the queue when its processor throws. */
function interruptJobs(worker: Worker): void {
  for (const controller of runningJobs.get(worker)?.values() ?? []) controller.abort(interruptedError());
}

function interruptedError(): JobsError {
  return new JobsError(
    'job.interrupted',
    'The worker is shutting down. Another worker will take over the job.',
    {
      retryable: true,
    },
  );
}

/** How long to wait for aborted processors to stop, and again for the final Redis commands. */
const GRACE_MS = 5000;

/**
 * Shuts a worker down. It accepts no new jobs, and running jobs get `drainMs` to finish. Jobs still running
 * after that are aborted and returned to the queue without using up an attempt.
 * Resolves within `drainMs` plus ten seconds, even if a processor ignores its signal or Redis is unavailable.
 * The job's lock then expires.
 */
export async function drainWorker(worker: Worker, drainMs: number): Promise<void> {
  if (worker.closing !== undefined) {
    await settlesWithin(worker.closing, GRACE_MS);
    return;
  }
  refuseNewJobs(worker);
  // After a pause, BullMQ opens the blocking connection again, even if the worker has been closed meanwhile.
  worker.getBackend().reconnectBlocking = () => Promise.resolve();
  // `pause` cancels the blocking fetch and waits until the running jobs have finished and their results are
  // saved.
  const pausePromise = worker.pause();
  // With no running job, only an unavailable Redis can delay the pause, so do not wait for the whole timeout.
  let isIdle = await settlesWithin(
    pausePromise,
    hasRunningJobs(worker) ? drainMs : Math.min(drainMs, GRACE_MS),
  );
  if (!isIdle) {
    interruptJobs(worker);
    isIdle = await settlesWithin(pausePromise, GRACE_MS);
  }
  await settlesWithin(worker.close(!isIdle), GRACE_MS);
}

/**
 * Whether `work` settled within `ms`. Rejections are ignored because the worker also emits them as events.
 */
async function settlesWithin(work: Promise<unknown>, ms: number): Promise<boolean> {
  const settledPromise = work.then(
    () => true,
    () => true,
  );
  return withTimeoutOr(settledPromise, ms, () => false);
}
