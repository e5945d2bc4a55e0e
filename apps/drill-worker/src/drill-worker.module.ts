import { type Boot, createBootModule } from '@etcd-kloset/platform';
import { type DynamicModule, Module } from '@nestjs/common';
import { DrillProcessor } from './drill.processor.ts';

/** Runs drills (test restores): it periodically restores each cluster's newest stored write and starts an etcd on it. It needs the owner keys. */
@Module({ providers: [DrillProcessor] })
class DrillWorkerModule {}

export function createDrillWorkerModule(boot: Boot): DynamicModule {
  return { module: DrillWorkerModule, imports: [createBootModule(boot)] };
}
