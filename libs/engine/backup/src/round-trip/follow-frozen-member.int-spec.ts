import { setTimeout as sleep } from 'node:timers/promises';
import { followCluster } from '@etcd-kloset/change-log';
import { connectEtcd, type EtcdConnection, rankSnapshotSources } from '@etcd-kloset/etcd';
import { listSegments, readSegment } from '@etcd-kloset/kloset';
import { makeTestStore, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { describeWith, EtcdCluster, type EtcdMember, requireEtcd, TcpProxy } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { backupCluster } from '../backup.ts';

/** No call times out during a test, so a follower that waits for a frozen member fails it. */
const NEVER_MS = 3_600_000;

await describeWith(requireEtcd(), 'continuous backup of three members', () => {
  let etcd: EtcdCluster;
  let test: TestStore;
  let warnings: string[];
  let stop: () => Promise<void>;

  beforeAll(async () => {
    etcd = await EtcdCluster.start({ members: 3, flags: ['--election-timeout=1000'] });
  });

  beforeEach(async () => {
    test = await makeTestStore();
    warnings = [];
  });

  afterEach(async () => {
    for (const member of etcd.members) member.resume();
    await stop();
    await test.remove();
  });

  afterAll(() => etcd.stop());

  /** Starts a follower, and returns the member that it watches. */
  async function follow(connection: EtcdConnection): Promise<EtcdMember> {
    const { ring, cluster } = test;
    const stopping = new AbortController();
    const ended = followCluster({
      withStoredCluster: (work) => work(cluster),
      connection: { ...connection, commandTimeoutMs: NEVER_MS, dialTimeoutMs: NEVER_MS },
      takeFullSnapshot: () => backupCluster({ store: cluster.store, ring, cluster: 'prod', connection }),
      everyMs: 1000,
      signal: stopping.signal,
      warn: (sentence) => warnings.push(sentence),
    });
    stop = () => {
      stopping.abort();
      return ended;
    };
    await pollUntil(async () => (await findWatchedMember()) !== undefined);
    await writeAndAwaitSegment(etcd.members[0]!);
    return (await findWatchedMember())!;
  }

  async function findWatchedMember(): Promise<EtcdMember | undefined> {
    for (const member of etcd.members)
      if ((await readMetric(member, /^etcd_debugging_mvcc_watcher_total (\S+)$/m)) > 0) return member;
    return undefined;
  }

  /** The key has a new lease, so its segment also waits for the follower's request for the TTL. */
  async function writeAndAwaitSegment(member: EtcdMember): Promise<void> {
    const writer = await etcd.createClient(etcd.members.indexOf(member));
    const revision = await writer.put('key', 'value', await writer.grantLease(600));
    await pollUntil(async () => (await readSegments()).some(({ to }) => to >= revision));
  }

  async function readSegments() {
    return Promise.all((await listSegments(test.cluster)).map(({ id }) => readSegment(test.cluster, id)));
  }

  /** Returns the members in the order in which a watch chooses them. The leader is last. */
  async function rankMembers(): Promise<EtcdMember[]> {
    const client = await connectEtcd({ endpoints: etcd.endpoints });
    const ranked = await rankSnapshotSources(client).finally(() => client.close());
    return ranked.map(({ member }) => etcd.members.find(({ name }) => name === member.name)!);
  }

  it('moves away from a frozen member that is its only endpoint, logs that, and leaves no gap', async () => {
    const [best, , leader] = (await rankMembers()) as [EtcdMember, EtcdMember, EtcdMember];
    const watched = await follow({ endpoints: [best.endpoint] });
    watched.pause();
    await writeAndAwaitSegment(leader);
    expect(warnings).toEqual([
      expect.stringMatching(`has moved to the member .*: ${watched.endpoint} has stopped answering`),
    ]);
    const segments = (await readSegments()).filter(({ after, to }) => after < to);
    expect(segments.slice(1).map(({ after }) => after)).toEqual(segments.slice(0, -1).map(({ to }) => to));
  });

  it('does not depend on a member that it does not watch', async () => {
    const [best, other, leader] = (await rankMembers()) as [EtcdMember, EtcdMember, EtcdMember];
    const watched = await follow({ endpoints: [other.endpoint, best.endpoint] });
    (watched === best ? other : best).pause();
    await writeAndAwaitSegment(leader);
    expect(warnings).toEqual([]);
  });

  it('keeps its watch while all members are slow, or all are unreachable for a moment', async () => {
    const proxies = await Promise.all(
      etcd.endpoints.map((endpoint) => TcpProxy.start(Number(new URL(endpoint).port))),
    );
    try {
      const endpoints = proxies.map(({ port }) => `127.0.0.1:${port}`);
      const watched = await follow({ endpoints, onlyEndpoints: true });
      const countWatches = () =>
        readMetric(watched, /^grpc_server_started_total\{grpc_method="Watch",.* (\S+)$/m);
      const watches = await countWatches();
      for (const proxy of proxies) proxy.interruptNetwork('blackhole');
      await sleep(3500);
      for (const proxy of proxies) {
        proxy.setLinkSpeed({ delayMs: 600 });
        await proxy.endNetworkInterruption();
      }
      await sleep(4000);
      for (const proxy of proxies) proxy.setLinkSpeed({ delayMs: 0 });
      await writeAndAwaitSegment(watched);
      expect([await findWatchedMember(), await countWatches(), warnings]).toEqual([watched, watches, []]);
      await stop();
    } finally {
      await Promise.all(proxies.map((proxy) => proxy.close()));
    }
  });
});

async function readMetric({ endpoint }: EtcdMember, pattern: RegExp): Promise<number> {
  return Number(pattern.exec(await (await fetch(`${endpoint}/metrics`)).text())![1]);
}
