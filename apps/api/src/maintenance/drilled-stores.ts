import { type Configuration } from '@etcd-kloset/platform';

/** The stores whose clusters a drill worker is expected to drill. */
export function listDrilledStores({ stores, workers }: Pick<Configuration, 'stores' | 'workers'>) {
  const storeConfigs = Object.values(stores);
  const ownerKeyStores = storeConfigs.filter(
    (store) => (store.identityFile ?? store.passphraseFile) !== undefined,
  );
  // If no store names an owner's key, a deployed drill worker is misconfigured or has a configuration of its own.
  return (ownerKeyStores.length > 0 ? ownerKeyStores : storeConfigs).filter(
    ({ name, maintenance }) => !maintenance.paused && workers.drill.stores?.includes(name) !== false,
  );
}
