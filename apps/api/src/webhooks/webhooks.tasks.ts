import { type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type FileNames } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { BackgroundService, type BackgroundTask } from '../background-service.base.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { FILE_NAMES } from '../http/secret-paths-token.ts';
import { BACKGROUND_QUEUES, type Queues } from '../queues/queues.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { DeliveryLog } from '../notifier/delivery-log.ts';
import { startEventForwarder } from './event-forwarder.ts';
import { startWebhookQueueCleanup } from './queue-upkeep.ts';
import { startWebhookWorkers } from './webhook-workers.ts';

/** Delivers events to webhooks. */
@Injectable()
export class WebhookTasks extends BackgroundService {
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(FILE_NAMES) private readonly fileNames!: FileNames;
  @Inject(BACKGROUND_QUEUES) private readonly backgroundQueues!: Queues;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;

  protected start(): BackgroundTask[] {
    const { boot, backgroundQueues: queues } = this;
    const workers = startWebhookWorkers(boot, boot.redis, queues.webhooks);
    return [
      workers,
      startWebhookQueueCleanup(boot, boot.redis, this.backgroundQueues.webhooks),
      startEventForwarder({
        boot,
        queues: queues.webhooks,
        clusterAccess: this.clusterAccess,
        secretPathRedactor: this.fileNames,
        onQueued: (webhook) => workers.wake(webhook),
      }),
      boot.metrics.webhookFailing.observe(() =>
        Promise.all(boot.config.webhooks.map(({ name }) => this.#readWebhookFailingSample(name))),
      ),
    ];
  }

  async #readWebhookFailingSample(webhook: string): Promise<{ value: number; labels: { webhook: string } }> {
    const { error } = await this.redisMonitor.runIfAvailable(() =>
      new DeliveryLog(this.redis).readStatus(webhook),
    );
    return { value: Number(error !== undefined), labels: { webhook } };
  }
}
