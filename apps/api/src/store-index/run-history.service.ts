import { type LastRuns, type RedisHandle, lastRuns } from '@etcd-kloset/jobs/internal';
import { Inject, Injectable } from '@nestjs/common';
import { LRUCache } from 'lru-cache';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';

/** Results are cached briefly, because listing clusters reads the same store's results once per cluster. */
export const CACHE_MS = 5000;

/** The latest results of prunes, checks, drills, continuous backups and failed backups, which workers record in Redis. */
@Injectable()
export class RunHistoryService {
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;

  readonly #cache = new LRUCache<string, Promise<LastRuns | undefined>>({ max: 1000, ttl: CACHE_MS });

  /** The current results. @throws JobsError `redis.unreachable` */
  read(store: string): Promise<LastRuns> {
    return this.redisMonitor.runIfAvailable(() => lastRuns(this.redis, store));
  }

  /** Results that may be a few seconds old, or undefined while Redis is unavailable. */
  async readCached(store: string): Promise<LastRuns | undefined> {
    if (!this.redisMonitor.isAvailable()) return undefined;
    const lastRunsPromise = this.#cache.get(store) ?? this.read(store).catch(() => undefined);
    this.#cache.set(store, lastRunsPromise, { noUpdateTTL: true });
    return lastRunsPromise;
  }
}
