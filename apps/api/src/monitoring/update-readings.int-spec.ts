import { mock } from 'node:test';
import { connectRedis } from '@etcd-kloset/jobs/internal';
import { createMemoryStorage, newStore, SyntheticCluster } from '@etcd-kloset/kloset/testing';
import { type Boot, buildConfigurationFromObject, type RegisteredCluster } from '@etcd-kloset/platform';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { ReadingsService } from '../store-index/readings.service.ts';
import { RedisMonitor } from '../redis/redis-monitor.ts';
import { updateReadings } from './update-readings.ts';

const NEVER = new AbortController().signal;
/** Long enough for a complete read of each cluster. */
const MINUTES = 6 * 60 + 6;

await describeWith(
  requireRedis(),
  'two replicas that monitor clusters which back themselves up',
  (program) => {
    it('make at most three requests per cluster and minute, and are at most three minutes behind', async () => {
      const server = await RedisServer.start(program);
      const redis = connectRedis({ url: server.url });
      const redisMonitor = new RedisMonitor(redis);
      const startMs = Date.parse('2026-11-24T12:00:10Z');
      mock.timers.enable({ apis: ['Date'], now: startMs });
      try {
        const storage = createMemoryStorage({ lockDays: 60 });
        const opened = await newStore(storage);
        const cluster = new SyntheticCluster(opened, 'prod');
        // This is the costlier case, because the API also takes the samples that the hosts of `setup` would take.
        await cluster.setUp({ managedBy: 'cli' });
        await cluster.backUpForAMonth(startMs, (ms) => mock.timers.setTime(ms));
        await cluster.follow();
        const config = buildConfigurationFromObject({ stores: { main: { url: '/unused' } } });
        // The cluster gets its share of the listings of a store with 1,000 clusters.
        const settings = { ...config.api, storeListings: config.api.storeListings / 1000 };
        const stores = {
          names: ['main'],
          open: () => Promise.resolve({ ...opened, config: config.stores['main'] }),
        };
        const boot = {
          config,
          stores,
          redis,
          fastRedis: redis,
          log: { warn: () => undefined },
        } as unknown as Boot;
        const place = { name: 'prod', store: 'main', endpoints: [] } as unknown as RegisteredCluster;
        const replicas = [0, 1].map(() => new ReadingsService(boot, redisMonitor));
        const runRound = async (): Promise<number> => {
          // Redis measures the life of a claim in real time.
          for (const claim of await redis.client.keys('*/claim')) await redis.client.del(claim);
          storage.requests.length = 0;
          for (const replica of replicas) await updateReadings(replica, settings, 'main', [place], [], NEVER);
          return storage.requests.length;
        };
        await runRound();
        let requestCount = 0;
        for (let minute = 1; minute <= MINUTES; minute++) {
          mock.timers.tick(60_000);
          await cluster.follow();
          if (minute % 60 === 0) await cluster.backUp();
          await cluster.indexChangeLog();
          requestCount += await runRound();
          for (const replica of replicas)
            expect(replica.get(place).reading!.stored.changeLog!.revision).toBeGreaterThan(
              cluster.revision - 300,
            );
        }
        expect(+replicas[1]!.get(place).reading!.readAt).toBeGreaterThan(startMs);
        expect(requestCount / MINUTES).toBeLessThanOrEqual(3);
      } finally {
        mock.timers.reset();
        redisMonitor.onApplicationShutdown();
        await redis.close();
        await server.stop();
      }
    });
  },
);
