/* Reads and edits the parameters of a store's address, whichever backend it has. */
import path from 'node:path';
import { getHomeFolder } from './home-folder.ts';

export type AddressParameter = readonly [name: string, value: string];

/** Returns the query parameters of a store URL. A local folder has none, even if its name has a question mark. */
export function listParameters(address: string): AddressParameter[] {
  const query = /^[a-z0-9]+:\/\/[^?]*\?(.+)$/is.exec(address)?.[1];
  return [...new URLSearchParams(query?.replaceAll('+', '%2B'))];
}

export function findParameter(address: string, name: string): string | undefined {
  return listParameters(address).find(([parameterName]) => parameterName === name)?.[1];
}

export function withParameters(address: string, parameters: readonly AddressParameter[]): string {
  if (!address.includes('://')) return address;
  const encodedParameters = parameters.map(
    ([name, value]) => `${name}=${encodeURIComponent(value).replace(/%3A|%2F/g, decodeURIComponent)}`,
  );
  return [
    address.replace(/\?.*/s, ''),
    ...(encodedParameters.length === 0 ? [] : [encodedParameters.join('&')]),
  ].join('?');
}

/** Whether the parameter's value is the path of a file on this machine. */
export function isFileParameter(name: string): boolean {
  return /-file$|^identity$|^known-hosts$/.test(name);
}

/** Expands `~/` in the path of a file parameter, because a shell does not do so inside an address. */
export function expandHomeFolder([name, value]: AddressParameter): AddressParameter {
  const homePath = isFileParameter(name) && value.startsWith('~/') ? getHomeFolder() : undefined;
  return [name, homePath === undefined ? value : path.join(homePath, value.slice(2))];
}

/**
 * Returns an address that has opened a store in a form that opens it again later, from any folder. It keeps the files
 * and the ssh alias that the canonical address leaves out.
 *
 * @param canonicalUrl the `url` of the opened storage, which adds what the environment has supplied
 */
export function toSavedAddress(address: string, canonicalUrl: string = address): string {
  if (canonicalUrl.startsWith('file:')) return canonicalUrl;
  const parameters = [
    ...listParameters(canonicalUrl),
    ...listParameters(address).filter(([name]) => findParameter(canonicalUrl, name) === undefined),
  ];
  return withParameters(
    address,
    parameters
      .map(expandHomeFolder)
      .map(([name, value]) => [name, isFileParameter(name) ? path.resolve(value) : value]),
  );
}
