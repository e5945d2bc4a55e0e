import path from 'node:path';
import { backupCluster } from '@etcd-kloset/backup';
import { openSnapshot, restoreToFile } from '@etcd-kloset/restore';
import { checkStore, type SnapshotSummary } from '@etcd-kloset/kloset';
import {
  describeWith,
  EtcdCluster,
  requireEtcd,
  RestoredEtcd,
  run,
  type EtcdClient,
} from '@etcd-kloset/testing';
import { makeTestStore, type TestStore } from './support/test-store.ts';

await describeWith(requireEtcd('3.5'), 'a live cluster', (tools) => {
  let at: TestStore;
  let cluster: EtcdCluster;
  let client: EtcdClient;
  const file = (name: string) => path.join(at.folder, name);

  const backup = (options: Partial<Parameters<typeof backupCluster>[0]> = {}): Promise<SnapshotSummary> =>
    backupCluster({
      store: at.store,
      ring: at.owner,
      cluster: 'prod',
      connection: { endpoints: cluster.endpoints },
      ...options,
    });

  beforeAll(async () => {
    at = await makeTestStore();
    cluster = await EtcdCluster.start();
    client = await cluster.createClient();
  });
  afterAll(async () => {
    await cluster.stop();
    await at.remove();
  });

  it('is restored with the same status hash, revision and HashKV', async () => {
    for (let i = 0; i < 200; i++)
      await client.put(`/registry/pods/default/pod-${i % 60}`, `status ${i} `.repeat(50));
    await client.delete('/registry/pods/default/pod-7');
    const lease = await client.grantLease(3600);
    await client.put('/registry/events/default/e1', 'an event', lease);
    await client.compact(100n, true);
    await client.put('/other/key', 'x'.repeat(200_000));
    const before = await client.hashKV();

    const summary = await backup();
    expect(summary).toMatchObject({ proof: 'proven', encoding: 'rows', compactRevision: 100 });
    expect(BigInt(summary.revision)).toBe((await client.status()).revision);

    const saved = file('etcdctl.db');
    await cluster.etcdctl(['snapshot', 'save', saved]);
    const original = await readStatus(saved);
    const restored = await restoreToFile(
      await openSnapshot(at.store, at.owner, summary.id),
      file('restored.db'),
    );
    const ours = await readStatus(restored.file);
    expect({ hash: ours.hash, revision: ours.revision, totalKey: ours.totalKey }).toEqual({
      hash: original.hash,
      revision: original.revision,
      totalKey: original.totalKey,
    });
    expect(ours.hash).toBe(summary.statusHash);

    const again = await RestoredEtcd.fromFile(tools, restored.file);
    try {
      const after = await again.client.hashKV(BigInt(summary.revision));
      expect(after.hash).toBe(before.hash);
      expect(after.hash).toBe(summary.hashKV[0]!.hash);
      const { kvs } = await again.client.range('/registry/events/default/e1');
      expect(kvs[0]!.lease).toBe(lease);
      await again.client.put('/written/after', 'the restored etcd takes writes');
    } finally {
      await again.stop();
    }
  });

  it('gets verified backups during concurrent writes, compactions and lease changes', async () => {
    const life = { over: false };
    let writes = 0;
    const writer = (async () => {
      while (!life.over) {
        const lease = await client.grantLease(600);
        await client.txn([
          { key: `/registry/pods/default/pod-${writes % 300}`, value: `status ${writes} `.repeat(100) },
          { key: `/registry/events/default/e-${writes}`, value: 'event'.repeat(20), lease },
        ]);
        if (writes % 10 === 9) await client.delete(`/registry/events/default/e-${writes - 5}`);
        if (writes % 25 === 24) await client.revokeLease(lease);
        const { revision } = await client.status();
        if (writes % 100 === 99 && revision > 4000n)
          await client.compact(revision - 2000n, writes % 200 === 199);
        writes++;
      }
    })();
    const proofs: string[] = [];
    for (let i = 0; i < 3; i++) {
      const { proof, proofReason } = await backup();
      proofs.push(`${proof} ${proofReason ?? ''}`.trim());
    }
    life.over = true;
    await writer;
    expect(proofs).toEqual(Array.from({ length: 3 }, () => 'proven'));
    expect(writes).toBeGreaterThan(20);
    // The check recomputes the HashKV of each snapshot, including revisions that etcd has since compacted.
    const result = await checkStore(at.store, { ring: at.owner, readData: true });
    expect(result).toMatchObject({ sound: true, problems: [], warnings: [] });
  });

  it('gets a verified backup when it was compacted at its newest revision', async () => {
    const { revision } = await client.status();
    await client.compact(revision, true);
    expect(await backup()).toMatchObject({ proof: 'proven', compactRevision: Number(revision) });
    await client.put('/k', 'goes on');
  });

  it('gets an unverified backup with proof mode none, and a verified one with mode source', async () => {
    expect(await backup({ proof: 'none' })).toMatchObject({ proof: 'unproven', hashKV: [] });
    // In a single-member cluster, the source alone is a quorum.
    expect(await backup({ proof: 'source' })).toMatchObject({ proof: 'proven' });
  });

  async function readStatus(snapshot: string): Promise<{ hash: number; revision: number; totalKey: number }> {
    const { stdout } = await run(tools.etcdutl!, ['snapshot', 'status', snapshot, '-w', 'json']);
    return JSON.parse(stdout) as { hash: number; revision: number; totalKey: number };
  }
});
