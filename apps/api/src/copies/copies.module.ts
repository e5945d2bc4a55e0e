import { Module } from '@nestjs/common';
import { ClusterAccessModule } from '../cluster-access/cluster-access.module.ts';
import { InventoryModule } from '../inventory/inventory.module.ts';
import { StoreIndexModule } from '../store-index/store-index.module.ts';
import { CopiesService } from './copies.service.ts';
import { CopyTasks } from './copies.tasks.ts';

/** Replication between stores. The storage writer makes the copies. */
@Module({
  imports: [ClusterAccessModule, InventoryModule, StoreIndexModule],
  providers: [CopiesService, CopyTasks],
  exports: [CopiesService],
})
export class CopiesModule {}
