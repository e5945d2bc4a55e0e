import { Module } from '@nestjs/common';
import { IndexRefreshService } from './index-refresh.service.ts';
import { RunHistoryService } from './run-history.service.ts';
import { StoreIndexService } from './store-index.service.ts';
import { ReadingsService } from './readings.service.ts';

/** The readings of each store's clusters, and the latest results of work on it. */
@Module({
  providers: [ReadingsService, StoreIndexService, IndexRefreshService, RunHistoryService],
  exports: [ReadingsService, StoreIndexService, IndexRefreshService, RunHistoryService],
})
export class StoreIndexModule {}
