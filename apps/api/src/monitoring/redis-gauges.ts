import { type RedisHandle, toRedisError } from '@etcd-kloset/jobs/internal';
import { type Metrics, probeRedisWrite } from '@etcd-kloset/platform';
import { type RedisMonitor } from '../redis/redis-monitor.ts';

/** Reports the memory of Redis and whether it accepts writes. @returns a function that stops the reporting */
export function registerRedisGauges(
  metrics: Metrics,
  redis: RedisHandle,
  redisMonitor: RedisMonitor,
): () => void {
  const createMemoryInfoSampler = (field: string) => async () => {
    const memoryInfoText = await redisMonitor.runIfAvailable(() => redis.client.info('memory'));
    const value = Number(new RegExp(`^${field}:(\\d+)`, 'm').exec(memoryInfoText)?.[1]);
    // A maxmemory of 0 means that there is no limit.
    return value > 0 ? [{ value, labels: {} }] : [];
  };
  const unregisterCallbacks = [
    metrics.redisMemory.observe(createMemoryInfoSampler('used_memory')),
    metrics.redisMemoryLimit.observe(createMemoryInfoSampler('maxmemory')),
    metrics.redisFull.observe(async () => {
      try {
        await redisMonitor.runIfAvailable(() => probeRedisWrite(redis));
        return [{ value: 0, labels: {} }];
      } catch (error) {
        if (toRedisError(error)?.code !== 'redis.full') throw error;
        return [{ value: 1, labels: {} }];
      }
    }),
  ];
  return () => {
    for (const unregisterGauge of unregisterCallbacks) unregisterGauge();
  };
}
