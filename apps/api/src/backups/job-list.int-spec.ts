import { connectRedis, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { describeWith, RedisServer, requireRedis } from '@etcd-kloset/testing';
import { iterateFinishedJobs } from './job-list.ts';

await describeWith(requireRedis(), 'the list of finished jobs', (program) => {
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

  it.each([0, 1])(
    'has all of 300 jobs that finished %i ms apart, and an older failed job',
    async (stepMs) => {
      const queue = { toKey: (state: string): string => `queue-${stepMs}:${state}` };
      const ids = Array.from({ length: 300 }, (_, index) => `job-${999 - index}`);
      await redis.client.zadd(
        queue.toKey('completed'),
        ...ids.flatMap((id, index) => [1000 - index * stepMs, id]),
      );
      await redis.client.zadd(queue.toKey('failed'), 1, 'old');
      const listedIds: string[] = [];
      for await (const batch of iterateFinishedJobs(redis, [queue], ['completed', 'failed'], undefined))
        listedIds.push(...batch.map(({ id }) => id));
      expect(listedIds).toEqual([...ids, 'old']);
    },
  );
});
