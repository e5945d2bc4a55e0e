/* Delivers events as jobs to a BullMQ queue that belongs to another team. */
import { formatDuration, HOUR_MS, withTimeout } from '@etcd-kloset/timing';
import { type JobsOptions, type Queue } from 'bullmq';
import { JobsError } from '../errors.ts';
import { type CloudEvent } from '../events/event-types.ts';
import { toRedisError } from '../redis/redis-errors.ts';
import { type QueueAddress, withQueueConnection } from './queue-connections.ts';

export interface EventQueue extends QueueAddress {
  /** The name of the webhook in the configuration. */
  readonly webhook: string;
  readonly maxJobs: number;
  readonly timeoutMs: number;
}

/** A queue counts as unread if its next job has waited this long. */
const UNREAD_MS = HOUR_MS;

/** Finished jobs are kept for a while, because BullMQ ignores a job whose id it still has. */
const JOB_OPTIONS: JobsOptions = {
  attempts: 5,
  backoff: { type: 'exponential', delay: 5000 },
  removeOnComplete: { count: 1000 },
  removeOnFail: { count: 1000 },
};

/**
 * Makes one attempt to add an event. The job's name is the event's type, and its data is the event.
 *
 * @returns a warning if the event was added to a queue that nobody reads
 * @throws JobsError `webhook.queue-full`, which is permanent, or a retryable error of the queue's Redis
 */
export function deliverToQueue(target: EventQueue, event: CloudEvent): Promise<JobsError | undefined> {
  return useQueue(target, async (queue) => {
    const warning = await inspectBacklog(target, queue);
    // BullMQ forbids a colon in a job id.
    await queue.add(event.type, event, { ...JOB_OPTIONS, jobId: encodeURIComponent(event.id) });
    return warning;
  });
}

/** Takes the steps of {@link deliverToQueue} before it adds a job. */
export function inspectQueue(target: EventQueue): Promise<JobsError | undefined> {
  return useQueue(target, (queue) => inspectBacklog(target, queue));
}

async function inspectBacklog(target: EventQueue, queue: Queue): Promise<JobsError | undefined> {
  const count = await queue.getJobCountByTypes('waiting', 'prioritized', 'delayed');
  if (count === 0) return undefined;
  const queueText = `The queue ${target.name} of the webhook ${target.webhook}`;
  const advice = 'Start the consumer of that queue, or remove the webhook from the configuration.';
  // A retry would only move the backlog into the services' own queue.
  if (count >= target.maxJobs)
    throw new JobsError('webhook.queue-full', `${queueText} is full: ${count} jobs wait for a consumer.`, {
      advice: `${advice} Retry the dead letters afterwards.`,
    });
  const [oldest] = await queue.getWaiting(0, 0);
  // A job that waits for another attempt shows that the queue has a consumer.
  const waitedMs = oldest === undefined ? 0 : Date.now() - (oldest.processedOn ?? oldest.timestamp);
  if (waitedMs < UNREAD_MS) return undefined;
  return new JobsError(
    'webhook.queue-unread',
    `${queueText} is not being read: its oldest job has waited for ${formatDuration(waitedMs)}.`,
    { advice },
  );
}

function useQueue<Result>(target: EventQueue, work: (queue: Queue) => Promise<Result>): Promise<Result> {
  const serverText = `The Redis of the webhook ${target.webhook}`;
  const timeoutError = (ms: number): JobsError =>
    new JobsError('webhook.timeout', `${serverText} did not answer within ${ms / 1000} s.`, {
      retryable: true,
    });
  return withQueueConnection(target, async (connection) => {
    try {
      return await withTimeout(work(connection.queue), target.timeoutMs, timeoutError);
    } catch (error) {
      if (error instanceof JobsError) throw error;
      // The code must not be one of `redis.*`, which would blame the services' own Redis.
      const cause = connection.lastError ?? error;
      const { message, advice } = toRedisError(cause) ?? {
        message: (cause as Error).message,
        advice: undefined,
      };
      throw new JobsError(
        'webhook.unreachable',
        `${serverText} (${connection.redis.address}) cannot be used: ${message}`,
        {
          advice,
          retryable: true,
        },
      );
    }
  });
}
