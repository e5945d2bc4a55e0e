import { Module } from '@nestjs/common';
import { ClusterAccessModule } from '../cluster-access/cluster-access.module.ts';
import { InspectionModule } from '../inspection/inspection.module.ts';
import { SnapshotsModule } from '../snapshots/snapshots.module.ts';
import { DeletedObjectsService } from './deleted-objects.service.ts';
import { IncidentsController } from './incidents.controller.ts';
import { IncidentsService } from './incidents.service.ts';

/** The timeline of a cluster, its recently deleted objects, and single restore points. */
@Module({
  imports: [ClusterAccessModule, SnapshotsModule, InspectionModule],
  controllers: [IncidentsController],
  providers: [IncidentsService, DeletedObjectsService],
})
export class IncidentsModule {}
