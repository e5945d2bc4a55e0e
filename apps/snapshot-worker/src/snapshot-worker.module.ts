import { type Boot, createBootModule } from '@etcd-kloset/platform';
import { type DynamicModule, Module } from '@nestjs/common';
import { BackupProcessor } from './backup.processor.ts';

/** Takes snapshots of etcd clusters, stages their new rows as chunks, and commits each snapshot once its chunks are stored. */
@Module({ providers: [BackupProcessor] })
class SnapshotWorkerModule {}

export function createSnapshotWorkerModule(boot: Boot): DynamicModule {
  return { module: SnapshotWorkerModule, imports: [createBootModule(boot)] };
}
