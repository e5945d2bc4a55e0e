import { isKlosetError } from '@etcd-kloset/errors';
import { type OutdatedKey } from '@etcd-kloset/health';
import { type HeldKey } from '@etcd-kloset/jobs/internal';
import { readEpochEnd } from '@etcd-kloset/kloset';
import { type StorePool } from '@etcd-kloset/platform';
import { withTimeoutOr } from '@etcd-kloset/timing';

const STORE_TIMEOUT_MS = 2000;

/**
 * Finds the keys of the services that a rotation has replaced. The store decides, because no service may have the new key
 * yet.
 *
 * @returns the keys, and whether all stores have answered
 */
export async function findOutdatedKeys(
  stores: StorePool,
  heldKeys: readonly HeldKey[],
): Promise<{ readonly keys: OutdatedKey[]; readonly isComplete: boolean }> {
  const keysByStore = await Promise.all(
    stores.names.map((name) => {
      const search = findInStore(stores, name, heldKeys).catch((error: unknown) => {
        if (!isKlosetError(error)) throw error;
        return undefined;
      });
      return withTimeoutOr(search, STORE_TIMEOUT_MS, () => undefined);
    }),
  );
  return { keys: keysByStore.flatMap((keys) => keys ?? []), isComplete: !keysByStore.includes(undefined) };
}

async function findInStore(
  stores: StorePool,
  name: string,
  heldKeys: readonly HeldKey[],
): Promise<OutdatedKey[]> {
  const keysByEpoch = Map.groupBy(
    heldKeys.filter(({ store }) => store === name),
    ({ epoch }) => epoch,
  );
  const outdatedKeys: OutdatedKey[] = [];
  for (const [epoch, keys] of keysByEpoch) {
    const { store, ring } = await stores.open(name, 'read');
    const retiresAt = await readEpochEnd(store, ring, epoch);
    if (retiresAt !== undefined)
      outdatedKeys.push(...keys.map(({ service }) => ({ service, store: name, retiresAt })));
  }
  return outdatedKeys;
}
