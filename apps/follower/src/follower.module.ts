import { type Boot, createBootModule } from '@etcd-kloset/platform';
import { type DynamicModule, Module } from '@nestjs/common';
import { FollowerService, REBALANCE_INTERVAL } from './follower.service.ts';

/** Continuous backup: stores every change between snapshots for the clusters whose definition has `follow`. */
@Module({ providers: [FollowerService, { provide: REBALANCE_INTERVAL, useValue: 10_000 }] })
class FollowerModule {}

export function createFollowerModule(boot: Boot): DynamicModule {
  return { module: FollowerModule, imports: [createBootModule(boot)] };
}
