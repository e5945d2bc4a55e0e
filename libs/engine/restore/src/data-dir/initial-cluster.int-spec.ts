import { connectEtcd } from '@etcd-kloset/etcd';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { computeClusterId } from './initial-cluster.ts';

await describeWith(requireEtcd(), 'the computed id of a new cluster', () => {
  it('equals the id that etcd gives it', async () => {
    const flags = ['--initial-cluster-token=a-token'];
    const cluster = await EtcdCluster.start({ members: 2, flags });
    try {
      const client = await connectEtcd({ endpoints: cluster.endpoints });
      client.close();
      const members = new Map(cluster.members.map(({ name, peerUrl }) => [name, [peerUrl]]));
      expect(computeClusterId(members, 'a-token')).toBe(client.clusterId);
    } finally {
      await cluster.stop();
    }
  });
});
