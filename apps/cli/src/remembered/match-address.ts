/* Recognizes a remembered store in an address, such as the one that an alert prints without any local file names. */
import path from 'node:path';
import { unescape } from 'node:querystring';
import { toPortableAddress } from '@etcd-kloset/storage';
import { type RememberedCluster } from './cluster-files.ts';

/** The parameters that select a server. The others say how to log in there, or how to store objects. */
const LOCATION_PARAMETERS = ['endpoint', 'account'];

export function isAddressOf({ store, installation }: RememberedCluster, address: string): boolean {
  return [store, installation?.store].some(
    (each) => each !== undefined && toLocation(each) === toLocation(address),
  );
}

/** Adds the remembered profile and files to an address that has none of its own. */
export function withRememberedAccess(address: string, remembered: string): string {
  if (!isRemote(address) || listAccessParameters(address).length > 0) return address;
  const query = [...splitAddress(address).parameters, ...listAccessParameters(remembered)].join('&');
  // The remembered address may name an alias from the user's ssh configuration.
  return splitAddress(remembered).base + (query && `?${query}`);
}

/** Completes the address of a cluster's first or second store. Returns undefined if no entry has that store. */
export function recallAddress(entries: readonly RememberedCluster[], address: string): string | undefined {
  const remembered =
    entries.find((entry) => isAddressOf(entry, address))?.store ??
    entries
      .flatMap(({ secondStore }) => secondStore ?? [])
      .find((each) => toLocation(each) === toLocation(address));
  return remembered && withRememberedAccess(address, remembered);
}

function toLocation(address: string): string {
  if (!isRemote(address))
    return path.resolve(
      address.startsWith('file:') ? unescape(address.replace(/^file:(\/\/)?/, '')) : address,
    );
  const { base, parameters } = splitAddress(address);
  const server = parameters.filter((each) => LOCATION_PARAMETERS.includes(each.split('=', 1)[0]!)).sort();
  return [base, ...server].map((part) => unescape(part).replace(/\/+$/, '')).join(' ');
}

function listAccessParameters(address: string): string[] {
  const portable = splitAddress(toPortableAddress(address)).parameters;
  return splitAddress(address).parameters.filter((each) => !portable.includes(each));
}

function isRemote(address: string): boolean {
  return /^(?!file:)[a-z0-9]+:\/\//i.test(address);
}

function splitAddress(address: string): { readonly base: string; readonly parameters: readonly string[] } {
  const [base = '', query = ''] = address.split('?', 2);
  return { base, parameters: query.split('&').filter((each) => each !== '') };
}
