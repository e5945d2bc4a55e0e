import { type Job } from 'bullmq';
import { JOB_NAMES, type JobData } from '../job-data.ts';
import { type CopyJob, copyJobId, THAW_TIERS, type ThawJob, thawJobId } from '../stores/store-jobs.ts';
import { orRedisError } from '../redis/redis-errors.ts';
import { isFinished, jobWithState } from './job-state.ts';
import { type JobQueue } from './open-queue.ts';
import {
  type CopiesQueue,
  type KindOf,
  kindOfQueue,
  type QueueName,
  type THAWS_QUEUE,
} from './queue-names.ts';

/** Decides whether a finished job should be kept because running it again would change nothing. */
type IsSettled<Data> = (job: Job<Data, unknown>, state: 'completed' | 'failed') => boolean;

/**
 * Adds a job unless one with this id is waiting or running. A finished job with this id is replaced unless
 * `isSettled` returns true. Any process may call this any number of times.
 *
 * @returns whether the job was added
 */
export async function addUniqueJob<Name extends QueueName>(
  queue: JobQueue<Name>,
  jobId: string,
  data: JobData[KindOf<Name>],
  isSettled: IsSettled<JobData[KindOf<Name>]> = () => false,
): Promise<boolean> {
  const existingJob = await jobWithState(queue as Pick<JobQueue, 'getJobState' | 'getJob'>, jobId);
  if (existingJob !== undefined) {
    const { job, state } = existingJob;
    if (!isFinished(state) || isSettled(job as never, state as 'completed' | 'failed')) return false;
    // Another process may have just replaced the job. If a worker has locked the new one, the removal fails
    // and nothing is left to do.
    if ((await orRedisError(queue.remove(jobId))) === 0) return false;
  }
  const name = JOB_NAMES[kindOfQueue(queue.name as QueueName)];
  await orRedisError((queue as JobQueue).add(name, data, { jobId }));
  return true;
}

export type IsSettledCopy = IsSettled<CopyJob>;

/**
 * Adds the job that replicates a snapshot to this queue's store.
 *
 * @param isSettled by default, a finished job is never replaced
 * @returns whether a job was added
 */
export function addCopy(
  queue: JobQueue<CopiesQueue>,
  copy: CopyJob,
  isSettled: IsSettledCopy = () => true,
): Promise<boolean> {
  return addUniqueJob(queue, copyJobId(copy), copy, isSettled);
}

/**
 * Adds the job that retrieves a snapshot from cold storage, replacing a finished one. An unfinished job is
 * updated only if the new request has a faster tier.
 *
 * @returns whether a job was added or updated
 */
export async function addThaw(queue: JobQueue<typeof THAWS_QUEUE>, thaw: ThawJob): Promise<boolean> {
  const jobId = thawJobId(thaw);
  const existingJob = await jobWithState(queue, jobId);
  if (existingJob === undefined || isFinished(existingJob.state)) return addUniqueJob(queue, jobId, thaw);
  const { job } = existingJob;
  if (!hasFasterTier(thaw, job.data)) return false;
  await orRedisError(job.updateData(thaw));
  // Run the delayed job now. This fails harmlessly if the job is already active.
  await orRedisError(job.promote().catch(() => undefined));
  return true;
}

function hasFasterTier(first: ThawJob, second: ThawJob): boolean {
  return THAW_TIERS.indexOf(first.tier) < THAW_TIERS.indexOf(second.tier);
}
