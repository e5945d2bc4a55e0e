import { type DynamicModule } from '@nestjs/common';
import { type Boot } from './boot.ts';

/** Injection token for the {@link Boot}: configuration, logger, metrics, Redis, stores and the cluster registry. */
export const BOOT = Symbol('BOOT');

// eslint-disable-next-line @typescript-eslint/no-extraneous-class -- Nest identifies a module by its class
class BootModule {}

/** A global module that makes the process's `Boot` injectable everywhere. */
export function createBootModule(boot: Boot): DynamicModule {
  return {
    module: BootModule,
    global: true,
    providers: [{ provide: BOOT, useValue: boot }],
    exports: [BOOT],
  };
}
