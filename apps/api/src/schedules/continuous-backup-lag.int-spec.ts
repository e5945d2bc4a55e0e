import {
  type CloudEvent,
  keys,
  lastRuns,
  recordFollowerPosition,
  type RedisHandle,
} from '@etcd-kloset/jobs/internal';
import { type RegisteredCluster } from '@etcd-kloset/platform';
import { describeWith, requireRedis } from '@etcd-kloset/testing';
import { type BackupsQueueOnRedis, startBackupsQueue } from '../spec-support/backups-queue.ts';
import { readContinuousBackupProgress, emitContinuousBackupLag } from './continuous-backup-lag.ts';

const BEGUN = Date.parse('2026-11-26T02:00:00Z');
const minute = (count: number): Date => new Date(BEGUN + count * 60_000);

await describeWith(requireRedis(), 'a cluster with continuous backup', (program) => {
  let started: BackupsQueueOnRedis;
  let redis: RedisHandle;
  beforeAll(async () => {
    started = await startBackupsQueue(program);
    ({ redis } = started);
  });
  afterAll(() => started.stop());

  const readLastRuns = (store: string): ReturnType<typeof lastRuns> => lastRuns(redis, store);
  const follow = (time: Date): Promise<void> =>
    recordFollowerPosition(redis, 'main', { cluster: 'prod', revision: 5, until: time.toISOString() });

  /** Runs the check on two replicas and returns the new events. */
  async function toldAt(count: number, followSeconds: number | null = 60): Promise<CloudEvent[]> {
    const cluster = {
      name: 'prod',
      store: 'main',
      followSeconds: followSeconds ?? undefined,
    } as RegisteredCluster;
    const before = await redis.client.xlen(keys.events(redis.prefix));
    await Promise.all(
      [0, 1].map(() => emitContinuousBackupLag(redis, readLastRuns, [cluster], minute(count))),
    );
    const events = await redis.client.xrange(keys.events(redis.prefix), '-', '+');
    return events.slice(before).map(([, fields]) => JSON.parse(fields[5]!) as CloudEvent);
  }

  it('is reported once when it falls behind, and once when it catches up', async () => {
    const of = { cluster: 'prod', store: 'main' };
    expect(await toldAt(0)).toEqual([]);
    expect(await toldAt(5)).toEqual([]);
    expect(await toldAt(6)).toMatchObject([
      { type: 'cluster.behind', data: { ...of, behindMs: 6 * 60_000 } },
    ]);
    expect(await toldAt(7)).toEqual([]);
    await follow(minute(7));
    expect(await toldAt(8)).toMatchObject([
      { type: 'cluster.caught-up', data: { ...of, until: minute(7).toISOString() } },
    ]);
    expect(await toldAt(12)).toEqual([]);
    expect(await toldAt(13)).toMatchObject([
      { type: 'cluster.behind', data: { ...of, until: minute(7).toISOString() } },
    ]);
    // The same lag is acceptable with an interval of ten minutes.
    expect(await toldAt(14, 600)).toMatchObject([{ type: 'cluster.caught-up' }]);
    expect(await toldAt(50, 600)).toEqual([]);
  });

  it('measures its lag afresh when continuous backup is enabled again', async () => {
    await toldAt(100, null);
    expect(await toldAt(200)).toEqual([]);
    const cluster = { name: 'prod', store: 'main', followSeconds: 60 } as RegisteredCluster;
    expect(await readContinuousBackupProgress(redis, readLastRuns, [cluster])).toMatchObject([
      { since: minute(200).getTime() },
    ]);
  });
});
