import { keys, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type RegisteredCluster } from '@etcd-kloset/platform';
import { describeWith, requireRedis } from '@etcd-kloset/testing';
import { type SnapshotView } from '../contract/routes/snapshots.ts';
import { type BackupsQueueOnRedis, startBackupsQueue } from '../spec-support/backups-queue.ts';
import { type StoreState } from '../store-index/store-state.ts';
import { markFirstSeen, emitRpoEvents } from './rpo.ts';

await describeWith(requireRedis(), 'the RPO of a cluster', (program) => {
  let started: BackupsQueueOnRedis;
  let redis: RedisHandle;
  beforeAll(async () => {
    started = await startBackupsQueue(program);
    ({ redis } = started);
  });
  afterAll(() => started.stop());

  it('is reported as missed, but not during the first period of a cluster that reuses a name', async () => {
    const [time, now] = ['2025-11-26T00:00:00.000Z', new Date()];
    const held = {
      cluster: 'b',
      ids: [idFor(time)],
      newest: new Map([[idFor(time), sampleView(time, 'b')]]),
    };
    const contents = new Map([['folder', held]]);
    const state = { name: 'main', contents, scannedAt: now, incomplete: new Map() } as unknown as StoreState;
    const cluster = { name: 'b', store: 'main', objectiveSeconds: 3600 } as RegisteredCluster;
    const storeIndex = { get: () => state, scanCluster: () => Promise.resolve() };
    const overdueAt = async (at: Date): Promise<number> => {
      await emitRpoEvents(redis, storeIndex, [cluster], at);
      const events = await redis.client.xrange(keys.events(redis.prefix), '-', '+');
      return events.filter(([, fields]) => fields[1] === 'cluster.overdue').length;
    };
    expect(await overdueAt(now)).toBe(1);
    await markFirstSeen(redis, 'b');
    expect(await overdueAt(now)).toBe(1);
    expect(await overdueAt(new Date(now.getTime() + 7_200_000))).toBe(2);
  });

  it('is reported once each when it is at risk, missed and met again', async () => {
    const began = Date.parse('2026-11-26T02:00:00Z');
    const hours = (count: number): Date => new Date(began + count * 3_600_000);
    const cluster = {
      ...{ name: 'nightly', store: 'main', objectiveSeconds: 26 * 3600 },
      schedule: { cron: '0 2 * * *', timeZone: 'UTC', jitterSeconds: 0, paused: false },
    } as RegisteredCluster;
    const toldAfter = async (hour: number, ...backups: readonly number[]): Promise<string[]> => {
      const newest = new Map(
        backups
          .map((at) => hours(at).toISOString())
          .map((time) => [idFor(time), sampleView(time, 'nightly')]),
      );
      const contents = new Map([['folder', { cluster: 'nightly', ids: [...newest.keys()], newest }]]);
      const state = { name: 'main', contents, scannedAt: began, incomplete: new Map() };
      const storeIndex = { get: () => state as unknown as StoreState, scanCluster: () => Promise.resolve() };
      const before = await redis.client.xlen(keys.events(redis.prefix));
      for (let replica = 0; replica < 2; replica++)
        await emitRpoEvents(redis, storeIndex, [cluster], hours(hour));
      const events = await redis.client.xrange(keys.events(redis.prefix), '-', '+');
      return events.slice(before).map(([, fields]) => fields[1]!);
    };
    expect(await toldAfter(23.9, 0)).toEqual([]);
    // The next one is due after 24 hours, and the objective is missed after 26.
    expect(await toldAfter(24.9, 0)).toEqual([]);
    expect(await toldAfter(25.1, 0)).toEqual(['cluster.due']);
    expect(await toldAfter(25.2, 0, 25.15)).toEqual(['cluster.recovered']);
    expect(await toldAfter(52, 0, 25.15)).toEqual(['cluster.overdue']);
    expect(await toldAfter(53, 0, 25.15)).toEqual([]);
    expect(await toldAfter(54, 0, 25.15, 53.9)).toEqual(['cluster.recovered']);
    expect(await toldAfter(55, 0, 25.15, 53.9)).toEqual([]);
  });
});

/** A snapshot id for this time. */
function idFor(time: string): string {
  return `${time.toLowerCase().replaceAll(/[-:.]/g, '')}-00000000`;
}

function sampleView(time: string, cluster: string): SnapshotView {
  return { id: idFor(time), cluster, store: 'main', time, proof: 'proven' } as SnapshotView;
}
