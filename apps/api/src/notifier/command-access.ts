/* Decides how the commands that the services print address a cluster. */
import { type CommandAccess, type Problem } from '@etcd-kloset/health';
import { type Boot, hasRole, type Principal } from '@etcd-kloset/platform';
import { redactUrl, toPortableAddress, withExplicitEndpoint } from '@etcd-kloset/storage';

/** Returns a store's address for the command in a notification: with its region and endpoint, but without secrets or local files. */
export async function toShareableStoreAddress(configured: string): Promise<string> {
  const url = await withExplicitEndpoint(configured);
  const [query = ''] = /\?.*/s.exec(url) ?? [];
  // The text before an `@` may be a password, in the address or in its endpoint.
  return toPortableAddress(redactUrl(url) + (/@|%40/.test(query) ? '' : query));
}

type Installation = Pick<Boot, 'config' | 'stores'>;

/**
 * The address for `--api`, if the API can serve a cluster's backups in this store.
 *
 * @param ownStore the store that the cluster is backed up to. The API serves no replica to the command line
 */
export function findServingApi(
  { config, stores }: Installation,
  store: string | undefined,
  ownStore: string | undefined,
): string | undefined {
  const { publicUrl } = config.api;
  if (publicUrl === undefined || store === undefined || store !== ownStore) return undefined;
  return stores.hasKeyFor(store, 'decrypt') ? publicUrl.replace(/\/$/, '') : undefined;
}

/** The access for a reader who must not learn the address of a store, such as a viewer of the event stream. */
export function findPublicAccess(...place: Parameters<typeof findServingApi>): CommandAccess {
  return { isFleet: true, store: undefined, api: findServingApi(...place) };
}

/**
 * Returns a function that gives the access for a problem, or for another place in one of these stores.
 *
 * @param findOwnStore the store of a cluster
 * @param caller only operators see the address of a store. Default: a notification channel, which does too
 */
export async function prepareCommandAccess(
  installation: Installation,
  places: readonly Pick<Problem, 'store'>[],
  findOwnStore: (cluster: string) => string | undefined,
  caller?: Principal,
): Promise<(place: Pick<Problem, 'store' | 'clusters'>) => CommandAccess> {
  const { stores } = installation;
  const addressByStoreName = new Map<string | undefined, string>();
  if (caller === undefined || hasRole(caller, 'operator'))
    for (const name of stores.names)
      if (places.some(({ store }) => store === name))
        addressByStoreName.set(name, await toShareableStoreAddress(stores.config(name).url));
  return ({ store, clusters }) => ({
    ...findPublicAccess(installation, store, clusters.length === 1 ? findOwnStore(clusters[0]!) : undefined),
    store: addressByStoreName.get(store),
  });
}
