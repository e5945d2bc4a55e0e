import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { openStorage, type Storage } from '@etcd-kloset/storage';
import { type NewStore, newStore } from '../../testing/new-store.ts';

/** A store in a temporary folder of its own. */
export interface TestStore extends NewStore {
  readonly folder: string;
  readonly storage: Storage;
  remove(): Promise<void>;
}

/** @param wrap wraps the storage that the store uses */
export async function makeTestStore<S extends Storage = Storage>(
  wrap: (storage: Storage) => S = (storage) => storage as S,
): Promise<TestStore & { readonly storage: S }> {
  const folder = await mkdtemp(path.join(tmpdir(), 'kloset-check-'));
  const storage = wrap(await openStorage(folder));
  const createdStore = await newStore(storage);
  const remove = async (): Promise<void> => {
    await storage.close();
    await rm(folder, { recursive: true });
  };
  return { ...createdStore, folder, storage, remove };
}
