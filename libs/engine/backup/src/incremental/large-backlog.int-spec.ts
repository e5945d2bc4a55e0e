import { type ChangeLogGap, followCluster } from '@etcd-kloset/change-log';
import { connectEtcd } from '@etcd-kloset/etcd';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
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

  const countSentEvents = (): Promise<number> => readMetric('etcd_debugging_mvcc_events_total');

  const backUp = (fullEveryMs = 86_400_000): Promise<SnapshotSummary> =>
    backupCluster({
      store: test.cluster.store,
      ring: test.ring,
      cluster: 'prod',
      fullEveryMs,
      connection: { endpoints: etcd.endpoints },
    });

  /** Writes ten keys in turn, and returns the last revision. */
  async function write(writes: number, valueBytes: number): Promise<number> {
    const value = Buffer.alloc(valueBytes, 'v');
    await forEachConcurrently(Array.from({ length: writes - 1 }).keys(), { atOnce: 100 }, async (index) => {
      await client.put(`/k/${index % 10}`, value);
    });
    const revision = Number(await client.put('/k/0', value));
    // etcd reports its new size once it has committed the writes to its file, which a hash forces.
    await client.etcd3.maintenance.hash();
    return revision;
  }

  /** Follows the cluster until it has stored the revision that `work` returns, and returns the gaps. */
  async function followDuring(work: () => Promise<number>): Promise<ChangeLogGap[]> {
    const gaps: ChangeLogGap[] = [];
    const stopping = new AbortController();
    const started = Promise.withResolvers<unknown>();
    let storedRevision = 0;
    const following = followCluster({
      withStoredCluster: (use) => use(test.cluster),
      connection: { endpoints: etcd.endpoints },
      takeFullSnapshot: () => backUp(0),
      everyMs: 200,
      signal: stopping.signal,
      note: started.resolve,
      onGap: (gap) => gaps.push(gap),
      onStored: (until) => (storedRevision = until.revision),
    });
    try {
      await Promise.race([following, started.promise]);
      const lastRevision = await work();
      await Promise.race([following, pollUntil(() => storedRevision === lastRevision)]);
    } finally {
      stopping.abort();
      await following;
    }
    return gaps;
  }

  it.each([
    { writes: 30_001, valueBytes: 10, behind: '30,001' },
    { writes: 80, valueBytes: 1_000_000, behind: '80' },
  ])(
    'makes a follower that has missed $writes writes of $valueBytes bytes take a snapshot and report the gap',
    async ({ writes, valueBytes, behind }) => {
      const { revision } = await backUp();
      await write(writes, valueBytes);
      expect(await followDuring(() => write(1, 10))).toEqual([
        { after: revision, reason: expect.stringContaining(`${behind} revisions behind`) as string },
      ]);
      expect(await countSentEvents()).toBeLessThan(25);
    },
  );

  it('does not count the growth that a follower has already stored', async () => {
    await backUp();
    await followDuring(() => write(80, 1_000_000));
    await write(100, 10);
    expect(await followDuring(() => write(1, 10))).toEqual([]);
  });

  it('ends a follower’s catch-up with a snapshot if its first batch shows that the revisions are large', async () => {
    // The compaction frees as much as the missed writes take, so the database does not grow.
    await write(100, 1_000_000);
    await backUp();
    const revision = await write(20, 10);
    await followDuring(() => Promise.resolve(revision));
    await client.compact(BigInt(revision - 18), true);
    await write(4200, 20_000);
    expect(await followDuring(() => write(1, 10))).toEqual([
      { after: revision, reason: expect.stringContaining('revisions behind') as string },
    ]);
  });

  it('ends a watch whose consumer has fallen too far behind, and refuses to start it again', async () => {
    const watcher = await connectEtcd({ endpoints: etcd.endpoints });
    try {
      const from = await client.put('/start', 'value');
      const watch = watcher.watch({ from, lagTimeoutMs: 200 });
      await watch.next();
      await write(33_000, 10);
      await pollUntil(async () => (await readMetric('etcd_debugging_mvcc_watcher_total')) === 0);
      const readToEnd = async (): Promise<void> => {
        while ((await watch.next()).done !== true);
      };
      await expect(readToEnd()).rejects.toMatchObject({ code: 'etcd.too-far-behind' });
      await expect(watcher.watch({ from }).next()).rejects.toMatchObject({ code: 'etcd.too-far-behind' });
      expect(await countStartedWatches()).toBe(1);
    } finally {
      watcher.close();
    }
  });

  it.each([
    { writes: 30, valueBytes: 10, watches: 1 },
    { writes: 30_001, valueBytes: 10, watches: 0 },
    { writes: 20, valueBytes: 1_000_000, watches: 0 },
  ])(
    'an incremental backup starts $watches watches after $writes writes of $valueBytes bytes',
    async ({ writes, valueBytes, watches }) => {
      await backUp();
      await write(writes, valueBytes);
      const { proof, basis } = await backUp();
      expect(await countStartedWatches()).toBe(watches);
      expect({ proof, isIncremental: basis!.full !== undefined }).toEqual({
        proof: 'proven',
        isIncremental: watches === 1,
      });
    },
  );

  it('an incremental backup starts no watch if large writes continue and compactions keep the size constant', async () => {
    await write(100, 1_000_000);
    await backUp();
    await client.compact(BigInt(await write(2, 10)), true);
    await write(90, 1_000_000);
    expect((await backUp()).basis!.full).toBeUndefined();
    expect(await countStartedWatches()).toBe(0);
  });
});
