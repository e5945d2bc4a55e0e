import { Module } from '@nestjs/common';
import { AuthModule } from '../auth/auth.module.ts';
import { ClusterAccessModule } from '../cluster-access/cluster-access.module.ts';
import { EventHubModule } from '../event-hub/event-hub.module.ts';
import { EventsController } from './events.controller.ts';
import { EventsService } from './events.service.ts';

/** The event stream for HTTP clients. */
@Module({
  imports: [AuthModule, ClusterAccessModule, EventHubModule],
  controllers: [EventsController],
  providers: [EventsService],
})
export class EventsModule {}
