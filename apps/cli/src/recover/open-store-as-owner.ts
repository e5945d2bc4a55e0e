import { type KeyRing, type Store } from '@etcd-kloset/kloset';
import { type Invocation } from '../commands/command.ts';
import { type recoverOptions } from '../commands/recover.ts';
import { type Source } from '../options/resolve-options.ts';
import { type GivenKeys } from '../store/open-keys-from-options.ts';
import { withStore } from '../store/with-store.ts';
import { UsageError } from '../usage-error.ts';

export interface OwnerStore {
  readonly store: Store;
  readonly ring: KeyRing;
}

/** Opens the store with an owner key, and closes it after `work`. */
export async function withOwnerStore<T>(
  invocation: Invocation<typeof recoverOptions>,
  work: (opened: OwnerStore) => Promise<T>,
): Promise<T> {
  const { store } = invocation.options;
  if (store === undefined) {
    throw new UsageError('--store is required.', 'Give --store STORE, or set ETCD_KLOSET_STORE.');
  }
  const ownersKey = {
    ...invocation,
    options: { ...invocation.options, store, writerKeyFile: undefined, keeperKeyFile: undefined },
    sourceOf: (option: keyof GivenKeys): Source =>
      option === 'identityFile' || option === 'passphraseFile' ? invocation.sourceOf(option) : 'default',
  };
  return withStore<T>(ownersKey, 'decrypt', async (opened, ring) => {
    // This throws if the key cannot decrypt data, before any host is inspected.
    ring.dataPrivateKey(ring.epoch);
    return work({ store: opened, ring });
  });
}
