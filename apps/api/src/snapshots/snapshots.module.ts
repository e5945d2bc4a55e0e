import { Module } from '@nestjs/common';
import { ClusterAccessModule } from '../cluster-access/cluster-access.module.ts';
import { CopiesModule } from '../copies/copies.module.ts';
import { StoreIndexModule } from '../store-index/store-index.module.ts';
import { DownloadService } from './download.service.ts';
import { ReadLimitsService } from './read-limits.service.ts';
import { RestoreAccessService } from './restore-access.service.ts';
import { RestorePointsService } from './restore-points.service.ts';
import { SnapshotFinderService } from './snapshot-finder.service.ts';
import { SnapshotsController } from './snapshots.controller.ts';
import { SnapshotsService } from './snapshots.service.ts';

/** Finding, listing and downloading snapshots, and resolving restore points. */
@Module({
  imports: [ClusterAccessModule, CopiesModule, StoreIndexModule],
  controllers: [SnapshotsController],
  providers: [
    SnapshotsService,
    SnapshotFinderService,
    RestoreAccessService,
    RestorePointsService,
    DownloadService,
    ReadLimitsService,
  ],
  exports: [
    SnapshotFinderService,
    RestoreAccessService,
    RestorePointsService,
    DownloadService,
    ReadLimitsService,
  ],
})
export class SnapshotsModule {}
