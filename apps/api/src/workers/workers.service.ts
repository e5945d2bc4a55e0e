import {
  backupsQueue,
  CHUNKS_QUEUE,
  countLiveFollowers,
  drillsQueue,
  maintenanceQueue,
  putsQueue,
  type QueueName,
  readWorkerCounts,
  type RedisHandle,
} from '@etcd-kloset/jobs/internal';
import { BOOT, type Boot } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { type WorkerCount } from '../contract/routes/workers.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';

@Injectable()
export class WorkersService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;

  /** @throws JobsError `redis.unreachable` */
  async count(): Promise<WorkerCount[]> {
    const { stores } = this.boot;
    const [countWorkers, followerCount] = await this.redisMonitor.runIfAvailable(() =>
      Promise.all([readWorkerCounts(this.redis), countLiveFollowers(this.redis)]),
    );
    const countByStore = (kind: WorkerCount['kind'], getQueue: (store: string) => QueueName): WorkerCount[] =>
      stores.names.map((store) => ({ kind, store, live: countWorkers?.(getQueue(store)) }));
    return [
      ...countByStore('snapshot-worker', backupsQueue),
      { kind: 'chunk-worker', live: countWorkers?.(CHUNKS_QUEUE) },
      ...countByStore('storage-writer', (store) => putsQueue({ store, kind: stores.config(store).kind })),
      { kind: 'follower', live: followerCount },
      ...countByStore('store-keeper', maintenanceQueue),
      ...countByStore('drill-worker', drillsQueue),
    ];
  }
}
