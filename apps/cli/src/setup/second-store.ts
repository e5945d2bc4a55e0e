/* Inspects and creates the second store of `setup`. Neither needs a key. */
import { requireNoFatalLifecycleRules, type Store } from '@etcd-kloset/kloset';
import { type Invocation } from '../commands/command.ts';
import { type setupOptions } from '../commands/setup.ts';
import { createStoreWithKeysOf, RETRY_TIMEOUT_MS } from '../store/create-store.ts';
import { withStorage } from '../store/with-storage.ts';
import { isMissingFolder, openStoreIfAny } from './owner-store.ts';

type SetupInvocation = Invocation<typeof setupOptions>;

/** @returns undefined if the store is yet to be created */
export async function findStoreId(invocation: SetupInvocation, address: string): Promise<string | undefined> {
  const { options, report, signal } = invocation;
  const storageOptions = { report, signal, retryTimeoutMs: options.retryTimeout ?? RETRY_TIMEOUT_MS };
  try {
    return await withStorage(address, storageOptions, async (storage) => {
      await requireNoFatalLifecycleRules(storage, signal);
      return (await openStoreIfAny(invocation, storage))?.id;
    });
  } catch (error) {
    if (!isMissingFolder(error, address)) throw error;
    return undefined;
  }
}

export function withSecondStore<Result>(
  invocation: SetupInvocation,
  address: string,
  first: Store,
  work: (store: Store) => Promise<Result>,
): Promise<Result> {
  const { options, report, signal } = invocation;
  const storageOptions = { report, signal, create: true, retryTimeoutMs: options.retryTimeout };
  return withStorage(address, storageOptions, async (storage) =>
    work(
      (await openStoreIfAny(invocation, storage)) ??
        (await createStoreWithKeysOf(first, storage, invocation)).createdStore.store,
    ),
  );
}
