import { type RedisHandle, Staging } from '@etcd-kloset/jobs/internal';
import { BOOT, type Boot, getStagingLimits } from '@etcd-kloset/platform';
import { Module } from '@nestjs/common';
import { ClusterAccessModule } from '../cluster-access/cluster-access.module.ts';
import { EventHubModule } from '../event-hub/event-hub.module.ts';
import { InventoryModule } from '../inventory/inventory.module.ts';
import { REDIS } from '../redis/redis-monitor.ts';
import { StoreIndexModule } from '../store-index/store-index.module.ts';
import { BackupWaitService } from './backup-wait.service.ts';
import { BackupsController } from './backups.controller.ts';
import { BackupsService } from './backups.service.ts';
import { BackupTasks } from './backups.tasks.ts';
import { IdempotencyService } from './idempotency.service.ts';
import { OrdersModule } from '../orders/orders.module.ts';

/** Backup jobs: from the request to the final event. */
@Module({
  imports: [ClusterAccessModule, EventHubModule, InventoryModule, OrdersModule, StoreIndexModule],
  controllers: [BackupsController],
  providers: [
    BackupsService,
    BackupWaitService,
    IdempotencyService,
    BackupTasks,
    {
      provide: Staging,
      useFactory: ({ config }: Boot, redis: RedisHandle) => new Staging(redis, getStagingLimits(config)),
      inject: [BOOT, REDIS],
    },
  ],
  exports: [Staging],
})
export class BackupsModule {}
