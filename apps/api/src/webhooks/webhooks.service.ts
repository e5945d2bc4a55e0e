import { isKlosetError } from '@etcd-kloset/errors';
import {
  type RedisHandle,
  parseJobFailure,
  toJobFailure,
  webhookJobSchema,
} from '@etcd-kloset/jobs/internal';
import { Channel, countUndelivered } from '@etcd-kloset/notify';
import {
  BOOT,
  type Boot,
  type Principal,
  type WebhookConfig,
  requireChannelSettings,
  readWebhookSecrets,
  redactWebhookUrl,
} from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { type Job } from 'bullmq';
import * as z from 'zod';
import { iterateFinishedJobs } from '../backups/job-list.ts';
import { type DeadLetterView, type WebhookTestView, type WebhookView } from '../contract/routes/events.ts';
import {
  type Page,
  type PageRequest,
  compareByKey,
  decodeCursor,
  encodeCursor,
  paginate,
} from '../http/pagination.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { ProblemMonitor } from '../notifier/problem-monitor.ts';
import { Queues } from '../queues/queues.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { DeliveryLog } from '../notifier/delivery-log.ts';
import { requeueDeadLetter } from './queue-upkeep.ts';

/** Lists and tests webhooks, and manages their dead letters. */
@Injectable()
export class WebhooksService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(Queues) private readonly queues!: Queues;

  async list(query: PageRequest): Promise<Page<WebhookView>> {
    const getWebhookName = ({ name }: WebhookConfig): string => name;
    const page = paginate(
      this.boot.config.webhooks.toSorted(compareByKey(getWebhookName)),
      getWebhookName,
      query,
    );
    const items = await this.redisMonitor.runIfAvailable(() =>
      Promise.all(
        page.items.map((webhook) =>
          describeWebhook(this.redis, this.queues, webhook, this.#countUndeliveredIncidents(webhook)),
        ),
      ),
    );
    return { ...page, items };
  }

  #countUndeliveredIncidents({ name }: WebhookConfig): number {
    const notifierState = ProblemMonitor.getOrCreate(this.boot).state.current;
    if (notifierState?.list === undefined) return 0;
    const labelsByCluster = new Map(
      this.clusterAccess.listLastKnown().map((cluster) => [cluster.name, cluster.labels]),
    );
    return countUndelivered(
      { problemList: notifierState.list, labels: labelsByCluster },
      requireChannelSettings(this.boot.config, name),
      notifierState,
    );
  }

  async sendTest(caller: Principal, webhook: string): Promise<WebhookTestView> {
    const channel = new Channel(requireChannelSettings(this.boot.config, webhook));
    try {
      await new DeliveryLog(this.redis).runAndRecord(webhook, channel, () => channel.sendTest(caller.name));
      return { delivered: true };
    } catch (error) {
      if (!isKlosetError(error)) throw error;
      return { delivered: false, error: toJobFailure(error) };
    }
  }

  async listDeadLetters(query: PageRequest): Promise<Page<DeadLetterView>> {
    return this.redisMonitor.runIfAvailable(() => listDeadLetters(this.redis, this.queues, query));
  }

  async retryDeadLetter(id: string): Promise<void> {
    await this.redisMonitor.runIfAvailable(() => requeueDeadLetter(this.queues.webhooks, id));
  }
}

async function describeWebhook(
  redis: RedisHandle,
  { webhooks: webhookQueues }: Pick<Queues, 'webhooks'>,
  webhook: WebhookConfig,
  undeliveredIncidents: number,
): Promise<WebhookView> {
  const { name, format, events: subscribedEventTypes, clusters, clusterNames } = webhook;
  const queue = webhookQueues.getOrOpen(name);
  return {
    name,
    format,
    clusters,
    clusterNames: clusterNames && [...clusterNames],
    queue: format === 'bullmq' ? (webhook.queue?.name ?? name) : undefined,
    events: subscribedEventTypes && [...subscribedEventTypes],
    server: readRedactedUrl(webhook),
    pending: undeliveredIncidents + (await queue.getJobCountByTypes('waiting', 'active', 'delayed')),
    deadLetters: await queue.getFailedCount(),
    ...(await new DeliveryLog(redis).readStatus(name)),
  };
}

function readRedactedUrl(webhook: WebhookConfig): string | undefined {
  try {
    const { url } = readWebhookSecrets(webhook);
    return url === '' ? undefined : redactWebhookUrl(url);
  } catch (error) {
    // The error is ignored here, because a webhook test or the next delivery reports which file is missing.
    if (isKlosetError(error)) return undefined;
    throw error;
  }
}

const position = z.object({ at: z.number(), id: z.string() });

/** A page of dead letters, newest first. Retrying one does not shift the others between pages. */
async function listDeadLetters(
  redis: RedisHandle,
  { webhooks: webhookQueues }: Pick<Queues, 'webhooks'>,
  { limit, cursor }: PageRequest,
): Promise<Page<DeadLetterView>> {
  const items: DeadLetterView[] = [];
  const cursorPosition = decodeCursor(cursor, position);
  for await (const batch of iterateFinishedJobs(
    redis,
    await webhookQueues.openAll(),
    ['failed'],
    cursorPosition,
  )) {
    for (const { at: failedAtMs, id, queue } of batch) {
      const deadLetter = describeDeadLetter(await queue.getJob(id));
      if (deadLetter === undefined) continue;
      items.push(deadLetter);
      if (items.length === limit) return { items, next: encodeCursor({ at: failedAtMs, id }) };
    }
  }
  return { items };
}

/** Undefined if the job was retried or removed in the meantime. */
function describeDeadLetter(job: Job | undefined): DeadLetterView | undefined {
  const { data } = webhookJobSchema.safeParse(job?.data);
  if (job?.finishedOn === undefined || data === undefined) return undefined;
  const { id, type, subject, time } = data.event;
  return {
    id: job.id!,
    webhook: data.webhook,
    event: { id, type, subject, time },
    attempts: job.attemptsMade,
    failedAt: new Date(job.finishedOn).toISOString(),
    error: parseJobFailure(job) ?? { code: 'job.unexpected', message: 'The cause is unknown.' },
  };
}
