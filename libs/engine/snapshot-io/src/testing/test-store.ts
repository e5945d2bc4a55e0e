import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { clusterByName, type Cluster, type KeyRing, type MasterBundle } from '@etcd-kloset/kloset';
import { newStore } from '@etcd-kloset/kloset/testing';
import { openStorage, type Storage } from '@etcd-kloset/storage';
import { type EncryptionTarget } from '../threads/thread-messages.ts';

/** A store in its own temporary folder, with the owner's keys and one cluster. */
export interface TestStore {
  readonly folder: string;
  readonly storage: Storage;
  readonly bundle: MasterBundle;
  readonly ring: KeyRing;
  readonly cluster: Cluster;
  readonly target: EncryptionTarget;
  remove(): Promise<void>;
}

export async function makeTestStore(): Promise<TestStore> {
  const folder = await mkdtemp(path.join(tmpdir(), 'kloset-store-'));
  const storage = await openStorage(folder);
  const { store, bundle: masterKeyBundle, ring } = await newStore(storage);
  const cluster = clusterByName(store, ring, 'prod');
  return {
    folder,
    storage,
    bundle: masterKeyBundle,
    ring,
    cluster,
    target: { publicKey: ring.dataPublicKey(1), store: ring.store, cluster: cluster.id, epoch: 1 },
    async remove() {
      await storage.close();
      await rm(folder, { recursive: true });
    },
  };
}

/** Binds the methods of a storage, so that a test can spread the result and override some of them. */
export function bindStorageMethods(real: Storage): Storage {
  return {
    url: real.url,
    capabilities: real.capabilities,
    put: (...args) => real.put(...args),
    get: (...args) => real.get(...args),
    stat: (...args) => real.stat(...args),
    list: (...args) => real.list(...args),
    folders: (...args) => real.folders(...args),
    delete: (...args) => real.delete(...args),
    now: () => real.now(),
    close: () => real.close(),
  };
}
