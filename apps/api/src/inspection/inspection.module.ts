import { BOOT, type Boot } from '@etcd-kloset/platform';
import { Module } from '@nestjs/common';
import { ClusterAccessModule } from '../cluster-access/cluster-access.module.ts';
import { ReadLimitsService } from '../snapshots/read-limits.service.ts';
import { SnapshotsModule } from '../snapshots/snapshots.module.ts';
import { DiffService } from './diff.service.ts';
import { ExportService } from './export.service.ts';
import { InspectionController } from './inspection.controller.ts';
import { KeyViewCache } from './key-view-cache.ts';
import { KeysService } from './keys.service.ts';
import { ManifestsService } from './kubernetes-manifests.service.ts';
import { SnapshotReaderService } from './snapshot-reader.service.ts';

/** Browsing, exporting and comparing the contents of snapshots without restoring them. */
@Module({
  imports: [ClusterAccessModule, SnapshotsModule],
  controllers: [InspectionController],
  providers: [
    SnapshotReaderService,
    KeysService,
    ManifestsService,
    ExportService,
    DiffService,
    {
      provide: KeyViewCache,
      useFactory: ({ stores }: Boot, { lookups }: ReadLimitsService) => new KeyViewCache(stores, lookups),
      inject: [BOOT, ReadLimitsService],
    },
  ],
  exports: [SnapshotReaderService],
})
export class InspectionModule {}
