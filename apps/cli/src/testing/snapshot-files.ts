import { copyFile } from 'node:fs/promises';
import path from 'node:path';
import { EtcdCluster, fillEtcdWithKubeObjects, ensureSharedFixtureFolder } from '@etcd-kloset/testing';

export interface SnapshotFiles {
  /** A few keys, so few that bbolt stores the `key` bucket inline. */
  readonly tiny: string;
  /** Kubernetes objects, with encrypted Secrets. */
  readonly kubernetes: string;
}

/** Copies two snapshot files, saved from a real etcd, into a folder. */
export async function copySnapshotFixtures(folder: string): Promise<SnapshotFiles> {
  const fixtureFolder = await ensureSharedFixtureFolder('snapshot-files', createSnapshotFiles);
  const files = { tiny: path.join(folder, 'tiny.db'), kubernetes: path.join(folder, 'kubernetes.db') };
  for (const file of Object.values(files))
    await copyFile(path.join(fixtureFolder, path.basename(file)), file);
  return files;
}

async function createSnapshotFiles(folder: string): Promise<void> {
  const cluster = await EtcdCluster.start();
  const saveSnapshot = (name: string): Promise<unknown> =>
    cluster.etcdctl(['snapshot', 'save', path.join(folder, name)], { member: 0 });
  try {
    const client = await cluster.createClient();
    await client.put('app/a', '1');
    await client.put('app/a', '2');
    await client.put('gone', 'x');
    await client.delete('gone');
    await saveSnapshot('tiny.db');
    await fillEtcdWithKubeObjects(client, { scale: 0.01, encryptSecrets: true });
    await saveSnapshot('kubernetes.db');
  } finally {
    await cluster.stop();
  }
}
