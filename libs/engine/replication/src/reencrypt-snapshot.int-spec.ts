import { backupCluster } from '@etcd-kloset/backup';
import { makeTestStore, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { openSnapshot } from '@etcd-kloset/restore';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { reencryptSnapshot } from './reencrypt-snapshot.ts';

await describeWith(requireEtcd('3.5'), 'a re-encrypted copy of an incremental snapshot', () => {
  let etcd: EtcdCluster;
  let source: TestStore;
  let target: TestStore;
  beforeAll(async () => {
    [etcd, source, target] = await Promise.all([EtcdCluster.start(), makeTestStore(), makeTestStore()]);
  });
  afterAll(() => Promise.all([etcd.stop(), source.remove(), target.remove()]));

  it('is a verified full snapshot with the same content', async () => {
    const client = await etcd.createClient();
    const backUp = () =>
      backupCluster({
        store: source.cluster.store,
        ring: source.ring,
        cluster: 'prod',
        fullEveryMs: 86_400_000,
        connection: { endpoints: etcd.endpoints },
      });
    for (let i = 0; i < 20; i++) await client.put(`/k/${i}`, 'old');
    const full = await backUp();
    await client.compact(await client.put('/k/1', 'new', await client.grantLease(1234)), true);
    await client.delete('/k/2');
    const { id, basis, statusHash } = await backUp();
    expect(basis?.full).toBe(full.id);

    const snapshot = await openSnapshot(source.cluster.store, source.ring, id);
    const copy = await reencryptSnapshot({ snapshot, to: target.cluster.store, ring: target.ring });
    expect(copy).toMatchObject({ proof: 'proven', statusHash, basis: undefined });
  });
});
