import {
  type Cluster,
  createOwnerRing,
  decryptMasterKeysAsOwner,
  openStore,
  readOwnerSecrets,
} from '@etcd-kloset/kloset';
import { openStorage } from '@etcd-kloset/storage';
import { type ServicesStore } from './services/test-store.ts';

/** Opens a store with its owner key. The caller closes its storage. */
export async function openAsOwner({
  folder,
  identityFile,
}: Pick<ServicesStore, 'folder' | 'identityFile'>): Promise<Pick<Cluster, 'store' | 'ring'>> {
  const store = await openStore(await openStorage(folder));
  const secrets = await readOwnerSecrets(
    { identityFiles: [identityFile], passphraseFiles: [] },
    () => undefined,
  );
  return { store, ring: createOwnerRing(await decryptMasterKeysAsOwner(store, secrets)) };
}
