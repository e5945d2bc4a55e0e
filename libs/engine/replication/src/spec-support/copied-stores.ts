import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Store } from '@etcd-kloset/kloset';
import { openStorage, type Storage } from '@etcd-kloset/storage';
import { makeTestStore, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { createStoreWithCopiedKeys } from '../key-files.ts';

/** A source store for one cluster, and an empty target store with the same keys. */
export interface CopiedStores {
  readonly test: TestStore;
  readonly from: Store;
  readonly to: Store;
  readonly toFolder: string;
  remove(): Promise<void>;
}

export async function makeCopiedStores(): Promise<CopiedStores> {
  const test = await makeTestStore();
  const folder = await mkdtemp(path.join(tmpdir(), 'kloset-copy-'));
  const storage = await openStorage(folder);
  const { store } = await createStoreWithCopiedKeys(storage, test.cluster.store, () => undefined);
  return {
    test,
    from: test.cluster.store,
    to: store,
    toFolder: folder,
    async remove() {
      await test.remove();
      await storage.close();
      await rm(folder, { recursive: true });
    },
  };
}

/** Reads all objects of a storage as base64, by name. */
export async function readAllObjects(storage: Storage): Promise<Map<string, string>> {
  const objects = new Map<string, string>();
  for await (const { name } of storage.list('')) {
    objects.set(name, (await storage.get(name)).toString('base64'));
  }
  return objects;
}
