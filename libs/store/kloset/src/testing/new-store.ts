import { type Storage } from '@etcd-kloset/storage';
import { createStore } from '../open/open-store.ts';
import { createMasterBundle, type MasterBundle, createOwnerRing } from '../keys/master-bundle.ts';
import { KEY_FOLDER, keyFileName, encryptMasterKeys } from '../keys/key-file.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { type Store } from '../store/store.ts';

/** A new store and its owner's keys. */
export interface NewStore {
  readonly store: Store;
  readonly bundle: MasterBundle;
  readonly ring: KeyRing;
}

/**
 * Creates a store for a test.
 *
 * @param owner the recipient or passphrase of its key file. Default: a passphrase with a very low scrypt cost
 */
export async function newStore(
  storage: Storage,
  owner: Parameters<typeof encryptMasterKeys>[1] = { passphrase: 'open sesame', workFactor: 4 },
): Promise<NewStore> {
  const bundle = createMasterBundle();
  const encryptedMasterKeys = await encryptMasterKeys(bundle, owner);
  const keyFile = {
    name: KEY_FOLDER + keyFileName('owner', encryptedMasterKeys),
    bytes: encryptedMasterKeys,
  };
  return {
    store: await createStore(storage, bundle.store, [keyFile]),
    bundle,
    ring: createOwnerRing(bundle),
  };
}
