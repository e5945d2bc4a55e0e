import { Module } from '@nestjs/common';
import { ClusterAccessModule } from '../cluster-access/cluster-access.module.ts';
import { InventoryModule } from '../inventory/inventory.module.ts';
import { StoreIndexModule } from '../store-index/store-index.module.ts';
import { ClusterViewService } from './cluster-view.service.ts';
import { ClusterNamesService } from './cluster-names.service.ts';
import { ClusterQuotasService } from './cluster-quotas.service.ts';
import { ClustersController } from './clusters.controller.ts';
import { ClustersService } from './clusters.service.ts';
import { ClusterTasks } from './clusters.tasks.ts';
import { ProbeService } from './probe.service.ts';
import { SchedulesController } from './schedules.controller.ts';
import { ProblemsModule } from '../problems/problems.module.ts';

/** Cluster definitions, their schedules and their backup status. */
@Module({
  imports: [ClusterAccessModule, InventoryModule, ProblemsModule, StoreIndexModule],
  controllers: [ClustersController, SchedulesController],
  providers: [
    ClusterNamesService,
    ClusterQuotasService,
    ClustersService,
    ClusterViewService,
    ProbeService,
    ClusterTasks,
  ],
  exports: [ClusterNamesService, ClustersService, ClusterViewService],
})
export class ClustersModule {}
