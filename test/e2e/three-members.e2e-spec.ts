import { backupCluster } from '@etcd-kloset/backup';
import { openSnapshot, restoreToFile } from '@etcd-kloset/restore';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import path from 'node:path';
import {
  describeWith,
  EtcdCluster,
  type EtcdMember,
  READER,
  requireEtcd,
  RestoredEtcd,
  ROOT,
  type EtcdClient,
} from '@etcd-kloset/testing';
import { makeTestStore, type TestStore } from './support/test-store.ts';

await describeWith(requireEtcd('3.5'), 'a cluster of three members and a learner', (tools) => {
  let at: TestStore;
  let cluster: EtcdCluster;
  let client: EtcdClient;
  const warnings: string[] = [];

  const connection = () => ({
    endpoints: cluster.endpoints,
    tls: {
      caFile: cluster.certificates!.ca,
      certFile: cluster.clientCertificate!.cert,
      keyFile: cluster.clientCertificate!.key,
    },
    auth: { user: ROOT.name, password: ROOT.password },
    // Long timeouts cost little: a stopped member refuses connections at once. Only a paused member or one
    // without a quorum makes the client wait.
    dialTimeoutMs: 30_000,
    commandTimeoutMs: 30_000,
  });
  const backup = (options: Partial<Parameters<typeof backupCluster>[0]> = {}): Promise<SnapshotSummary> => {
    warnings.length = 0;
    return backupCluster({
      store: at.store,
      ring: at.owner,
      cluster: 'three',
      connection: connection(),
      warn: (sentence) => warnings.push(sentence),
      ...options,
    });
  };
  const answers = ({ hashKV }: SnapshotSummary) =>
    hashKV.map(({ member, equal }) => `${member} ${equal}`).sort();

  beforeAll(async () => {
    at = await makeTestStore();
    cluster = await EtcdCluster.start({ members: 3, learners: 1, tls: 'mutual', auth: true });
    client = await cluster.createClient();
    // 24 MB.
    const value = 'v'.repeat(20_000);
    for (let i = 0; i < 1200; i += 60)
      await client.txn(Array.from({ length: 60 }, (_, k) => ({ key: `/k/${i + k}`, value })));
  });
  afterAll(async () => {
    await cluster.stop();
    await at.remove();
  });

  it('is read from a Raft follower and verified by every voter, with a client certificate and a password', async () => {
    let leader: number | undefined;
    let summary: SnapshotSummary;
    // Repeat if the leader changed, which can happen on a busy machine.
    do {
      leader = await cluster.waitForLeaderIndex();
      summary = await backup();
    } while ((await cluster.waitForLeaderIndex()) !== leader);
    expect(summary.proof).toBe('proven');
    expect(answers(summary)).toEqual(['member-1 true', 'member-2 true', 'member-3 true']);
    expect(summary.etcd.member).not.toBe(cluster.members[leader!]!.name);
    expect(summary.etcd.members.filter(({ learner }) => learner)).toHaveLength(1);
    expect(summary.hashKV.filter(({ source }) => source).map(({ member }) => member)).toEqual([
      summary.etcd.member,
    ]);

    const restored = await restoreToFile(
      await openSnapshot(at.store, at.owner, summary.id),
      path.join(at.folder, 'three.db'),
    );
    const again = await RestoredEtcd.fromFile(tools, restored.file);
    await again.stop();
  });

  it('is verified by the other two voters when one is stopped, with a warning that names it', async () => {
    const stopped = await aFollower();
    await stopped.stop();
    const summary = await backup();
    expect(summary.proof).toBe('proven');
    expect(summary.hashKV).toHaveLength(2);
    expect(warnings.join('\n')).toContain(stopped.name);
    await stopped.start();
  });

  it('is read from another member when one is paused', async () => {
    const frozen = await aFollower();
    frozen.pause();
    try {
      const summary = await backup({ connection: { ...connection(), dialTimeoutMs: 3000 } });
      expect(summary.proof).toBe('proven');
      expect(summary.etcd.member).not.toBe(frozen.name);
    } finally {
      frozen.resume();
    }
  });

  it('is read from another member when the source dies during the stream', async () => {
    let source: EtcdMember | undefined;
    let killed: Promise<void> | undefined;
    const summary = await backup({
      note: (sentence) => {
        source ??= cluster.members.find(({ name }) => sentence.startsWith(`reading member ${name} `));
      },
      // Kill the source at the first bytes, while most of the snapshot has not been sent yet.
      progress: (progress) => {
        if (killed !== undefined || progress.stage !== 'stream') return;
        expect(progress.bytes).toBeLessThan(progress.expected! / 2);
        killed = source!.kill();
      },
    });
    await killed;
    expect(summary.etcd.member).not.toBe(source!.name);
    expect(summary.proof).toBe('proven');
    expect(warnings.join('\n')).toContain(`${source!.name} could not be read`);
    await source!.start();
  });

  // Authentication by password needs a quorum, so this test uses only the client certificate.
  it('gets an unverified backup when it has no quorum', async () => {
    const [one, two] = cluster.members.slice(0, 3).filter((_, i) => i > 0);
    await one!.stop();
    await two!.stop();
    const { auth: _, ...certificateOnly } = connection();
    const summary = await backup({ connection: { ...certificateOnly, commandTimeoutMs: 2000 } });
    expect(summary.proof).toBe('unproven');
    expect(warnings.join('\n')).toContain('no quorum');
    await Promise.all([one!.start({ until: 'serving' }), two!.start({ until: 'serving' })]);
    await Promise.all([one!.waitUntil('healthy'), two!.waitUntil('healthy')]);
  });

  it('reports a wrong password and missing permissions with different error codes', async () => {
    const nobody = await cluster.certificates!.client('nobody');
    const tls = { caFile: cluster.certificates!.ca, certFile: nobody.cert, keyFile: nobody.key };
    const nobodys = { endpoints: cluster.endpoints, tls };
    await expect(
      backup({ connection: { ...nobodys, auth: { user: 'root', password: 'wrong' } } }),
    ).rejects.toMatchObject({
      code: 'etcd.auth',
    });
    await expect(
      backup({ connection: { ...nobodys, auth: { user: READER.name, password: READER.password } } }),
    ).rejects.toMatchObject({ code: 'etcd.permission-denied' });
  });

  async function aFollower() {
    const leader = await cluster.waitForLeaderIndex();
    return cluster.members[leader === 0 ? 1 : 0]!;
  }
});
