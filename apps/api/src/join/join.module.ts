import { Module } from '@nestjs/common';
import { ClusterAccessModule } from '../cluster-access/cluster-access.module.ts';
import { ClustersModule } from '../clusters/clusters.module.ts';
import { RelayController } from '../relay/relay.controller.ts';
import { RelayService } from '../relay/relay.service.ts';
import { StoreIndexModule } from '../store-index/store-index.module.ts';
import { JoinLimitService } from './join-limit.service.ts';
import { JoinOwnershipService } from './join-ownership.service.ts';
import { JoinController } from './join.controller.ts';
import { JoinService } from './join.service.ts';

/** Lets kubeadm clusters register and update themselves with a join key, and relays the connections to them. */
@Module({
  imports: [ClusterAccessModule, ClustersModule, StoreIndexModule],
  controllers: [JoinController, RelayController],
  providers: [JoinService, JoinLimitService, JoinOwnershipService, RelayService],
})
export class JoinModule {}
