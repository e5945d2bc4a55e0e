import path from 'node:path';
import {
  buildIntoCacheIfMissing,
  simulateHourOfKubeActivity,
  EtcdCluster,
  type EtcdClusterOptions,
  fillEtcdWithKubeObjects,
  run,
} from '@etcd-kloset/testing';

const FLAGS = ['--quota-backend-bytes=8000000000', '--election-timeout=1000'];

/** Starts a cluster on a Kubernetes-like database, which is generated once and then kept in the cache folder. */
export async function startClusterOnKeptDatabase(
  megabytes: number,
  members: number,
  tls?: EtcdClusterOptions['tls'],
): Promise<EtcdCluster> {
  const folder = await buildIntoCacheIfMissing(`kube-${megabytes}mb`, (into) =>
    generateSnapshot(megabytes, path.join(into, 'snapshot.db')),
  );
  return startClusterOnFile(path.join(folder, 'snapshot.db'), members, tls);
}

export async function startClusterOnFile(
  file: string,
  members: number,
  tls?: EtcdClusterOptions['tls'],
): Promise<EtcdCluster> {
  const cluster = await EtcdCluster.start({ members, tls, flags: FLAGS });
  const peers = cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
  for (const member of cluster.members) {
    await member.kill();
    await member.removeData();
    await run(cluster.tools.etcdutl!, [
      ...['snapshot', 'restore', file, '--data-dir', member.dataDir],
      ...['--name', member.name, '--initial-advertise-peer-urls', member.peerUrl, '--initial-cluster', peers],
    ]);
  }
  await Promise.all(cluster.members.map((member) => member.start()));
  return cluster;
}

async function generateSnapshot(megabytes: number, file: string): Promise<void> {
  const cluster = await EtcdCluster.start({ flags: FLAGS });
  try {
    const client = await cluster.createClient();
    await simulateHourOfKubeActivity(
      client,
      await fillEtcdWithKubeObjects(client, { targetBytes: megabytes * 1e6 }),
    );
    await cluster.etcdctl(['snapshot', 'save', file]);
  } finally {
    await cluster.stop();
  }
}
