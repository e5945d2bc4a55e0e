import { type Boot, createBootModule } from '@etcd-kloset/platform';
import { type DynamicModule, Module } from '@nestjs/common';
import { MaintenanceProcessor } from './maintenance.processor.ts';

/** The maintenance worker: applies retention, prunes unreferenced objects and checks stores. Its maintenance keys cannot decrypt backups. */
@Module({ providers: [MaintenanceProcessor] })
class MaintenanceModule {}

export function createMaintenanceModule(boot: Boot): DynamicModule {
  return { module: MaintenanceModule, imports: [createBootModule(boot)] };
}
