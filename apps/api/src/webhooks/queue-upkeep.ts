import {
  deleteRoutePositions,
  keys,
  orRedisError,
  type RedisHandle,
  retryDeadLetter,
  webhookQueue,
} from '@etcd-kloset/jobs/internal';
import { receivesCloudEvents } from '@etcd-kloset/notify';
import { type Background, type Boot, startBackgroundLoop, type WebhookConfig } from '@etcd-kloset/platform';
import { HOUR_MS, unlessAborted } from '@etcd-kloset/timing';
import { type WebhookJobQueue, type WebhookQueues } from '../queues/webhook-queues.ts';

/**
 * Limits a queue, across all replicas, to one notification per second, sent in order. That is Slack's rate limit, and is below
 * those of Teams and PagerDuty. The settings are kept in Redis, which can lose them.
 */
export async function configureQueueRateLimit(
  queue: WebhookJobQueue,
  { format }: Pick<WebhookConfig, 'format'>,
): Promise<void> {
  const limitUpdatePromises = receivesCloudEvents(format)
    ? [queue.removeGlobalConcurrency(), queue.removeGlobalRateLimit()]
    : [queue.setGlobalConcurrency(1), queue.setGlobalRateLimit(1, 1000)];
  await orRedisError(Promise.all(limitUpdatePromises));
}

/** Queues a dead letter for delivery again. @throws JobsError `webhook.no-dead-letter` */
export async function requeueDeadLetter(webhooks: WebhookQueues, id: string): Promise<void> {
  const queueName = webhookQueue(id.slice(0, id.lastIndexOf('.')));
  const queue = (await webhooks.openAll()).find(({ name }) => name === queueName);
  await retryDeadLetter(queue, id);
}

/**
 * How long the queue of an unconfigured webhook is kept, because a replica with a newer or older configuration may
 * still use it.
 */
const UNUSED_QUEUE_GRACE_MS = 24 * HOUR_MS;

/** Removes the queue of a webhook, with its dead letters, when no replica has had it in its configuration for a day. */
export function startWebhookQueueCleanup(
  { config, log }: Pick<Boot, 'config' | 'log'>,
  redis: RedisHandle,
  queues: WebhookQueues,
): Background {
  let isFirstRound = true;
  return startBackgroundLoop({ name: 'webhook queues', log, everyMs: HOUR_MS }, async (signal) => {
    const webhookNames = config.webhooks.map(({ name }) => name);
    await unlessAborted(markWebhooksAsConfigured(redis, webhookNames), signal);
    // Skip the first round: after a day-long outage, other replicas may not have registered their webhooks
    // yet.
    if (!isFirstRound) {
      for (const removedWebhookName of await unlessAborted(removeUnregisteredQueues(redis, queues), signal))
        log.info('Deleted the queue of a webhook that has been missing from the configuration for a day.', {
          webhook: removedWebhookName,
        });
    }
    isFirstRound = false;
  });
}

export async function markWebhooksAsConfigured(
  { client, prefix }: RedisHandle,
  webhookNames: readonly string[],
  at = Date.now(),
): Promise<void> {
  if (webhookNames.length === 0) return;
  await orRedisError(client.zadd(keys.webhooks(prefix), ...webhookNames.flatMap((name) => [at, name])));
}

/** Removes the queues of webhooks that no replica has registered for a day. @returns their names */
export async function removeUnregisteredQueues(
  redis: RedisHandle,
  queues: Pick<WebhookQueues, 'getOrOpen'>,
): Promise<string[]> {
  const { client, prefix } = redis;
  const cutoffMs = Date.now() - UNUSED_QUEUE_GRACE_MS;
  const unconfiguredWebhookNames = await orRedisError(
    client.zrangebyscore(keys.webhooks(prefix), '-inf', cutoffMs),
  );
  for (const name of unconfiguredWebhookNames) {
    await orRedisError(queues.getOrOpen(name).obliterate({ force: true }));
    await deleteRoutePositions(redis, name);
    await orRedisError(client.zrem(keys.webhooks(prefix), name));
  }
  return unconfiguredWebhookNames;
}
