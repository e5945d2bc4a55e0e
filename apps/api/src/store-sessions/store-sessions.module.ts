import { Module } from '@nestjs/common';
import { AuthModule } from '../auth/auth.module.ts';
import { ClusterAccessModule } from '../cluster-access/cluster-access.module.ts';
import { StoreIndexModule } from '../store-index/store-index.module.ts';
import { StoreSessionsController } from './store-sessions.controller.ts';
import { StoreSessionsService } from './store-sessions.service.ts';
import { StoredObjectsService } from './stored-objects.service.ts';
import { TemporaryKeysController } from './temporary-keys.controller.ts';

/** Serves one cluster's encrypted objects and their keys to the command line, which then restores by itself. */
@Module({
  imports: [AuthModule, ClusterAccessModule, StoreIndexModule],
  controllers: [StoreSessionsController, TemporaryKeysController],
  providers: [StoredObjectsService, StoreSessionsService],
})
export class StoreSessionsModule {}
