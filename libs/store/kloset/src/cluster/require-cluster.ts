import { suggestClosestName } from '@etcd-kloset/errors';
import { KlosetStoreError } from '../errors.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { listClusterIds, resolveClusterName, listClusters } from './cluster-config.ts';
import { type Store } from '../store/store.ts';

/** The advice lists at most this many clusters. `etcd-kloset snapshots` shows the rest. */
const MAX_NAMES = 12;

/**
 * Rejects an unknown cluster name, which is probably a typo. Any name is accepted while the store has no
 * clusters.
 *
 * @throws KlosetStoreError `store.no-such-cluster`, `key.wrong-cluster`
 */
export async function requireKnownClusterName(
  store: Store,
  ring: KeyRing,
  name: string | undefined,
): Promise<void> {
  if (name === undefined) return;
  const clusterId = ring.getClusterId(await resolveClusterName(store, ring, name));
  const existingClusterIds = await listClusterIds(store);
  if (existingClusterIds.length > 0 && !existingClusterIds.includes(clusterId))
    throw await noSuchClusterError(store, ring, name);
}

export async function noSuchClusterError(
  store: Store,
  ring: KeyRing,
  name: string,
): Promise<KlosetStoreError> {
  return new KlosetStoreError(
    'store.no-such-cluster',
    `there is no cluster ${JSON.stringify(name)} in the store ${store.storage.url}`,
    { advice: await buildUnknownClusterAdvice(store, ring, name) },
  );
}

/** Returns advice for a mistyped cluster name: the closest match, and the clusters in the store. */
export async function buildUnknownClusterAdvice(store: Store, ring: KeyRing, name: string): Promise<string> {
  const names = (await listClusters(store, ring)).map((each) => each.name);
  if (names.length === 0) return 'The store has no backups yet.';
  if (names.includes(name))
    return `The store has a folder for ${name}, but no usable snapshot. Run \`etcd-kloset check\`, and take a backup.`;
  const suggestion = suggestClosestName(name, names);
  const omittedCount = names.length - MAX_NAMES;
  const clusterListText = `${names.slice(0, MAX_NAMES).join(', ')}${omittedCount > 0 ? ` and ${omittedCount} more` : ''}`;
  return `${suggestion === undefined ? '' : `Did you mean ${suggestion}? `}There are backups of ${clusterListText}.`;
}
