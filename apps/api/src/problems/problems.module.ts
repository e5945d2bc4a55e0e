import { Module } from '@nestjs/common';
import { ClusterAccessModule } from '../cluster-access/cluster-access.module.ts';
import { CopiesModule } from '../copies/copies.module.ts';
import { EventHubModule } from '../event-hub/event-hub.module.ts';
import { InventoryModule } from '../inventory/inventory.module.ts';
import { StoreIndexModule } from '../store-index/store-index.module.ts';
import { ClusterEvidenceService } from './cluster-evidence.service.ts';
import { ConfirmationsService } from './confirmations.service.ts';
import { EtcdProbesService } from './etcd-probes.service.ts';
import { InstallationEvidenceService } from './installation-evidence.service.ts';
import { ProblemsController } from './problems.controller.ts';
import { ProblemsService } from './problems.service.ts';
import { OrdersModule } from '../orders/orders.module.ts';
import { DerivedEventsService } from '../events/derived-events.service.ts';

/** The list of open problems, and the notifications and heartbeats that follow from it. */
@Module({
  imports: [
    ClusterAccessModule,
    EventHubModule,
    InventoryModule,
    OrdersModule,
    CopiesModule,
    StoreIndexModule,
  ],
  controllers: [ProblemsController],
  providers: [
    DerivedEventsService,
    ClusterEvidenceService,
    ConfirmationsService,
    EtcdProbesService,
    InstallationEvidenceService,
    ProblemsService,
  ],
  exports: [ClusterEvidenceService, ProblemsService],
})
export class ProblemsModule {}
