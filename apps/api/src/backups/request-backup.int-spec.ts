import { type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type Principal, type RegisteredCluster } from '@etcd-kloset/platform';
import { describeWith, requireRedis } from '@etcd-kloset/testing';
import { type BackupsQueue } from '../queues/queues.ts';
import { type BackupsQueueOnRedis, startBackupsQueue } from '../spec-support/backups-queue.ts';
import { requestBackup } from './assign-request-to-backup.ts';

const CLUSTER = {
  name: 'a',
  store: 'main',
  endpoints: ['127.0.0.1:1'] as readonly string[],
} as RegisteredCluster;
const CALLER = { name: 'team-a', role: 'operator' } as Principal;

await describeWith(requireRedis(), 'a backup request', (program) => {
  let started: BackupsQueueOnRedis;
  let redis: RedisHandle;
  let queue: BackupsQueue;
  beforeAll(async () => {
    started = await startBackupsQueue(program);
    ({ redis, queue } = started);
  });
  afterAll(() => started.stop());

  const ask = (backups: BackupsQueue): ReturnType<typeof requestBackup> =>
    requestBackup(redis, { backups: new Map([['main', backups]]) }, CALLER, CLUSTER, {
      trigger: 'api',
      labels: undefined,
    });

  it('fails with a retryable error if Redis loses the job before the response', async () => {
    const forgetful = new Proxy(queue, {
      get: (target, name) =>
        name === 'add'
          ? async (...args: Parameters<BackupsQueue['add']>) => (await target.add(...args)).remove()
          : (Reflect.get(target, name, target) as unknown),
    });
    await expect(ask(forgetful)).rejects.toMatchObject({ code: 'job.lost', retryable: true });
    expect(await redis.client.keys('*:running:*')).toEqual([]);

    const { job, joined } = await ask(queue);
    expect({ cluster: job.cluster, state: job.state, joined }).toEqual({
      cluster: 'a',
      state: 'queued',
      joined: false,
    });
    expect(await queue.getJobCounts('waiting')).toEqual({ waiting: 1 });
  });
});
