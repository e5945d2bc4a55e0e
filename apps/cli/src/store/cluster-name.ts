import { resolveClusterName, type KeyRing, type Store } from '@etcd-kloset/kloset';
import { UsageError } from '../usage-error.ts';

/**
 * Returns the cluster given with `--cluster`, or else the one that the key is limited to. @throws UsageError
 */
export async function requireClusterName(
  givenName: string | undefined,
  ring: KeyRing,
  store: Store | Promise<Store>,
): Promise<string> {
  const name = givenName ?? ring.clusterOnly?.name;
  if (name === undefined) {
    throw new UsageError(
      '--cluster is missing: name of the cluster in the store.',
      'Give --cluster NAME, or set ETCD_KLOSET_CLUSTER.',
    );
  }
  return resolveClusterName(store, ring, name);
}
