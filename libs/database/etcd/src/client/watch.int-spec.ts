import {
  describeWith,
  EtcdCluster,
  ETCD_VERSIONS,
  type EtcdClient as Writer,
  type EtcdMember,
  isExtendedRun,
  requireEtcd,
  ROOT,
} from '@etcd-kloset/testing';
import { setTimeout as sleep } from 'node:timers/promises';
import { rankSnapshotSources } from './choose-members.ts';
import { type EtcdClient } from './client.ts';
import { connectEtcd } from './connect-etcd.ts';
import { type EtcdConnection } from './connection-settings.ts';
import { type WatchedRevision, type WatchOptions } from './watch-member.ts';

const MIB = 1024 * 1024;

const clients: EtcdClient[] = [];

async function connect(cluster: EtcdCluster, options: Partial<EtcdConnection> = {}): Promise<EtcdClient> {
  const client = await connectEtcd({ endpoints: cluster.endpoints, commandTimeoutMs: 2000, ...options });
  clients.push(client);
  return client;
}

afterEach(() => {
  for (const client of clients.splice(0)) client.close();
});

/** Consumes a watch step by step. */
class Follower {
  readonly #watch: AsyncGenerator<WatchedRevision, void>;
  #last: bigint;

  constructor(client: EtcdClient, options: WatchOptions) {
    this.#watch = client.watch(options);
    this.#last = options.from - 1n;
  }

  /** Reads up to this revision and asserts that each revision arrives exactly once. */
  async reach(revision: bigint): Promise<void> {
    while (this.#last < revision) {
      const { value, done } = await this.#watch.next();
      if (done === true) throw new Error('the watch has ended');
      if (value.rows.length === 0) continue;
      expect(value.revision).toBe(this.#last + 1n);
      this.#last = value.revision;
    }
  }

  async stop(): Promise<void> {
    await this.#watch.return();
  }
}

await describeWith(requireEtcd(), 'a watch of a cluster of three', () => {
  let cluster: EtcdCluster;

  beforeAll(async () => {
    cluster = await EtcdCluster.start({ members: 3, flags: ['--election-timeout=1000'] });
  });

  afterAll(() => cluster.stop());

  /** Returns the member that a watch will choose first, and a writer connected to another member. */
  async function watched(client: EtcdClient): Promise<{ member: EtcdMember; writer: Writer }> {
    const [best] = await rankSnapshotSources(client);
    const index = cluster.members.findIndex(({ name }) => name === best!.member.name);
    return { member: cluster.members[index]!, writer: await cluster.createClient((index + 1) % 3) };
  }

  async function put(writer: Writer, times = 20): Promise<bigint> {
    let revision = 0n;
    for (let i = 0; i < times; i++) revision = await writer.put(`key-${i}`, 'value');
    return revision;
  }

  it('resumes at another member when the first one dies', async () => {
    const client = await connect(cluster);
    const { member, writer } = await watched(client);
    const follower = new Follower(client, { from: (await client.linearizableRevision()) + 1n });
    await follower.reach(await put(writer));
    await member.kill();
    await follower.reach(await put(writer));
    await member.start();
    await follower.stop();
  });

  it('resumes at another member when the first one hangs', async () => {
    const client = await connect(cluster);
    const { member, writer } = await watched(client);
    const from = (await client.linearizableRevision()) + 1n;
    const follower = new Follower(client, { from, lagTimeoutMs: 500 });
    await follower.reach(await put(writer));
    member.pause();
    try {
      await follower.reach(await put(writer));
    } finally {
      member.resume();
    }
    await follower.stop();
  });

  it('survives a period without a leader', async () => {
    const client = await connect(cluster);
    const { member, writer } = await watched(client);
    const follower = new Follower(client, { from: (await client.linearizableRevision()) + 1n });
    await follower.reach(await put(writer));
    const others = cluster.members.filter((each) => each !== member);
    await Promise.all(others.map((each) => each.kill()));
    const next = follower.reach((await client.status(member.endpoint)).revision + 1n);
    while ((await client.status(member.endpoint)).leader !== undefined) await sleep(50);
    await Promise.all(others.map((each) => each.start()));
    await put(await cluster.createClient(0), 1);
    await next;
    await follower.stop();
  });
});

for (const version of ETCD_VERSIONS) {
  await describeWith(requireEtcd(version), `a watch of an etcd ${version}`, () => {
    let cluster: EtcdCluster;
    let writer: Writer;

    beforeAll(async () => {
      cluster = await EtcdCluster.start({ version });
      writer = await cluster.createClient();
    });

    afterAll(() => cluster.stop());

    // The client's flow control does not depend on the version, so the same tests against etcd 3.5 cover it.
    const sendsLargeBacklogs = version === '3.5' || isExtendedRun();

    it('reports the compaction revision if its start is compacted', async () => {
      await writer.put('key', '1');
      const { revision: deleted } = await writer.delete('key');
      const last = await writer.put('key', '2');
      await writer.compact(deleted, true);
      const client = await connect(cluster);
      // Starting at the compaction revision fails too, because some releases would omit this deletion.
      for (const from of [1n, deleted - 1n, deleted]) {
        await expect(client.watch({ from }).next()).rejects.toMatchObject({
          code: 'etcd.compacted',
          retryable: false,
          context: { compactRevision: Number(deleted) },
        });
      }
      await new Follower(client, { from: last }).reach(last);
    });

    if (sendsLargeBacklogs)
      it('applies back-pressure through its window while the consumer is paused', async () => {
        const client = await connect(cluster, { windowBytes: MIB });
        const first = await writer.put('large', Buffer.alloc(MIB));
        const follower = new Follower(client, { from: first });
        await follower.reach(first);
        const before = await sentBytes(cluster);
        let last = first;
        for (let i = 0; i < 20; i++) last = await writer.put('large', Buffer.alloc(MIB));
        const held = (await sentBytes(cluster)) - before;
        expect(held).toBeLessThan(5 * MIB);
        await follower.reach(last);
        expect((await sentBytes(cluster)) - before).toBeGreaterThan(20 * MIB);
        await follower.stop();
      });

    it('can start at the compaction revision when that is allowed', async () => {
      const from = await writer.put('key', 'at the compaction');
      await writer.compact(from, true);
      await new Follower(await connect(cluster), { from, mayStartAtCompaction: true }).reach(from);
    });

    it('receives a revision that is longer than the request limit of etcd in one message', async () => {
      const keys = Array.from({ length: 40 }, (_, number) => `long/${number}/${'k'.repeat(100_000)}`);
      let last = 0n;
      for (const key of keys) last = await writer.put(key, '');
      const follower = new Follower(await connect(cluster), { from: last });
      await follower.reach(last);
      const before = await sentWatchMessages(cluster);
      await follower.reach((await writer.delete('long/', 'long0')).revision);
      expect((await sentWatchMessages(cluster)) - before).toBe(1);
      await follower.stop();
    });

    if (sendsLargeBacklogs)
      it('catches up in fragments when the backlog exceeds the longest accepted message', async () => {
        const from = await writer.put('large', '');
        for (let i = 0; i < 66; i++) await writer.put('large', Buffer.alloc(MIB));
        const follower = new Follower(await connect(cluster), { from });
        await follower.reach(from + 66n);
        for (let i = 0; i < 3; i++) await follower.reach(await writer.put('key', 'afterwards'));
        await follower.stop();
      });

    it('fails when the cluster was recreated', async () => {
      const follower = new Follower(await connect(cluster), { from: await writer.put('key', 'old') });
      const last = await writer.put('key', 'old');
      await follower.reach(last);
      const [member] = cluster.members as [EtcdMember];
      await member.kill();
      await member.removeData();
      await member.start({ extraFlags: ['--initial-cluster', `${member.name}=${member.peerUrl}`] });
      await expect(follower.reach(last + 1n)).rejects.toMatchObject({ code: 'etcd.restored' });
    });

    it('is cancelled by its signal or by closing the client', async () => {
      const client = await connect(cluster);
      const from = (await client.linearizableRevision()) + 1n;
      const controller = new AbortController();
      const stopped = client.watch({ from, signal: controller.signal }).next();
      const closed = client.watch({ from }).next();
      const ends = [stopped, closed].map((each) =>
        expect(each).rejects.toMatchObject({ code: 'etcd.cancelled' }),
      );
      await sleep(100);
      controller.abort();
      await ends[0];
      client.close();
      await ends[1];
    });
  });

  await describeWith(requireEtcd(version), `a watch of an etcd ${version} with one-second tokens`, () => {
    let cluster: EtcdCluster;

    beforeAll(async () => {
      const flags = ['--auth-token=simple', '--auth-token-ttl=1'];
      cluster = await EtcdCluster.start({ version, auth: true, tls: 'server', flags });
    });

    afterAll(() => cluster.stop());

    it('renews the token when it starts and after a restart of the member', async () => {
      const auth = { user: ROOT.name, password: ROOT.password };
      const client = await connect(cluster, { auth, tls: { caFile: cluster.certificates!.ca } });
      const writer = await cluster.createClient();
      const from = await writer.put('key', '1');
      const first = new Follower(client, { from });
      await first.reach(from);
      await sleep(2500);
      const second = new Follower(client, { from });
      for (const each of [first, second]) await each.reach(await writer.put('key', '2'));
      await cluster.members[0]!.kill();
      await cluster.members[0]!.start();
      for (const each of [first, second]) {
        await each.reach(await writer.put('key', '3'));
        await each.stop();
      }
    });
  });
}

/** Reads from the first member's metrics how many bytes it has sent to clients. */
async function sentBytes(cluster: EtcdCluster): Promise<number> {
  const metrics = await (await fetch(`${cluster.endpoints[0]}/metrics`)).text();
  return Number(/^etcd_network_client_grpc_sent_bytes_total (\S+)$/m.exec(metrics)![1]);
}

async function sentWatchMessages(cluster: EtcdCluster): Promise<number> {
  const metrics = await (await fetch(`${cluster.endpoints[0]}/metrics`)).text();
  return Number(/^grpc_server_msg_sent_total\{grpc_method="Watch",[^}]*\} (\S+)$/m.exec(metrics)![1]);
}
