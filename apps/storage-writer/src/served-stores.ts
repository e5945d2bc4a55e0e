import type { Configuration, StoreConfig } from '@etcd-kloset/platform';

/**
 * The stores that match this writer's `workers.storage.kinds` and `workers.storage.stores`. By default, all
 * stores.
 */
export function listServedStores({
  stores,
  workers,
}: Pick<Configuration, 'stores' | 'workers'>): StoreConfig[] {
  const { kinds, stores: names } = workers.storage;
  return Object.values(stores).filter(
    ({ name, kind }) =>
      (kinds === undefined || kinds.includes(kind)) && (names === undefined || names.includes(name)),
  );
}

/** The served stores that are replication targets. */
export function listServedReplicationTargets(
  config: Pick<Configuration, 'stores' | 'workers'>,
): StoreConfig[] {
  const targets = new Set(Object.values(config.stores).flatMap(({ replicateTo }) => replicateTo));
  return listServedStores(config).filter(({ name }) => targets.has(name));
}
