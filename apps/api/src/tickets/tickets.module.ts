import { Module } from '@nestjs/common';
import { ClusterAccessModule } from '../cluster-access/cluster-access.module.ts';
import { SnapshotsModule } from '../snapshots/snapshots.module.ts';
import { RestoreDestinationService } from './restore-destination.service.ts';
import { RestorePlanService } from './restore-plan.service.ts';
import { TicketsController } from './tickets.controller.ts';
import { TicketsService } from './tickets.service.ts';

/** Restore plans and download tickets, for restores that run outside the API and have no key. */
@Module({
  imports: [ClusterAccessModule, SnapshotsModule],
  controllers: [TicketsController],
  providers: [RestoreDestinationService, RestorePlanService, TicketsService],
})
export class TicketsModule {}
