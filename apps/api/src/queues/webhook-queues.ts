import {
  type JobQueue,
  type OpenQueueOptions,
  type RedisHandle,
  WEBHOOKS_QUEUE,
  keys,
  openQueue,
  orRedisError,
  webhookQueue,
} from '@etcd-kloset/jobs/internal';
import { type Boot } from '@etcd-kloset/platform';

export type WebhookJobQueue = JobQueue<typeof WEBHOOKS_QUEUE>;

/** The queues of webhooks, each opened when it is first needed. */
export interface WebhookQueues {
  getOrOpen(webhook: string): WebhookJobQueue;
  /** The queue that earlier versions used for all webhooks. An older replica may still add to it. */
  readonly shared: WebhookJobQueue;
  /** The queues of the configured webhooks, and the shared queue. */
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
  const legacySharedQueue = openQueue(redis, WEBHOOKS_QUEUE, options);
  const getOrOpenQueue = (webhook: string): WebhookJobQueue => {
    const queue = queueByWebhook.get(webhook) ?? openQueue(redis, webhookQueue(webhook), options);
    queueByWebhook.set(webhook, queue);
    return queue;
  };
  return {
    getOrOpen: getOrOpenQueue,
    shared: legacySharedQueue,
    get configured() {
      return [legacySharedQueue, ...config.webhooks.map(({ name }) => getOrOpenQueue(name))];
    },
    async openAll() {
      const webhookNamesInRedis = await orRedisError(
        redis.client.zrange(keys.webhooks(redis.prefix), '0', '-1'),
      );
      const webhookNames = new Set([...config.webhooks.map(({ name }) => name), ...webhookNamesInRedis]);
      return [legacySharedQueue, ...Array.from(webhookNames, getOrOpenQueue)];
    },
    async close() {
      await Promise.all([legacySharedQueue, ...queueByWebhook.values()].map((queue) => queue.close()));
    },
  };
}
