import { isKlosetError } from '@etcd-kloset/errors';
import {
  drainWorker,
  emitOnce,
  toJobFailure,
  type JobProcessor,
  JobsError,
  queuesWithWork,
  RECEIVER_OUTAGE_MS,
  type RedisHandle,
  type WebhookJob,
  webhookQueue,
  type WebhookQueue,
} from '@etcd-kloset/jobs/internal';
import {
  type Background,
  type Boot,
  startBackgroundLoop,
  requireChannelSettings,
  type WebhookConfig,
} from '@etcd-kloset/platform';
import { Channel, receivesCloudEvents } from '@etcd-kloset/notify';
import { HOUR_MS, MINUTE_MS, unlessAborted } from '@etcd-kloset/timing';
import { DelayedError, type Job, type Worker } from 'bullmq';
import { startWorker } from '../queues/queues.ts';
import { type WebhookQueues } from '../queues/webhook-queues.ts';
import { DeliveryLog } from '../notifier/delivery-log.ts';

/** Queues are polled, because other replicas add events and failed deliveries become due again. */
const POLL_INTERVAL_MS = 1000;
/** Each worker holds a blocking Redis connection, so an idle worker is closed after this time. */
const IDLE_MS = 30_000;

interface WebhookWorkers extends Background {
  /** Starts the webhook's worker without waiting for the next poll. */
  wake(webhook: string): void;
}

type Processor = JobProcessor<WebhookQueue, unknown>;

interface OpenWorker {
  readonly worker: Worker;
  readonly removeLivenessCheck: () => void;
  /** When the worker's queue last had work. */
  busyAt: number;
}

/**
 * Delivers events to webhooks. An event that fails every attempt becomes a dead letter. Each webhook has its
 * own queue and worker, so an unresponsive receiver does not delay the others.
 */
export function startWebhookWorkers(
  boot: Boot,
  redis: RedisHandle,
  queues: WebhookQueues,
  idleMs = IDLE_MS,
): WebhookWorkers {
  const { config, log } = boot;
  const workerByQueueName = new Map<WebhookQueue, OpenWorker>();
  const drainPromises = new Set<Promise<void>>();
  let isStopped = false;

  function startQueueWorker(queue: WebhookQueue): void {
    if (isStopped || workerByQueueName.has(queue)) return;
    // The configuration can be reloaded.
    const webhook = config.webhooks.find(({ name }) => webhookQueue(name) === queue);
    if (webhook === undefined) return;
    const processor = createDeliveryProcessor(webhook.name, config, redis, queues);
    const { worker, removeLivenessCheck } = startWorker(boot, redis, queue, processor);
    worker.on('failed', (job, error) => {
      // A job without `finishedOn` will be retried.
      if (job?.finishedOn === undefined) return;
      emitDeadLetter(redis, job, error).catch((cause: unknown) => {
        log.warn(
          'A webhook delivery failed permanently, and the event that reports this could not be emitted.',
          { webhook: job.data.webhook, error: cause },
        );
      });
    });
    workerByQueueName.set(queue, {
      worker: worker as Worker,
      removeLivenessCheck,
      busyAt: performance.now(),
    });
  }

  function stopQueueWorker(queue: WebhookQueue, { worker, removeLivenessCheck }: OpenWorker): void {
    // Remove the entry first, so that new events start a new worker while this one drains.
    workerByQueueName.delete(queue);
    removeLivenessCheck();
    const drainPromise = drainWorker(worker, config.limits.drain).finally(() =>
      drainPromises.delete(drainPromise),
    );
    drainPromises.add(drainPromise);
  }

  const pollingLoop = startBackgroundLoop(
    { name: 'webhooks', log, everyMs: POLL_INTERVAL_MS },
    async (signal) => {
      const queueNames = config.webhooks.map(({ name }) => webhookQueue(name));
      const queueNamesWithWork = new Set(await unlessAborted(queuesWithWork(redis, queueNames), signal));
      const now = performance.now();
      for (const queueName of queueNamesWithWork) startQueueWorker(queueName);
      for (const [queueName, worker] of workerByQueueName) {
        if (queueNamesWithWork.has(queueName)) worker.busyAt = now;
        else if (now - worker.busyAt > idleMs || !queueNames.includes(queueName))
          stopQueueWorker(queueName, worker);
      }
    },
  );
  return {
    wake: (webhook) => startQueueWorker(webhookQueue(webhook)),
    async stop() {
      isStopped = true;
      for (const [queueName, worker] of workerByQueueName) stopQueueWorker(queueName, worker);
      await Promise.all([pollingLoop.stop(), ...drainPromises]);
    },
  };
}

function createDeliveryProcessor(
  name: string,
  config: Boot['config'],
  redis: RedisHandle,
  queues: WebhookQueues,
): Processor {
  const deliveryLog = new DeliveryLog(redis);
  let lastDeliveryFailedRetryably = false;
  return async (job, token, signal) => {
    const webhook = config.webhooks.find((each) => each.name === name);
    if (webhook === undefined) throw webhookRemovedError(name);
    if (lastDeliveryFailedRetryably && isExpiredBeforeFirstAttempt(job)) throw expiredError(webhook);
    const channel = new Channel(requireChannelSettings(config, name));
    try {
      await channel.sendEvent(job.data.event, signal);
      deliveryLog.record(name, channel.warning && { error: channel.warning });
      lastDeliveryFailedRetryably = false;
      return 'delivered';
    } catch (error) {
      const waitedMs = Date.now() - job.timestamp;
      const isPaused = isKlosetError(error) && error.code === 'webhook.queue-paused';
      // A team may pause its queue for as long as it may leave the queue unread.
      if (!signal.aborted && (!isPaused || waitedMs >= HOUR_MS)) deliveryLog.record(name, { error });
      if (isPaused && waitedMs < RECEIVER_OUTAGE_MS) {
        // The back-off for failures would delay the event for hours after the team has resumed its queue.
        await job.moveToDelayed(
          Date.now() + Math.min(1000 + Math.round(waitedMs / 10), 5 * MINUTE_MS),
          token,
        );
        throw new DelayedError();
      }
      lastDeliveryFailedRetryably = isKlosetError(error) && error.retryable;
      const retryAfterMs = isKlosetError(error) ? error.context['retryAfterMs'] : undefined;
      // The rate limits of providers apply to the whole channel, not to one message.
      if (typeof retryAfterMs === 'number' && retryAfterMs > 0 && !receivesCloudEvents(webhook.format))
        await queues.getOrOpen(name).rateLimit(retryAfterMs);
      throw error;
    }
  };
}

function webhookRemovedError(name: string): JobsError {
  return new JobsError('webhook.failed', `The webhook ${name} is not in the configuration of this replica.`, {
    retryable: true,
  });
}

/**
 * Whether a job has waited for its first attempt longer than the whole retry period. Such jobs would pile up
 * behind an unresponsive receiver.
 */
function isExpiredBeforeFirstAttempt({ attemptsStarted, timestamp }: Job): boolean {
  return attemptsStarted <= 1 && Date.now() - timestamp > RECEIVER_OUTAGE_MS;
}

function expiredError({ name }: WebhookConfig): JobsError {
  return new JobsError(
    'webhook.busy',
    `The event waited for a day, because the webhook ${name} accepts events too slowly.`,
    {
      advice: 'Make sure that the receiver responds quickly and does slow work afterwards.',
    },
  );
}

async function emitDeadLetter(redis: RedisHandle, { data }: Job<WebhookJob>, error: Error): Promise<void> {
  const { webhook: webhookName, event } = data;
  await emitOnce(redis, 'webhook.dead', {
    webhook: webhookName,
    event: event.id,
    error: toJobFailure(error.cause ?? error),
  });
}
