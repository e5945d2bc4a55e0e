import { rankSnapshotSources, connectEtcd, EtcdError } from '@etcd-kloset/etcd';
import { describeWith, EtcdCluster, requireEtcd, TcpProxy } from '@etcd-kloset/testing';
import { requestMemberHashes } from './member-hashes.ts';

await describeWith(requireEtcd('3.5'), 'a member that is asked for its hash', () => {
  let cluster: EtcdCluster;
  let proxy: TcpProxy;
  beforeAll(async () => {
    cluster = await EtcdCluster.start();
    proxy = await TcpProxy.start(Number(cluster.members[0]!.address.split(':')[1]));
  });
  afterAll(async () => {
    await proxy.close();
    await cluster.stop();
  });

  it('answers over a new connection if a proxy has dropped the old one', async () => {
    const revision = await (await cluster.createClient()).put('key', 'value');
    const client = await connectEtcd({ endpoints: [`127.0.0.1:${proxy.port}`], onlyEndpoints: true });
    try {
      const ranked = await rankSnapshotSources(client);
      // Simulate a firewall that has forgotten an idle connection and resets it when the next bytes arrive.
      proxy.resetAfterBytes(1);
      const [asked] = await requestMemberHashes({
        client,
        source: ranked[0]!.member,
        ranked,
        revision: Number(revision),
        snapshotStartMs: Date.now(),
        getCompactRevision: () => Promise.resolve(0),
        scope: 'all',
      });
      expect(asked!.answer).toMatchObject({ revision });
    } finally {
      client.close();
    }
  });
});

await describeWith(requireEtcd('3.5'), 'the voters of a cluster', () => {
  let cluster: EtcdCluster;
  beforeAll(async () => {
    cluster = await EtcdCluster.start({ members: 3 });
  });
  afterAll(() => cluster.stop());

  it('are asked one at a time, the source member first and the leader last', async () => {
    const writer = await cluster.createClient(await cluster.waitForLeaderIndex());
    for (let i = 0; i < 200; i++) await writer.put(`key-${i}`, 'value '.repeat(5000));
    const revision = await writer.put('key', 'value');
    // After a compaction at the snapshot's own revision, each member has to be asked twice.
    await writer.compact(revision, true);
    const client = await connectEtcd({ endpoints: cluster.endpoints });
    try {
      const ranked = await rankSnapshotSources(client);
      const leader = ranked.find(({ member, status }) => status!.leader === member.id)!.member;
      const source = ranked[1]!.member;
      const order: string[] = [];
      let hashing = 0;
      const answers = await requestMemberHashes({
        client: {
          hashKV: async (member, at) => {
            order.push(member.id);
            expect(++hashing).toBe(1);
            try {
              return await client.hashKV(member, at);
            } finally {
              hashing--;
            }
          },
        },
        source,
        ranked,
        revision: Number(revision),
        snapshotStartMs: Date.now(),
        getCompactRevision: () => Promise.resolve(Number(revision)),
        scope: 'all',
      });
      const round = [source.id, ranked[0]!.member.id, leader.id];
      expect(order).toEqual([...round, ...round]);
      const hashes = answers.map(({ answer }) => (answer instanceof EtcdError ? answer : answer.hash));
      expect(hashes).toEqual(Array(3).fill(hashes[0]));
      expect(answers.map(({ answer }) => answer)).toEqual(
        Array(3).fill(expect.objectContaining({ revision, compactRevision: revision })),
      );
    } finally {
      client.close();
    }
  });
});
