import { Module } from '@nestjs/common';
import { ClusterAccessModule } from '../cluster-access/cluster-access.module.ts';
import { InventoryModule } from '../inventory/inventory.module.ts';
import { SnapshotsModule } from '../snapshots/snapshots.module.ts';
import { StoreIndexModule } from '../store-index/store-index.module.ts';
import { MaintenanceController } from './maintenance.controller.ts';
import { MaintenanceService } from './maintenance.service.ts';
import { RetentionController } from './retention.controller.ts';
import { RetentionService } from './retention.service.ts';
import { DrillsService } from './drills.service.ts';
import { OrdersModule } from '../orders/orders.module.ts';

/** Retention, pruning, checks and drills. The maintenance worker and the drill worker do the work. */
@Module({
  imports: [ClusterAccessModule, InventoryModule, OrdersModule, SnapshotsModule, StoreIndexModule],
  controllers: [RetentionController, MaintenanceController],
  providers: [RetentionService, MaintenanceService, DrillsService],
})
export class MaintenanceModule {}
