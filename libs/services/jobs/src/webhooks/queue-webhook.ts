import { JobsError } from '../errors.ts';
import { fitEvent } from '../events/cloud-event.ts';
import { type CloudEvent, type EventType } from '../events/event-types.ts';
import { type JobQueue } from '../queues/open-queue.ts';
import { type WebhookQueue } from '../queues/queue-names.ts';
import { orRedisError } from '../redis/redis-errors.ts';
import { isWebhookJobId, webhookJobId } from './webhook-job.ts';

/**
 * Types that a webhook must list explicitly: `backup.progress` arrives every second, and `values.read`
 * contains etcd keys.
 */
const OPT_IN_TYPES: readonly EventType[] = ['backup.progress', 'values.read'];

/**
 * Whether a webhook should receive an event. Without a list of types, it receives all but the opt-in types.
 * `webhook.dead` is never sent, because two failing webhooks would report each other forever.
 */
export function isForWebhook(types: readonly EventType[] | undefined, event: CloudEvent): boolean {
  if (event.type === 'webhook.dead') return false;
  return types === undefined ? !OPT_IN_TYPES.includes(event.type) : types.includes(event.type);
}

/** Queues an event for a webhook. Repeated calls for the same event and webhook add only one job. */
export async function queueWebhook(
  queue: JobQueue<WebhookQueue>,
  webhook: string,
  event: CloudEvent,
): Promise<void> {
  const jobId = webhookJobId(webhook, event.id);
  await orRedisError(queue.add('deliver', { version: 1, webhook, event: fitEvent(event) }, { jobId }));
}

/**
 * Requeues an undelivered event with a fresh set of attempts. Throws `webhook.no-dead-letter` if there is no
 * such queue, or no failed job has this id.
 */
export async function retryDeadLetter(queue: JobQueue<WebhookQueue> | undefined, id: string): Promise<void> {
  if (queue === undefined || !isWebhookJobId(id)) throw noDeadLetterError(id);
  const job = await orRedisError(queue.getJob(id));
  if (job === undefined || !(await orRedisError(job.isFailed()))) throw noDeadLetterError(id);
  try {
    await job.retry('failed', { resetAttemptsMade: true });
  } catch (error) {
    // Another process retried the job first.
    if (!(await orRedisError(job.isFailed()))) throw noDeadLetterError(id);
    throw error;
  }
}

function noDeadLetterError(id: string): JobsError {
  return new JobsError('webhook.no-dead-letter', `There is no dead letter ${id}.`, {
    advice: 'It may already have been resent or have expired. List the dead letters to see which remain.',
  });
}
