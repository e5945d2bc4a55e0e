import { type Job, type JobsOptions, UnrecoverableError, WaitingChildrenError } from 'bullmq';
import { JobsError } from '../errors.ts';
import { type RedisHandle } from '../redis/connect-redis.ts';
import { JOB_NAMES, type JobData } from '../job-data.ts';
import {
  parseFailedChildKey,
  type JobFailure,
  parseJobFailure,
  parseFailedReason,
  getFailedReason,
} from './job-state.ts';
import { type KindOf, kindOfQueue, type QueueName } from './queue-names.ts';
import { type JobQueue } from './open-queue.ts';

/** Identifies a parent job. Any process may add children until the parent has finished. */
export interface ParentJob {
  readonly id: string;
  /** The queue name with its prefix, from `job.queueQualifiedName` or `qualifiedQueue`. */
  readonly queue: string;
}

/** Returns the prefixed queue name that BullMQ expects in a parent reference. */
export function qualifiedQueue(redis: Pick<RedisHandle, 'prefix'>, name: QueueName): string {
  return `${redis.prefix}:${name}`;
}

/**
 * Adds a child job. If the child fails its last attempt, the parent fails too, whatever state it is in. Pass
 * `jobId` to make the call idempotent: BullMQ ignores a job whose id still exists.
 */
export async function addChild<Name extends QueueName>(
  parent: ParentJob,
  queue: JobQueue<Name>,
  data: JobData[KindOf<Name>],
  options: Pick<JobsOptions, 'jobId' | 'attempts' | 'delay'> = {},
): Promise<Job> {
  const name = JOB_NAMES[kindOfQueue(queue.name as QueueName)];
  return await queue.add(name as never, data as never, { ...options, parent, failParentOnFailure: true });
}

/**
 * Releases the job from its worker until its children have finished. If any child is unfinished, this throws
 * BullMQ's `WaitingChildrenError`, which the processor must rethrow. If a child has already failed, it throws
 * that child's failure.
 */
export async function waitForChildren(redis: RedisHandle, job: Job, token: string): Promise<void> {
  let hasUnfinishedChildren: boolean;
  try {
    hasUnfinishedChildren = await job.moveToWaitingChildren(token);
  } catch (error) {
    // A child has failed, but BullMQ's error does not say which one.
    if (!(error instanceof UnrecoverableError)) throw error;
    throw failureToError((await readChildFailure(redis, job)) ?? parseFailedReason(error.message));
  }
  if (hasUnfinishedChildren) throw new WaitingChildrenError();
}

/** The job fields needed to find out why it failed. */
type FailedJob = Pick<Job, 'id' | 'queueQualifiedName' | 'failedReason'>;

/**
 * Returns why a job or its last attempt failed, or `undefined` if it did not. If a child caused the failure,
 * returns the child's failure.
 */
export async function readJobFailure(redis: RedisHandle, job: FailedJob): Promise<JobFailure | undefined> {
  const ownFailure = parseJobFailure(job);
  if (ownFailure?.code !== 'job.child-failed') return ownFailure;
  return (await readChildFailure(redis, job)) ?? ownFailure;
}

/** Converts a job failure into a non-retryable error. */
export function failureToError({ code, message, advice }: JobFailure): JobsError {
  return new JobsError(code as 'job.child-failed', message, { advice });
}

/** Returns why a child of this job failed, or `undefined` if none has. */
export async function readChildFailure(redis: RedisHandle, job: FailedJob): Promise<JobFailure | undefined> {
  const childKeyFromReason = parseFailedChildKey(getFailedReason(job));
  const [firstFailedChildKey] = await redis.client.zrange(
    `${job.queueQualifiedName}:${job.id!}:unsuccessful`,
    '0',
    '0',
  );
  for (const childJobKey of [childKeyFromReason, firstFailedChildKey]) {
    const reason = childJobKey === undefined ? null : await redis.client.hget(childJobKey, 'failedReason');
    if (reason !== null) return parseFailedReason(reason);
  }
  return undefined;
}

/**
 * Deletes the return values of a finished job's children. BullMQ would keep them as long as the job, and for
 * a large first backup they take more memory than everything else.
 */
export async function deleteChildResults(redis: RedisHandle, job: Job): Promise<void> {
  await redis.client.del(`${job.queueQualifiedName}:${job.id!}:processed`);
}
