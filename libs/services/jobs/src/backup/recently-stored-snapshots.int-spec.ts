import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { connectRedis, type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { recordArrival, recentArrivals } from './recently-stored-snapshots.ts';

await describeWith(requireRedis(), 'recent arrivals in a store', (program) => {
  let server: RedisServer;
  let redis: RedisHandle;
  beforeAll(async () => {
    server = await RedisServer.start(program);
    redis = connectRedis({ url: server.url });
  });
  afterAll(async () => {
    await redis.close();
    await server.stop();
  });

  it('are listed for ten minutes and then removed from Redis', async () => {
    const [old, first, second] = [
      { cluster: 'a', snapshot: 'old' },
      { cluster: 'a', snapshot: 'first' },
      { cluster: 'a b', snapshot: 'second' },
    ];
    const key = keys.arrivals(redis.prefix, 'main');
    await recordArrival(redis, { store: 'main', ...old });
    await redis.client.zadd(key, Date.now() - 11 * 60_000, 'old a');
    expect(await recentArrivals(redis, 'main')).toEqual([]);
    await recordArrival(redis, { store: 'main', ...first });
    await recordArrival(redis, { store: 'main', ...second });
    await recordArrival(redis, { store: 'cold', ...first });
    expect(await recentArrivals(redis, 'main')).toMatchObject([first, second]);
    expect(await redis.client.zcard(key)).toBe(2);
    expect(await redis.client.pttl(key)).toBeGreaterThan(0);
    expect(await recentArrivals(redis, 'nothing')).toEqual([]);
  });
});
