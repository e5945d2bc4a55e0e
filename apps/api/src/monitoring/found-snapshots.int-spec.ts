import { keys, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { describeWith, requireRedis } from '@etcd-kloset/testing';
import { type SnapshotView } from '../contract/routes/snapshots.ts';
import { type BackupsQueue, type Queues } from '../queues/queues.ts';
import { type BackupsQueueOnRedis, startBackupsQueue } from '../spec-support/backups-queue.ts';
import { type StoreState } from '../store-index/store-state.ts';
import { detectAndEmitExternalSnapshots } from './watch-stores.ts';

await describeWith(requireRedis(), 'a store scan', (program) => {
  let started: BackupsQueueOnRedis;
  let redis: RedisHandle;
  let queue: BackupsQueue;
  beforeAll(async () => {
    started = await startBackupsQueue(program);
    ({ redis, queue } = started);
  });
  afterAll(() => started.stop());

  const look = async (
    times: readonly string[],
    cluster = 'a',
    overrides: Partial<SnapshotView> = {},
  ): Promise<void> => {
    const newest = new Map(
      times.map((time) => [idFor(time), { ...sampleView(time, cluster), ...overrides }]),
    );
    const clustersByFolder = new Map([['folder', { cluster, ids: [...newest.keys()], newest }]]);
    const now = { name: 'main', clustersByFolder, error: undefined } as unknown as StoreState;
    const queues = { backups: new Map([['main', queue]]) } as unknown as Queues;
    const isCopy = (): Promise<boolean> => Promise.resolve(false);
    await detectAndEmitExternalSnapshots({ redis, queues, isReplicatedSnapshot: isCopy }, now);
  };
  const reported = async (): Promise<string[]> =>
    (await redis.client.xrange(keys.events(redis.prefix), '-', '+')).map(
      ([, fields]) => (JSON.parse(fields[5]!) as { data: { snapshot: string } }).data.snapshot,
    );

  it('reports each snapshot from another program once, even one that arrives after newer ones', async () => {
    const [old, slow, ours, next] = [
      '2026-11-23T00:00:00.000Z',
      '2026-11-24T10:00:00.000Z',
      '2026-11-24T10:05:00.000Z',
      '2026-11-24T11:00:00.000Z',
    ];
    await look([old]);
    expect(await reported()).toEqual([]);
    await look([old, ours]);
    expect(await reported()).toEqual([idFor(ours)]);
    await look([old, slow, ours]);
    await look([old, slow, ours, next]);
    await look([old, slow, ours, next]);
    expect(await reported()).toEqual([ours, slow, next].map(idFor));
  });

  it('flags a snapshot that was made with a rotated key', async () => {
    await look(['2026-11-26T00:00:00.000Z'], 'b');
    await look(['2026-11-26T01:00:00.000Z'], 'b', { endedKeys: true });
    const [, fields] = (await redis.client.xrange(keys.events(redis.prefix), '-', '+')).at(-1)!;
    expect(JSON.parse(fields[5]!)).toMatchObject({
      type: 'snapshot.found',
      data: { cluster: 'b', endedKeys: true },
    });
  });

  it('handles cluster names that are also object properties', async () => {
    const time = '2026-11-25T00:00:00.000Z';
    await look([time], 'constructor');
    expect(await reported()).toContain(idFor(time));
  });
});

/** A snapshot id for this time. */
function idFor(time: string): string {
  return `${time.toLowerCase().replaceAll(/[-:.]/g, '')}-00000000`;
}

function sampleView(time: string, cluster: string): SnapshotView {
  return { id: idFor(time), cluster, store: 'main', time, proof: 'proven' } as SnapshotView;
}
