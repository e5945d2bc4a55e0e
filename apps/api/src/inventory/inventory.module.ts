import { Module } from '@nestjs/common';
import { StoreIndexModule } from '../store-index/store-index.module.ts';
import { InventoryService } from './inventory.service.ts';
import { ReadingsService } from './readings.service.ts';

/** Which clusters the stores hold, and the stored state of each. */
@Module({
  imports: [StoreIndexModule],
  providers: [InventoryService, ReadingsService],
  exports: [InventoryService, ReadingsService],
})
export class InventoryModule {}
