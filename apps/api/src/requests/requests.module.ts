import { Module } from '@nestjs/common';
import { ClusterAccessModule } from '../cluster-access/cluster-access.module.ts';
import { InventoryModule } from '../inventory/inventory.module.ts';
import { RequestTasks } from './requests.tasks.ts';

/** The backups that other programs request through the queue or through a store. */
@Module({
  imports: [ClusterAccessModule, InventoryModule],
  providers: [RequestTasks],
})
export class RequestsModule {}
