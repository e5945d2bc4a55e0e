import { Module } from '@nestjs/common';
import { ClusterAccessModule } from '../cluster-access/cluster-access.module.ts';
import { CopiesModule } from '../copies/copies.module.ts';
import { StoreIndexModule } from '../store-index/store-index.module.ts';
import { StoresController } from './stores.controller.ts';
import { StoresService } from './stores.service.ts';
import { ClusterKeysService } from './cluster-keys.service.ts';

/** The routes that describe stores. */
@Module({
  imports: [ClusterAccessModule, CopiesModule, StoreIndexModule],
  controllers: [StoresController],
  providers: [ClusterKeysService, StoresService],
})
export class StoresModule {}
