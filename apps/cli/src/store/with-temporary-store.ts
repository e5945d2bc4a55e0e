import {
  createMasterBundle,
  createOwnerRing,
  createStore,
  type KeyRing,
  type Store,
} from '@etcd-kloset/kloset';
import { withPlaintextFolder } from '@etcd-kloset/restore';
import { openStorage } from '@etcd-kloset/storage';

/**
 * Runs `work` with a new store, and removes it afterwards. The store has no key file, so nobody can decrypt what a killed
 * process leaves behind.
 */
export function withTemporaryStore<Result>(
  work: (store: Store, ring: KeyRing) => Promise<Result>,
): Promise<Result> {
  return withPlaintextFolder(async (folder) => {
    const storage = await openStorage(folder);
    try {
      const masterKeys = createMasterBundle();
      return await work(await createStore(storage, masterKeys.store, []), createOwnerRing(masterKeys));
    } finally {
      await storage.close();
    }
  });
}
