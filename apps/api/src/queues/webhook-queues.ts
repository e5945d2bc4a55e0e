import {
  type JobQueue,
  type OpenQueueOptions,
  type RedisHandle,
  type WebhookQueue,
  keys,
  openQueue,
  orRedisError,
  webhookQueue,
} from '@etcd-kloset/jobs/internal';
import { type Boot } from '@etcd-kloset/platform';

export type WebhookJobQueue = JobQueue<WebhookQueue>;

/** The queues of webhooks, each opened when it is first needed. */
export interface WebhookQueues {
  getOrOpen(webhook: string): WebhookJobQueue;
  /** The queues of the configured webhooks. */
  readonly configured: readonly WebhookJobQueue[];
  /** Returns all webhook queues, including those of webhooks that only other replicas know or that were removed recently. */
  openAll(): Promise<WebhookJobQueue[]>;
  close(): Promise<void>;
}

export function openWebhookQueues(
  config: Pick<Boot['config'], 'webhooks'>,
  redis: RedisHandle,
  options: OpenQueueOptions,
): WebhookQueues {
  const queueByWebhook = new Map<string, WebhookJobQueue>();
  const getOrOpenQueue = (webhook: string): WebhookJobQueue => {
    const queue = queueByWebhook.get(webhook) ?? openQueue(redis, webhookQueue(webhook), options);
    queueByWebhook.set(webhook, queue);
    return queue;
  };
  return {
    getOrOpen: getOrOpenQueue,
    get configured() {
      return config.webhooks.map(({ name }) => getOrOpenQueue(name));
    },
    async openAll() {
      const webhookNamesInRedis = await orRedisError(
        redis.client.zrange(keys.webhooks(redis.prefix), '0', '-1'),
      );
      const webhookNames = new Set([...config.webhooks.map(({ name }) => name), ...webhookNamesInRedis]);
      return Array.from(webhookNames, getOrOpenQueue);
    },
    async close() {
      await Promise.all(Array.from(queueByWebhook.values(), (queue) => queue.close()));
    },
  };
}
