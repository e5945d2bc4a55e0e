/* Edits the parameters of a store's address, whichever backend it has. */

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

/** Sets the terms of Object Lock, or removes them. */
export function withObjectLockParameter(address: string, terms: string | undefined): string {
  const otherParameters = listParameters(address).filter(([name]) => name !== 'lock');
  return withParameters(
    address,
    terms === undefined ? otherParameters : [...otherParameters, ['lock', terms]],
  );
}

/** The last part of the path, or else the bucket: `prod` for s3://etcd-backups/prod. */
export function getLastPathComponent(address: string): string {
  return address.replace(/\?.*/s, '').replace(/\/+$/, '').split('/').at(-1)!;
}
