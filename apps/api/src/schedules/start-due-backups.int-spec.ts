import { keys, readRequestState, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type RegisteredCluster } from '@etcd-kloset/platform';
import { describeWith, requireRedis } from '@etcd-kloset/testing';
import { type BackupsQueueOnRedis, startBackupsQueue } from '../spec-support/backups-queue.ts';
import { startDueBackups, buildScheduledRequestId, type SchedulerContext } from './start-due-backups.ts';

await describeWith(requireRedis(), 'a due time of a schedule', (program) => {
  let started: BackupsQueueOnRedis;
  let redis: RedisHandle;
  beforeAll(async () => {
    started = await startBackupsQueue(program);
    ({ redis } = started);
  });
  afterAll(() => started.stop());

  const clusterFor = (name: string, cron: string) =>
    ({
      name,
      store: 'main',
      endpoints: ['127.0.0.1:1'] as readonly string[],
      schedule: { cron, timeZone: 'UTC', jitterSeconds: 3600, paused: false },
    }) as RegisteredCluster;
  const lookAt = (cluster: RegisteredCluster, time: string, isSeen = true): Promise<void> => {
    const storeIndex = {
      get: () => ({ scannedAt: isSeen ? new Date() : undefined, clustersByFolder: new Map() }),
    };
    const queues = { backups: new Map([['main', started.queue]]) };
    const parts = { redis, queues, storeIndex, metrics: METRICS } as unknown as SchedulerContext;
    return startDueBackups(parts, cluster, () => new Date(time));
  };
  const reported = async (name: string): Promise<string[]> =>
    (await redis.client.xrange(keys.events(redis.prefix), '-', '+')).flatMap(([, fields]) =>
      fields[1] === 'schedule.missed' && fields[3] === name
        ? [(JSON.parse(fields[5]!) as { data: { due: string } }).data.due]
        : [],
    );
  const backupFor = async (name: string, due: string) => {
    const state = await readRequestState(redis, buildScheduledRequestId(name, new Date(due)));
    return state?.state === 'accepted' ? started.queue.getJob(state.backup) : undefined;
  };

  it('starts one backup, however often it is processed', async () => {
    const hourly = clusterFor('hourly', '17 * * * *');
    await lookAt(hourly, '2026-01-15T10:16:59.999Z');
    expect(await backupFor('hourly', '2026-01-15T09:17:00Z')).toBeUndefined();
    await Promise.all([1, 2, 3].map(() => lookAt(hourly, '2026-01-15T10:17:00Z')));
    await lookAt(hourly, '2026-01-15T10:18:00Z');
    const job = await backupFor('hourly', '2026-01-15T10:17:00Z');
    expect(job!.data).toMatchObject({ cluster: 'hourly', trigger: 'schedule' });
    expect(await started.queue.getDelayedCount()).toBe(1);
    expect(await reported('hourly')).toEqual([]);
  });

  it('is caught up after an outage, once the store has been scanned', async () => {
    const often = clusterFor('often', '*/10 * * * *');
    await lookAt(often, '2026-01-15T10:01:00Z');
    await lookAt(often, '2026-01-15T10:46:00Z', false);
    expect(await reported('often')).toEqual([]);
    await lookAt(often, '2026-01-15T10:47:00Z');
    await lookAt(often, '2026-01-15T10:48:00Z');
    expect(await reported('often')).toEqual(['2026-01-15T10:40:00.000Z']);
    const job = await backupFor('often', '2026-01-15T10:40:00Z');
    expect(job!.data.trigger).toBe('catch-up');
    expect(await job!.getState()).toBe('waiting');
  });

  it('does not count as missed if its backup failed, or after its request has expired', async () => {
    const monthly = clusterFor('monthly', '0 3 1 * *');
    const due = new Date('2026-02-01T03:00Z');
    await lookAt(monthly, '2026-01-15');
    await lookAt(monthly, '2026-02-01T03:00Z');
    await lookAt(monthly, '2026-02-02');
    // Simulate the expiry of the request after a week.
    await redis.client.del(keys.request(redis.prefix, buildScheduledRequestId('monthly', due)));
    await lookAt(monthly, '2026-02-10');
    expect(await reported('monthly')).toEqual([]);
    await lookAt(monthly, '2026-03-02');
    expect(await reported('monthly')).toEqual(['2026-03-01T03:00:00.000Z']);
  });
});

const METRICS = { scheduleMissed: { add: () => undefined } };
