import { connectEtcd } from '@etcd-kloset/etcd';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { readSampledLeases } from './sampled-leases.ts';

await describeWith(requireEtcd(), 'a sample from a listing without leases', () => {
  let etcd: EtcdCluster;
  beforeAll(async () => {
    etcd = await EtcdCluster.start();
  });
  afterAll(() => etcd.stop());

  it('gets its leases from etcd, and tolerates a truncated key', async () => {
    const writer = await etcd.createClient();
    await writer.put('/config', 'value');
    const revision = await writer.put('/leader', 'value', await writer.grantLease(600));
    const sample = ['/config', '/leader', '/trunc'].map((key) => ({
      key: Buffer.from(key),
      createRevision: 2,
      isLeased: false,
    }));
    const client = await connectEtcd({ endpoints: etcd.endpoints });
    const completed = await readSampledLeases(client, sample, Number(revision), []).finally(() =>
      client.close(),
    );
    expect(completed.map(({ isLeased }) => isLeased)).toEqual([false, true, false]);
  });
});
