import { readFileSync } from 'node:fs';
import path from 'node:path';
import {
  describeWith,
  EtcdCluster,
  fillEtcdWithKubeObjects,
  requireEtcd,
  type KeyValue,
} from '@etcd-kloset/testing';
import { scanInSlices, ScratchFolder } from '../testing/scanned-file.ts';
import { type KubernetesFindings } from './scan-result.ts';

const REGISTRY = '/registry';
/** Stays below etcd's limit of operations per transaction. */
const MOST_WRITES = 100;

await describeWith(requireEtcd(), 'the etcd of a Kubernetes cluster', () => {
  const clusters: EtcdCluster[] = [];
  let scratch: ScratchFolder;
  let objects: readonly KeyValue[];

  async function start(): Promise<EtcdCluster> {
    const cluster = await EtcdCluster.start();
    clusters.push(cluster);
    return cluster;
  }

  async function findings(cluster: EtcdCluster): Promise<KubernetesFindings | undefined> {
    const file = path.join(scratch.folder, `${clusters.length}.db`);
    await cluster.etcdctl(['snapshot', 'save', file]);
    const { analysis } = scanInSlices(scratch, readFileSync(file), undefined, { trailer: true });
    if (!analysis.decoded) throw new Error(analysis.reason);
    return analysis.kubernetes;
  }

  beforeAll(async () => {
    scratch = new ScratchFolder();
    const client = await (await start()).createClient();
    await fillEtcdWithKubeObjects(client, { scale: 0.005, encryptSecrets: true });
    objects = (await client.range('\0', { rangeEnd: '\0' })).kvs;
  });
  afterAll(async () => {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
    scratch.remove();
  });

  it.each([REGISTRY, '/kubernetes.io', '/own', '/clusters/prod'])(
    'is recognised under the prefix %s, including all its encrypted values',
    async (prefix) => {
      const cluster = await start();
      const client = await cluster.createClient();
      await client.put('/clusters/notes', 'of another program');
      // Write the encrypted values first, because they reveal the least about the prefix.
      const writes = objects
        .map(({ key, value }) => ({ key: key.toString().replace(REGISTRY, prefix), value }))
        .sort((a, b) => a.value.indexOf('k8s:enc:') - b.value.indexOf('k8s:enc:'))
        .reverse();
      for (let at = 0; at < writes.length; at += MOST_WRITES)
        await client.txn(writes.slice(at, at + MOST_WRITES));
      await client.delete(writes[0]!.key);
      const secrets = writes.filter(({ value }) => value.toString('latin1').startsWith('k8s:enc:'));
      expect(secrets.length).toBeGreaterThan(5);
      expect(await findings(cluster)).toEqual({
        keys: writes.length + 1,
        prefixes: [prefix],
        encrypted: [{ provider: 'aescbc', key: 'key1', resources: ['secrets'], values: secrets.length }],
      });
    },
  );
});
