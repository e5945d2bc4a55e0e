import { Module } from '@nestjs/common';
import { ClusterAccessModule } from '../cluster-access/cluster-access.module.ts';
import { EventHubModule } from '../event-hub/event-hub.module.ts';
import { StoreIndexModule } from '../store-index/store-index.module.ts';
import { ScheduleTasks } from './schedules.tasks.ts';

/** The scheduler. */
@Module({
  imports: [ClusterAccessModule, EventHubModule, StoreIndexModule],
  providers: [ScheduleTasks],
})
export class SchedulesModule {}
