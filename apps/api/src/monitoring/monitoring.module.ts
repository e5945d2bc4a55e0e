import { Module } from '@nestjs/common';
import { BackupsModule } from '../backups/backups.module.ts';
import { ClusterAccessModule } from '../cluster-access/cluster-access.module.ts';
import { CopiesModule } from '../copies/copies.module.ts';
import { EventHubModule } from '../event-hub/event-hub.module.ts';
import { InventoryModule } from '../inventory/inventory.module.ts';
import { StoreIndexModule } from '../store-index/store-index.module.ts';
import { MetricsTasks } from './metrics.tasks.ts';
import { StoreScanTasks } from './stores.tasks.ts';
import { ProblemsModule } from '../problems/problems.module.ts';

/** Scans stores, emits events about what changed in them, and exports metrics. */
@Module({
  imports: [
    BackupsModule,
    ClusterAccessModule,
    InventoryModule,
    CopiesModule,
    EventHubModule,
    ProblemsModule,
    StoreIndexModule,
  ],
  providers: [StoreScanTasks, MetricsTasks],
})
export class MonitoringModule {}
