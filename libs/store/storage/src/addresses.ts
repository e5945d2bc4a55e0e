import { expandHomeFolder } from './address-parameters.ts';
import { type LockTerms, type Storage } from './storage.ts';
import { StorageError } from './storage-error.ts';

/**
 * Parses the query of an address. Unlike in HTML forms, `+` stays a plus sign, because fingerprints and file
 * names contain it.
 */
export function parseQuery(url: URL): URLSearchParams {
  return new URLSearchParams(url.search.replaceAll('+', '%2B'));
}

/**
 * Whether the path has a `.` or `..` segment. This checks the raw text, because the URL parser silently
 * resolves them.
 */
export function hasDotSegment(text: string): boolean {
  const [path = ''] = text.split(/[?#]/, 1);
  return path.split('/').some((segment) => /^(\.|%2e){1,2}$/i.test(segment));
}

/** Removes the password, query and fragment from an address, so that it is safe to print. */
export function redactUrl(url: string): string {
  // Remove the password first, because it may contain a `?`. The password is assumed to end at the last `@`, which may
  // hide too much but never reveals part of it.
  const urlWithoutPassword = url.replace(
    /^([a-z][a-z0-9+.-]*:\/*)(.*)@/is,
    (_match, scheme: string, userInfo: string) => {
      const name = userInfo.split(':', 1)[0] ?? '';
      return userInfo.includes(':') ? `${scheme}${name}:***@` : `${scheme}${name}@`;
    },
  );
  return urlWithoutPassword.replace(/[?#].*$/s, '');
}

/** Returns a warning if the environment redirects the store to a server that its address does not name. */
export function describeEndpointOverride({
  url,
  server,
}: Pick<Storage, 'url' | 'server'>): string | undefined {
  if (server?.isOverridden !== true) return undefined;
  return `${url.replace(/\?.*/, '')} uses the server ${server.endpoint!}, which comes from AWS_ENDPOINT_URL or an AWS profile and not from the address`;
}

/** Creates the error for an invalid address. The default advice shows an example address. */
type AddressErrorFactory = (reason: string, advice?: string) => StorageError;

export function createAddressErrorFactory(example: string): AddressErrorFactory {
  return (reason, advice = `An address looks like ${example}.`) =>
    new StorageError('storage.bad-url', `The store address is not valid: ${reason}.`, { advice });
}

/**
 * Reads the query parameters of an address. Rejects unknown, empty and repeated parameters.
 *
 * @param repeatableName the one parameter that may be given several times
 */
export function readParameters<Name extends string>(
  url: URL,
  names: readonly Name[],
  createAddressError: AddressErrorFactory,
  repeatableName?: Name,
): ReadonlyMap<Name, readonly string[]> {
  const valuesByName = new Map<Name, string[]>();
  for (const [name, value] of Array.from(parseQuery(url), expandHomeFolder)) {
    const knownName = names.find((each) => each === name);
    if (knownName === undefined) {
      // Print the name only if it looks like an ordinary parameter. A pasted token is a secret.
      const quotedNameIfSafe = /^[a-z-]{3,20}$/.test(name) ? ` ${JSON.stringify(name)}` : '';
      throw createAddressError(
        `it has an unknown parameter${quotedNameIfSafe}`,
        `The supported parameters are ${names.join(', ')}.`,
      );
    }
    if (value === '') throw createAddressError(`its ${knownName} is empty`);
    const previousValues = valuesByName.get(knownName) ?? [];
    if (previousValues.length > 0 && knownName !== repeatableName)
      throw createAddressError(`it has ${knownName} twice`);
    valuesByName.set(knownName, [...previousValues, value]);
  }
  return valuesByName;
}

/** Builds the canonical form of an address. Undefined parameters are omitted. */
export function buildCanonicalAddress(
  baseAddress: string,
  parameters: Readonly<Record<string, string | undefined>>,
): string {
  const encodedParameters = Object.entries(parameters).flatMap(([name, value]) =>
    value === undefined
      ? []
      : [`${name}=${encodeURIComponent(value).replaceAll('%3A', ':').replaceAll('%2F', '/')}`],
  );
  return `${baseAddress}${encodedParameters.length === 0 ? '' : `?${encodedParameters.join('&')}`}`;
}

/** Parses the `lock` parameter, such as `governance:30d` or `compliance:30d`. */
export function parseLockTerms(
  text: string | undefined,
  createAddressError: AddressErrorFactory,
): LockTerms | undefined {
  if (text === undefined) return undefined;
  const match = /^(governance|compliance):([1-9][0-9]{0,4})d$/i.exec(text);
  if (match === null) throw createAddressError('its lock must look like governance:30d or compliance:30d');
  return { mode: match[1]!.toLowerCase() as LockTerms['mode'], days: Number(match[2]) };
}

/** Parameters that mean the same on every machine. The others name local files or profiles. */
const PORTABLE_PARAMETERS = 'region endpoint path-style account sse kms-key chunk-class lock'.split(' ');

/**
 * Reduces a canonical address to the parts that other machines can use. The result has no secrets and no
 * local file names.
 */
export function toPortableAddress(url: string): string {
  const [baseAddress = '', query = ''] = url.split('?', 2);
  const portableParameters = query
    .split('&')
    .filter((each) => PORTABLE_PARAMETERS.includes(each.split('=', 1)[0]!));
  return portableParameters.length === 0 ? baseAddress : `${baseAddress}?${portableParameters.join('&')}`;
}
