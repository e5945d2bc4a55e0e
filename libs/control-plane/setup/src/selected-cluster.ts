import path from 'node:path';
import { type Variables } from '@etcd-kloset/hosts';
import { findParameter, redactUrl } from '@etcd-kloset/storage';
import { SetupError } from './errors.ts';
import { type Session } from './session.ts';

/**
 * Refuses an installation or a join file of another cluster or store than the options name.
 *
 * @param subject the name of the host or the file that has the variables
 * @throws SetupError `setup.conflict`
 */
export function requireSelectedCluster(
  { cluster, store, storeId }: Pick<Session['options'], 'cluster' | 'store' | 'storeId'>,
  subject: string,
  variables: Variables,
): void {
  const comparisons = [
    ['cluster', cluster, variables['ETCD_KLOSET_CLUSTER']],
    ['store', toLocation(store), toLocation(variables['ETCD_KLOSET_STORE'])],
    ['store endpoint', findEndpoint(store), findEndpoint(variables['ETCD_KLOSET_STORE'])],
    ['store id', storeId, variables['ETCD_KLOSET_STORE_ID']],
  ] as const;
  for (const [label, selected, configured] of comparisons)
    if (selected && configured && selected !== configured)
      throw new SetupError('setup.conflict', `${subject} has the ${label} ${configured}, not ${selected}`, {
        advice: 'Nothing was changed. Check --ssh, --cluster, --store and --store-id, and their variables.',
      });
}

function findEndpoint(address = ''): string | undefined {
  return toLocation(findParameter(address, 'endpoint'));
}

/** Omits the parameters, because `setup` adds its own to the hosts' address. */
function toLocation(address: string | undefined): string | undefined {
  if (!address) return undefined;
  const location = address.replace(/^file:\/\//, '');
  return location.includes('://') ? redactUrl(location).replace(/\/+$/, '') : path.resolve(location);
}
