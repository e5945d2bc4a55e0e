import { Module } from '@nestjs/common';
import { ClustersModule } from '../clusters/clusters.module.ts';
import { StoreIndexModule } from '../store-index/store-index.module.ts';
import { JoinOwnershipService } from './join-ownership.service.ts';
import { JoinController } from './join.controller.ts';
import { JoinService } from './join.service.ts';

/** Lets kubeadm clusters register and update themselves with a join key. */
@Module({
  imports: [ClustersModule, StoreIndexModule],
  controllers: [JoinController],
  providers: [JoinService, JoinOwnershipService],
})
export class JoinModule {}
