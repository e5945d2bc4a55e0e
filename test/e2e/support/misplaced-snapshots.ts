import { cp, rm, utimes } from 'node:fs/promises';
import path from 'node:path';
import {
  clusterByName,
  encryptRecord,
  newTimestampedId,
  openCredentialFile,
  openStore,
  putMarkerUnlessValidExists,
  readSnapshot,
  snapshotRecordName,
} from '@etcd-kloset/kloset';
import { openStorage } from '@etcd-kloset/storage';
import { type BackedUpCluster } from './backed-up-cluster.ts';
import { runJson } from './command.ts';

const DAY_MS = 86_400_000;

/** Stores a snapshot again under tomorrow's date, as a host with a wrong clock would. Returns the new id. */
export async function misdateLatest(cluster: BackedUpCluster, id: string): Promise<string> {
  return storeAgain(cluster, id, cluster.store.writerKeyFile, new Date(Date.now() + DAY_MS));
}

/** Revokes the writer key, gives the services a new one, and then stores a snapshot with the old key. */
export async function storeWithRevokedKey(cluster: BackedUpCluster, id: string): Promise<void> {
  const { folder, identityFile, writerKeyFile } = cluster.store;
  const oldKey = path.join(cluster.folder, 'old.key');
  await cp(writerKeyFile, oldKey);
  const owner = ['--store', folder, '--key-file', identityFile];
  await runJson(['keys', 'rotate', ...owner]);
  await rm(writerKeyFile);
  await runJson(['keys', 'writer', ...owner, '--output', writerKeyFile]);
  await storeAgain(cluster, id, oldKey, new Date(Date.now() + DAY_MS));
}

/** Marks a snapshot as forgotten. `forget` refuses the newest one, but it becomes the newest if later ones are lost. */
export async function markForgotten({ name, store, folder }: BackedUpCluster, id: string): Promise<void> {
  const keyFile = path.join(folder, 'maintenance.key');
  await runJson([
    'keys',
    'maintenance',
    '--store',
    store.folder,
    '--key-file',
    store.identityFile,
    '--output',
    keyFile,
  ]);
  const storage = await openStorage(store.folder);
  try {
    const opened = await openStore(storage);
    const ring = await openCredentialFile(opened, keyFile, 'keeper', () => undefined);
    await putMarkerUnlessValidExists(clusterByName(opened, ring, name), 'forgotten', id, {}, new Date());
  } finally {
    await storage.close();
  }
}

async function storeAgain(
  { name, store: { folder } }: BackedUpCluster,
  id: string,
  keyFile: string,
  time: Date,
): Promise<string> {
  const storage = await openStorage(folder);
  try {
    const store = await openStore(storage);
    const cluster = clusterByName(
      store,
      await openCredentialFile(store, keyFile, 'writer', () => undefined),
      name,
    );
    const { record, summary, snapshotMap } = await readSnapshot(cluster, id);
    const copy = { ...summary, id: newTimestampedId(time), time: time.toISOString(), parent: id };
    const object = snapshotRecordName(cluster.id, copy.id);
    await storage.put(
      object,
      encryptRecord(cluster.ring, cluster.id, copy, snapshotMap, record.neededObjects),
    );
    await utimes(path.join(folder, object), time, time);
    return copy.id;
  } finally {
    await storage.close();
  }
}
