import { type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type FileNames, type WebhookConfig } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { BackgroundService, type BackgroundTask } from '../background-service.base.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { ClusterViewService } from '../clusters/cluster-view.service.ts';
import { FILE_NAMES } from '../http/secret-paths-token.ts';
import { BACKGROUND_QUEUES, type Queues } from '../queues/queues.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { DeliveryLog } from './delivery-log.ts';
import { type ClusterHealth, sendHeartbeats } from './heartbeats.ts';
import { removeUnusedWebhookQueues } from './queue-upkeep.ts';
import { forwardToWebhooks, openWebhookWorkers } from './webhook-workers.ts';

/** Delivers events to webhooks and sends heartbeats. */
@Injectable()
export class WebhookTasks extends BackgroundService {
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(FILE_NAMES) private readonly fileNames!: FileNames;
  @Inject(BACKGROUND_QUEUES) private readonly backgroundQueues!: Queues;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(ClusterViewService) private readonly clusterViews!: ClusterViewService;

  protected start(): BackgroundTask[] {
    const { boot, backgroundQueues: queues } = this;
    const workers = openWebhookWorkers(boot, boot.redis, queues.webhooks);
    return [
      workers,
      removeUnusedWebhookQueues(boot, boot.redis, this.backgroundQueues.webhooks),
      forwardToWebhooks(boot, queues, workers, this.clusterAccess, this.fileNames),
      sendHeartbeats(boot, (webhook) => this.#readClusterHealth(webhook)),
      boot.metrics.webhookFailing.observe(() =>
        Promise.all(boot.config.webhooks.map(({ name }) => this.#readFailingGauge(name))),
      ),
    ];
  }

  async #readFailingGauge(webhook: string): Promise<{ value: number; labels: { webhook: string } }> {
    const { error } = await this.redisMonitor.runIfAvailable(() =>
      new DeliveryLog(this.redis).status(webhook),
    );
    return { value: Number(error !== undefined), labels: { webhook } };
  }

  /** The state of the clusters that a heartbeat covers, as the API shows them. */
  async #readClusterHealth({ name, clusters }: WebhookConfig): Promise<ClusterHealth[]> {
    const principal = { name, role: 'viewer', clusters } as const;
    const pulses = (await this.clusterAccess.listVisible(principal)).map(
      async (cluster): Promise<ClusterHealth> => {
        const { status } = await this.clusterViews.describe(principal, cluster);
        const store = this.storeIndex.get(cluster.store);
        if (store?.error !== undefined)
          return { name: cluster.name, state: { problem: 'Its store is unreachable.' } };
        if (status.objective === 'missed')
          return { name: cluster.name, state: { problem: 'It has no verified backup within its RPO.' } };
        return { name: cluster.name, state: store?.scannedAt === undefined ? 'unknown' : 'ok' };
      },
    );
    return Promise.all(pulses);
  }
}
