import { Module } from '@nestjs/common';
import { InventoryModule } from '../inventory/inventory.module.ts';
import { ClusterAccessService } from './cluster-access.service.ts';

/** Looks up clusters and decides which of them a caller may see. */
@Module({
  imports: [InventoryModule],
  providers: [ClusterAccessService],
  exports: [ClusterAccessService],
})
export class ClusterAccessModule {}
