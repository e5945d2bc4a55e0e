import { type RedisHandle, Staging } from '@etcd-kloset/jobs/internal';
import { Inject, Injectable } from '@nestjs/common';
import { BackgroundService, type BackgroundTask } from '../background-service.base.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { CopiesService } from '../copies/copies.service.ts';
import { InventoryService } from '../inventory/inventory.service.ts';
import { type ClusterPlace, ReadingsService } from '../store-index/readings.service.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { RunHistoryService } from '../store-index/run-history.service.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { registerStoreAndQueueGauges, type StoredCluster } from './register-gauges.ts';
import { registerRedisGauges } from './redis-gauges.ts';
import { readDrillOverdueSamples } from './overdue-drills.ts';
import { ProblemsService } from '../problems/problems.service.ts';
import { registerClusterGauges } from './cluster-gauges.ts';

/** Registers the gauges that are computed when metrics are scraped. */
@Injectable()
export class MetricsTasks extends BackgroundService {
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(ProblemsService) private readonly problems!: ProblemsService;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(InventoryService) private readonly inventory!: InventoryService;
  @Inject(ReadingsService) private readonly readings!: ReadingsService;
  @Inject(RunHistoryService) private readonly runHistory!: RunHistoryService;
  @Inject(CopiesService) private readonly copies!: CopiesService;
  @Inject(Staging) private readonly staging!: Staging;

  protected start(): BackgroundTask[] {
    const { config, metrics } = this.boot;
    const withStored = (places: readonly ClusterPlace[]): StoredCluster[] => {
      const retiredNames = new Set(this.clusterAccess.listRetired().map(({ name }) => name));
      return places.flatMap(({ name, store }) => {
        const stored = this.readings.get({ name, store }).reading?.stored;
        return stored === undefined || retiredNames.has(name) ? [] : { name, store, stored };
      });
    };
    return [
      registerStoreAndQueueGauges(this.boot, {
        redis: this.redis,
        redisMonitor: this.redisMonitor,
        clusterAccess: this.clusterAccess,
        storeIndex: this.storeIndex,
        staging: this.staging,
        listReplicationSummaries: () => this.copies.summaries,
        runs: this.runHistory,
        listStored: () =>
          withStored(this.boot.stores.names.flatMap((store) => this.inventory.listInStore(store))),
      }),
      registerClusterGauges(
        metrics,
        () => this.clusterAccess.listLastKnown(),
        () => this.problems.assessOpenProblems(this.clusterAccess.listLastKnown()),
      ),
      registerRedisGauges(metrics, this.redis, this.redisMonitor),
      metrics.drillOverdue.observe(() =>
        readDrillOverdueSamples(config, withStored(this.clusterAccess.listLastKnown())),
      ),
    ];
  }
}
