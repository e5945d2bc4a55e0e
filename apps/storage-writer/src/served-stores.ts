import type { Configuration, StoreConfig } from '@etcd-kloset/platform';

/**
 * The stores that match this writer's `workers.storage.kinds` and `workers.storage.stores`. By default, all
 * stores.
 */
export function listServedStores({
  stores,
  workers: workersConfig,
}: Pick<Configuration, 'stores' | 'workers'>): StoreConfig[] {
  const { kinds: servedStorageKinds, stores: servedStoreNames } = workersConfig.storage;
  return Object.values(stores).filter(
    ({ name, kind }) =>
      (servedStorageKinds === undefined || servedStorageKinds.includes(kind)) &&
      (servedStoreNames === undefined || servedStoreNames.includes(name)),
  );
}

/** The served stores that are replication targets. */
export function listServedReplicationTargets(
  config: Pick<Configuration, 'stores' | 'workers'>,
): StoreConfig[] {
  const targetStoreNames = new Set(Object.values(config.stores).flatMap(({ replicateTo }) => replicateTo));
  return listServedStores(config).filter(({ name }) => targetStoreNames.has(name));
}
