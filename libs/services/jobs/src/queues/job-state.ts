import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { type Job, type JobState } from 'bullmq';
import { orRedisError } from '../redis/redis-errors.ts';
import { toServiceAdvice } from './service-advice.ts';

/** Whether the job has completed or failed. */
export function isFinished(state: JobState | 'unknown'): boolean {
  return state === 'completed' || state === 'failed';
}

/**
 * Reads a job and its state. The state is read first, so that a job reported as finished always has its
 * finish time and result.
 */
export async function jobWithState<Held extends Job>(
  queue: {
    getJobState(id: string): Promise<JobState | 'unknown'>;
    getJob(id: string): Promise<Held | undefined>;
  },
  id: string,
): Promise<{ readonly job: Held; readonly state: JobState } | undefined> {
  const state = await orRedisError(queue.getJobState(id));
  if (state === 'unknown') return undefined;
  const job = await orRedisError(queue.getJob(id));
  return job && { job, state };
}

/** Whether the job exists and is unfinished: waiting, active, delayed or waiting for its children. */
export async function isUnfinished(job: Job | undefined): Promise<boolean> {
  if (job === undefined) return false;
  const state = await job.getState();
  return state !== 'unknown' && !isFinished(state);
}

/** Why a job failed, with the same fields as a `KlosetError`. */
export interface JobFailure {
  /** A stable error code, such as `etcd.unreachable`. */
  readonly code: string;
  readonly message: string;
  readonly advice?: string;
}

/** Failure reasons that BullMQ's own scripts write. */
const STALLED = 'job stalled more than allowable limit';
const CHILD_FAILED = /^child (\S+) failed$/;

/**
 * Encodes a failure for BullMQ's `failedReason` string as `[code] message`, with the advice on a separate
 * line. People read this in Bull Board, and {@link parseFailedReason} decodes it.
 */
export function formatFailure({ code, message, advice }: JobFailure): string {
  return `[${code}] ${message}${advice === undefined ? '' : `\nAdvice: ${advice}`}`;
}

export function parseFailedReason(reason: string): JobFailure {
  const match = /^\[([a-z][a-z0-9.-]*)\] ([^]*?)(?:\nAdvice: ([^]*))?$/.exec(reason);
  if (match !== null) {
    const [, code = '', message = '', advice] = match;
    return { code, message, ...(advice === undefined ? {} : { advice }) };
  }
  if (reason === STALLED) {
    return {
      code: 'job.stalled',
      message: 'The job lost its worker too many times.',
      advice: 'Check the logs and the memory limits of the workers.',
    };
  }
  if (CHILD_FAILED.test(reason)) {
    return { code: 'job.child-failed', message: 'A chunk of the backup could not be stored.' };
  }
  return { code: 'job.unexpected', message: reason };
}

/** Extracts the Redis key of the failed child from BullMQ's "child … failed" reason. */
export function parseFailedChildKey(reason: string): string | undefined {
  return CHILD_FAILED.exec(reason)?.[1];
}

/** BullMQ sets `failedReason` to null when a job is retried. */
export function getFailedReason(job: { readonly failedReason?: string | null }): string {
  return job.failedReason ?? '';
}

/**
 * Returns why this job or its last attempt failed, or `undefined`. It does not look up the failure of a child
 * job.
 */
export function parseJobFailure(job: Pick<Job, 'failedReason'>): JobFailure | undefined {
  const reason = getFailedReason(job);
  return reason === '' ? undefined : parseFailedReason(reason);
}

/** Converts any error into a job failure. The message includes the error's causes. */
export function toJobFailure(error: unknown): JobFailure {
  const klosetError = isKlosetError(error) ? error : undefined;
  const advice = klosetError?.advice;
  const description = describeError(error);
  return {
    code: klosetError?.code ?? 'job.unexpected',
    message: advice === undefined ? description : description.slice(0, -advice.length - 1),
    ...(advice === undefined ? {} : { advice: toServiceAdvice(advice) }),
  };
}
