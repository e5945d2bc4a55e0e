import { EtcdCluster } from '../etcd/etcd-cluster.ts';
import { describeWith } from '../tools/describe-with.ts';
import { requireEtcd, requireKubeApiserver } from '../tools/require-tools.ts';
import { simulateHourOfKubeActivity } from './churn-kube.ts';
import { fillEtcdWithKubeObjects } from './fill-kube.ts';
import { KubeApiserver } from './kube-apiserver.ts';

await describeWith(
  Promise.all([requireKubeApiserver(), requireEtcd()]),
  'an etcd filled with Kubernetes-like data',
  ([program]: [string, unknown]) => {
    it('can be read by kube-apiserver after an hour of churn', async () => {
      const cluster = await EtcdCluster.start();
      try {
        const client = await cluster.createClient();
        const state = await fillEtcdWithKubeObjects(client, { scale: 0.01 });
        await simulateHourOfKubeActivity(client, state);
        // The API server becomes ready only after it has read every built-in object.
        const kube = await KubeApiserver.start(program, { etcd: cluster.endpoints });
        const { items } = await kube.client.list('/api/v1/pods');
        await kube.stop();
        expect(items).toHaveLength([...state.pods.values()].flat().length);
      } finally {
        await cluster.stop();
      }
    });
  },
);
