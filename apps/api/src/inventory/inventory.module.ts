import { Module } from '@nestjs/common';
import { StoreIndexModule } from '../store-index/store-index.module.ts';
import { InventoryService } from './inventory.service.ts';

/** Which clusters the stores hold. */
@Module({
  imports: [StoreIndexModule],
  providers: [InventoryService],
  exports: [InventoryService, StoreIndexModule],
})
export class InventoryModule {}
