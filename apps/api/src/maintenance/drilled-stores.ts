import { type Configuration } from '@etcd-kloset/platform';

/** The stores whose clusters a drill worker is expected to drill. */
export function listStoresExpectingDrills({ stores, workers }: Pick<Configuration, 'stores' | 'workers'>) {
  const storeConfigs = Object.values(stores);
  const ownerKeyStores = storeConfigs.filter(
    (store) => (store.identityFile ?? store.passphraseFile) !== undefined,
  );
  // If no store has an owner key configured, all stores are considered: a deployed drill worker is then either
  // misconfigured or has its own configuration.
  return (ownerKeyStores.length > 0 ? ownerKeyStores : storeConfigs).filter(
    ({ name, maintenance }) => !maintenance.paused && workers.drill.stores?.includes(name) !== false,
  );
}
