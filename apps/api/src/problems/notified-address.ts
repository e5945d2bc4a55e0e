import { redactUrl, toPortableAddress } from '@etcd-kloset/storage';

/** Returns a store's address for the command in a notification: with its region and endpoint, but without secrets or local files. */
export function toNotifiedAddress(url: string): string {
  const [query = ''] = /\?.*/s.exec(url) ?? [];
  // Whatever precedes an `@` may be a password, in the address or in its endpoint.
  return toPortableAddress(redactUrl(url) + (/@|%40/.test(query) ? '' : query));
}
