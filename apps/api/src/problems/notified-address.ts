import { type Problem } from '@etcd-kloset/health';
import { type Boot } from '@etcd-kloset/platform';
import { redactUrl, toPortableAddress, withExplicitEndpoint } from '@etcd-kloset/storage';

/** Returns a store's address for the command in a notification: with its region and endpoint, but without secrets or local files. */
export async function toShareableStoreAddress(configured: string): Promise<string> {
  const url = await withExplicitEndpoint(configured);
  const [query = ''] = /\?.*/s.exec(url) ?? [];
  // The text before an `@` may be a password, in the address or in its endpoint.
  return toPortableAddress(redactUrl(url) + (/@|%40/.test(query) ? '' : query));
}

/** The addresses of the stores whose problems can have a command, by the store's name. */
export async function getRecoveryStoreAddresses(
  stores: Boot['stores'],
  problems: readonly Problem[],
): Promise<ReadonlyMap<string, string>> {
  const addressByStoreName = new Map<string, string>();
  for (const name of stores.names) {
    if (problems.some(({ store }) => store === name))
      addressByStoreName.set(name, await toShareableStoreAddress(stores.config(name).url));
  }
  return addressByStoreName;
}
