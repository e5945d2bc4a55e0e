import { mock } from 'node:test';
import {
  clusterByName,
  DEFAULT_POLICY,
  encryptRecord,
  newTimestampedId,
  recordPolicy,
  snapshotRecordName,
  DoubtfulBackupError,
} from '@etcd-kloset/kloset';
import { createMemoryStorage, newStore, type NewStore, sampleSummary } from '@etcd-kloset/kloset/testing';
import { JobsError, keys, readRequestState, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type RegisteredCluster } from '@etcd-kloset/platform';
import { readUnservedSince } from '@etcd-kloset/tasks';
import { describeWith, requireRedis } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { sampleBackupResult, startFakeSnapshotWorker } from '../spec-support/backup-worker.ts';
import { type BackupsQueueOnRedis, startBackupsQueue } from '../spec-support/backups-queue.ts';
import { startDueBackups, buildScheduledRequestId, type SchedulerContext } from './start-due-backups.ts';

await describeWith(requireRedis(), 'a due time of a schedule', (program) => {
  let started: BackupsQueueOnRedis;
  let redis: RedisHandle;
  let made: NewStore;
  const firstSeen: SchedulerContext['firstSeen'] = new Map();
  const open = (name: string) => clusterByName(made.store, made.ring, name);
  afterEach(() => mock.timers.reset());
  beforeAll(async () => {
    made = await newStore(createMemoryStorage());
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
    const askStore: SchedulerContext['askStore'] = async ({ name, schedule }, since, now) =>
      isSeen ? readUnservedSince(open(name), schedule, since, now) : undefined;
    const queues = { backups: new Map([['main', started.queue]]) };
    const parts = { redis, queues, askStore, firstSeen, metrics: METRICS } as unknown as SchedulerContext;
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
    expect(await job!.getState()).toBe('prioritized');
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

  describe('stays due', () => {
    const cluster = clusterFor('nightly', '0 3 1 1 *');
    const [before, due] = ['2026-01-01T02:00Z', '2026-01-01T03:00Z'];
    const lookNow = (each = cluster) => lookAt(each, new Date().toISOString());
    const listWaiting = () => started.queue.getJobs(['delayed', 'prioritized']);
    beforeEach(async () => {
      await redis.client.flushall();
      firstSeen.clear();
      // The jobs end in real time, and the next due time must not come in between.
      mock.timers.enable({ apis: ['Date'], now: new Date(due) });
      await lookAt(cluster, before);
      await lookNow();
    });

    /** Runs the one waiting backup at once. */
    async function finish(
      outcome: 'proven' | 'doubtful' | 'staging.too-large' | 'backup.cancelled',
    ): Promise<void> {
      const [job, ...others] = await listWaiting();
      expect(others).toEqual([]);
      if (await job!.isDelayed()) await job!.promote();
      const result = sampleBackupResult('nightly', newTimestampedId(new Date()));
      if (outcome === 'doubtful') await job!.updateData({ ...job!.data, doubtfulResult: result });
      const worker = startFakeSnapshotWorker({ redis }, 'main', () =>
        outcome === 'proven'
          ? Promise.resolve(result)
          : Promise.reject(
              outcome === 'doubtful'
                ? new DoubtfulBackupError('backup.after-data-loss', 'It is doubtful.')
                : new JobsError(outcome, 'It failed.'),
            ),
      );
      await pollUntil(async () => ['failed', 'completed'].includes(await job!.getState()));
      await worker.stop();
    }

    it('until its backup succeeds, with pauses that grow to ten minutes', async () => {
      for (const minutes of [1, 2, 4, 8, 10, 10]) {
        await finish('staging.too-large');
        await Promise.all([lookNow(), lookNow()]);
        await lookNow();
        const [job] = await listWaiting();
        expect(job!.data.trigger).toBe('catch-up');
        expect(job!.delay).toBeGreaterThanOrEqual(minutes * 30_000);
        expect(job!.delay).toBeLessThanOrEqual(minutes * 60_000);
      }
      await finish('proven');
      await lookNow();
      expect(await listWaiting()).toEqual([]);
    });

    it('if its job disappears', async () => {
      await (await listWaiting())[0]!.remove();
      await lookNow();
      expect(await listWaiting()).toHaveLength(1);
    });

    it('unless its backup has stored a doubtful snapshot', async () => {
      await finish('doubtful');
      await lookNow();
      expect(await listWaiting()).toEqual([]);
    });

    it('unless its backup is cancelled', async () => {
      await finish('backup.cancelled');
      await lookNow();
      expect(await listWaiting()).toEqual([]);
    });

    it('unless the schedule is paused', async () => {
      await finish('staging.too-large');
      await lookNow({ ...cluster, schedule: { ...cluster.schedule!, paused: true } });
      for (let round = 0; round < 2; round++) await lookAt(cluster, '2026-01-01T03:01Z');
      expect(await listWaiting()).toEqual([]);
    });
  });

  describe('after Redis was emptied', () => {
    const at = (time: string): string => `2026-01-15T${time}:00.000Z`;
    async function backUp(cluster: string, time: string): Promise<void> {
      const { id, ring, store } = open(cluster);
      const summary = sampleSummary({ id: newTimestampedId(new Date(time)), cluster, time });
      const map = { rowChunks: [], tables: [], bucketChunks: [] };
      await store.storage.put(snapshotRecordName(id, summary.id), encryptRecord(ring, id, summary, map, []));
    }
    async function countQueued(cluster: RegisteredCluster, time: string, isSeen = true): Promise<number> {
      await redis.client.flushall();
      await lookAt(cluster, at(time), isSeen);
      return started.queue.count();
    }

    it('is queued again until the store has its snapshot, even if that is the first', async () => {
      const cluster = clusterFor('first', '0 3 * * *');
      expect(await countQueued(cluster, '02:00')).toBe(0);
      expect(await countQueued(cluster, '03:00')).toBe(1);
      expect(await countQueued(cluster, '03:01', false)).toBe(1);
      expect(await countQueued(cluster, '03:20')).toBe(1);
      await backUp('first', at('03:21'));
      expect(await countQueued(cluster, '03:22')).toBe(0);
    });

    it('is not served by a snapshot that is dated in the future', async () => {
      for (const time of ['01:00', '23:00']) await backUp('future', at(time));
      expect(await countQueued(clusterFor('future', '0 3 * * *'), '04:00')).toBe(1);
    });

    it.each([
      [true, 0],
      [false, 1],
    ])('is caught up unless the stored policy had paused the schedule (%s)', async (paused, count) => {
      const cluster = clusterFor(`paused-${paused}`, '0 3 * * *');
      const schedule = { cron: '0 3 * * *', timeZone: 'UTC', paused };
      await backUp(cluster.name, at('01:00'));
      mock.timers.enable({ apis: ['Date'], now: new Date(at('02:00')) });
      await recordPolicy(open(cluster.name), { ...DEFAULT_POLICY, schedule });
      mock.timers.setTime(Date.parse(at('04:00')));
      await recordPolicy(open(cluster.name), { ...DEFAULT_POLICY, schedule: { ...schedule, paused: false } });
      expect(await countQueued(cluster, '05:00')).toBe(count);
    });
  });
});

const METRICS = { scheduleMissed: { add: () => undefined } };
