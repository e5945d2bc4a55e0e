import { type ChangeLogGap, followCluster } from '@etcd-kloset/change-log';
import { describeWith, type EtcdClient, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { makeTestStore, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { forEachConcurrently, pollUntil } from '@etcd-kloset/timing';
import { backupCluster } from '../backup.ts';

await describeWith(requireEtcd('3.5'), 'a large backlog of revisions', () => {
  let etcd: EtcdCluster;
  let client: EtcdClient;
  let test: TestStore;
  beforeEach(async () => {
    [etcd, test] = await Promise.all([EtcdCluster.start(), makeTestStore()]);
    client = await etcd.createClient();
    await client.put('/first', 'value');
  });
  afterEach(() => Promise.all([etcd.stop(), test.remove()]));

  async function readMetric(name: string): Promise<number> {
    const metrics = await (await fetch(`${etcd.endpoints[0]!}/metrics`)).text();
    return Number(new RegExp(`^${name}.* (\\S+)$`, 'm').exec(metrics)![1]);
  }
  const countStartedWatches = (): Promise<number> =>
    readMetric('grpc_server_started_total{grpc_method="Watch"');

  it('makes a follower take a snapshot and report the gap, instead of reading the backlog', async () => {
    const connection = { endpoints: etcd.endpoints };
    const backUp = () =>
      backupCluster({ store: test.cluster.store, ring: test.ring, cluster: 'prod', connection });
    const { revision } = await backUp();
    await forEachConcurrently(Array.from({ length: 30_001 }).keys(), { atOnce: 200 }, async (index) => {
      await client.put(`/k/${index}`, 'value');
    });
    const gaps: ChangeLogGap[] = [];
    const stopping = new AbortController();
    let storedRevision = 0;
    const following = followCluster({
      withStoredCluster: (work) => work(test.cluster),
      connection,
      takeFullSnapshot: backUp,
      everyMs: 200,
      signal: stopping.signal,
      onGap: (gap) => gaps.push(gap),
      onStored: (until) => (storedRevision = until.revision),
    });
    try {
      await pollUntil(() => gaps.length > 0);
      const lastRevision = Number(await client.put('/last', 'value'));
      await pollUntil(() => storedRevision === lastRevision);
    } finally {
      stopping.abort();
      await following;
    }
    expect(gaps).toEqual([
      { after: revision, reason: expect.stringContaining('30001 revisions behind') as string },
    ]);
    expect(await readMetric('etcd_debugging_mvcc_events_total')).toBeLessThan(100);
  });

  it.each([
    { writes: 30, valueBytes: 10, watches: 1 },
    { writes: 30_001, valueBytes: 10, watches: 0 },
    { writes: 20, valueBytes: 1_000_000, watches: 0 },
  ])(
    'an incremental backup starts $watches watches after $writes writes of $valueBytes bytes',
    async ({ writes, valueBytes, watches }) => {
      const backUp = () =>
        backupCluster({
          store: test.cluster.store,
          ring: test.ring,
          cluster: 'prod',
          fullEveryMs: 86_400_000,
          connection: { endpoints: etcd.endpoints },
        });
      await backUp();
      const keys = Array.from({ length: writes }, (_, index) => `/k/${index}`);
      await forEachConcurrently(keys, { atOnce: 200 }, async (key) => {
        await client.put(key, 'v'.repeat(valueBytes));
      });
      // etcd reports the new size once it has committed the writes to its file.
      await pollUntil(
        async () => (await readMetric('etcd_mvcc_db_total_size_in_use_in_bytes')) > writes * valueBytes,
      );
      const before = await countStartedWatches();
      const { proof, basis } = await backUp();
      expect((await countStartedWatches()) - before).toBe(watches);
      expect({ proof, isIncremental: basis!.full !== undefined }).toEqual({
        proof: 'proven',
        isIncremental: watches === 1,
      });
    },
  );
});
