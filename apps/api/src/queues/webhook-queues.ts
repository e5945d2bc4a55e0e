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
  const openQueues = new Map<string, WebhookJobQueue>();
  const sharedQueue = openQueue(redis, WEBHOOKS_QUEUE, options);
  const getOrOpenQueue = (webhook: string): WebhookJobQueue => {
    const queue = openQueues.get(webhook) ?? openQueue(redis, webhookQueue(webhook), options);
    openQueues.set(webhook, queue);
    return queue;
  };
  return {
    getOrOpen: getOrOpenQueue,
    shared: sharedQueue,
    get configured() {
      return [sharedQueue, ...config.webhooks.map(({ name }) => getOrOpenQueue(name))];
    },
    async openAll() {
      const knownWebhooks = await orRedisError(redis.client.zrange(keys.webhooks(redis.prefix), '0', '-1'));
      const names = new Set([...config.webhooks.map(({ name }) => name), ...knownWebhooks]);
      return [sharedQueue, ...Array.from(names, getOrOpenQueue)];
    },
    async close() {
      await Promise.all([sharedQueue, ...openQueues.values()].map((queue) => queue.close()));
    },
  };
}
