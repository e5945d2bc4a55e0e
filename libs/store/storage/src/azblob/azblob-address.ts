import {
  buildCanonicalAddress,
  hasDotSegment,
  parseLockTerms,
  readParameters,
  createAddressErrorFactory,
} from '../addresses.ts';
import { type LockTerms } from '../storage.ts';

/** A parsed `azblob://` address. It never contains a secret, only the path of a file that has one. */
export interface AzblobAddress {
  readonly container: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
  /** The storage account, or undefined if the credentials must provide it. */
  readonly account: string | undefined;
  /**
   * The URL of the blob service without a trailing slash, or undefined for the account's public Azure
   * endpoint.
   */
  readonly endpoint: string | undefined;
  readonly secretFile: SecretFile | undefined;
  /** The access tier for chunks, in Azure's spelling. */
  readonly chunkClass: string | undefined;
  /** An immutability policy to set on each new blob, in addition to any policy of the container. */
  lock: LockTerms | undefined;
}

export interface SecretFile {
  readonly holds: 'account-key' | 'sas-token' | 'connection-string';
  readonly file: string;
}

const SECRET_FILES = {
  'account-key-file': 'account-key',
  'sas-token-file': 'sas-token',
  'connection-string-file': 'connection-string',
} as const;

const PARAMETERS = [
  'account',
  'endpoint',
  'account-key-file',
  'sas-token-file',
  'connection-string-file',
  'chunk-class',
  'lock',
] as const;
type Parameter = (typeof PARAMETERS)[number];

export const badAddressError = createAddressErrorFactory('azblob://container/prefix?account=NAME');

const ACCESS_TIERS = ['Hot', 'Cool', 'Cold', 'Archive'] as const;

/**
 * The maximum length of the store's prefix. Azure allows 1,024 characters in a blob name, and object names need up to
 * 512 of them.
 */
const MAX_PREFIX_LENGTH = 500;

/**
 * Parses
 * `azblob://container/prefix?account=NAME&endpoint=…&account-key-file=FILE&chunk-class=Archive&lock=compliance:30d`.
 *
 * @throws StorageError `storage.bad-url`
 */
export function parseAzblobAddress(text: string): AzblobAddress {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined) throw badAddressError('it is not a URL');
  if (url.hash !== '') throw badAddressError('it has a part after #');
  if (url.username !== '' || url.password !== '' || url.port !== '') {
    throw badAddressError(
      'it has a user name, password or port',
      'Give the account as ?account=NAME, and its key or token in an environment variable or a file.',
    );
  }
  if (!/^(?=.{3,63}$)[a-z0-9]+(-[a-z0-9]+)*$/.test(url.hostname))
    throw badAddressError(`${JSON.stringify(url.hostname)} is not a valid container name`);
  const parameters = readParameters(url, PARAMETERS, badAddressError);
  const getParameter = (name: Parameter): string | undefined => parameters.get(name)?.[0];
  const endpoint = parseEndpoint(getParameter('endpoint'));
  const account = getParameter('account') ?? accountFromEndpoint(endpoint);
  if (account !== undefined && !isValidAccountName(account))
    throw badAddressError(`${JSON.stringify(account)} is not a valid storage account name`);
  return {
    container: url.hostname,
    prefix: parsePrefix(url, text),
    account,
    endpoint,
    secretFile: parseSecretFileParameter(getParameter),
    chunkClass: parseChunkClass(getParameter('chunk-class')),
    lock: parseLockTerms(getParameter('lock'), badAddressError),
  };
}

/** The canonical address has the location and the upload options, but no credential settings. */
export function buildCanonicalUrl({
  container,
  prefix,
  account,
  endpoint,
  chunkClass,
  lock,
}: AzblobAddress): string {
  return buildCanonicalAddress(`azblob://${container}/${prefix.replace(/\/$/, '')}`, {
    account,
    endpoint,
    'chunk-class': chunkClass,
    lock: lock && `${lock.mode}:${lock.days}d`,
  });
}

/** Azure's rule for account names. The emulator's account follows it too. */
function isValidAccountName(text: string): boolean {
  return /^[a-z0-9]{3,24}$/.test(text);
}

/**
 * Extracts the account from `https://NAME.blob.core.windows.net` or from a path-style endpoint such as
 * `http://127.0.0.1:10000/NAME`.
 */
export function accountFromEndpoint(endpoint: string | undefined): string | undefined {
  if (endpoint === undefined) return undefined;
  const { hostname, pathname } = new URL(endpoint);
  if (pathname !== '/') return pathname.slice(1);
  return /^([a-z0-9]+)\.blob\./.exec(hostname)?.[1];
}

/** @throws StorageError `storage.bad-url` */
export function parseEndpoint(text: string | undefined): string | undefined {
  if (text === undefined) return undefined;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const isValidServiceUrl =
    url !== undefined &&
    /^https?:$/.test(url.protocol) &&
    url.username === '' &&
    url.password === '' &&
    url.search === '' &&
    url.hash === '' &&
    /^\/([a-z0-9]+\/?)?$/.test(url.pathname);
  if (!isValidServiceUrl)
    throw badAddressError('its endpoint must look like https://NAME.blob.core.windows.net');
  return url.href.replace(/\/$/, '');
}

function parsePrefix({ pathname }: URL, text: string): string {
  const path = pathname.replace(/^\/|\/+$/g, '');
  if (hasDotSegment(text)) throw badAddressError('its prefix has . or .. in it');
  if (path === '') return '';
  // Reject a path segment that ends with a dot, because clients disagree on how to treat it.
  const hasValidSegments = path.split('/').every((segment) => /^[A-Za-z0-9._-]*[A-Za-z0-9_-]$/.test(segment));
  if (!hasValidSegments || path.length > MAX_PREFIX_LENGTH)
    throw badAddressError('its prefix is not valid', 'Use letters, digits and ._- between single slashes.');
  return `${path}/`;
}

function parseSecretFileParameter(
  getParameter: (name: Parameter) => string | undefined,
): SecretFile | undefined {
  const secretFiles = Object.entries(SECRET_FILES).flatMap(([name, secretKind]) => {
    const file = getParameter(name as Parameter);
    return file === undefined ? [] : [{ holds: secretKind, file }];
  });
  if (secretFiles.length > 1)
    throw badAddressError(
      `it has more than one of ${Object.keys(SECRET_FILES).join(', ')}`,
      'Use only one of them.',
    );
  return secretFiles[0];
}

function parseChunkClass(text: string | undefined): string | undefined {
  if (text === undefined) return undefined;
  const tier = ACCESS_TIERS.find((each) => each.toLowerCase() === text.toLowerCase());
  if (tier === undefined)
    throw badAddressError(
      'its chunk-class is not an access tier',
      `The tiers are ${ACCESS_TIERS.join(', ')}.`,
    );
  return tier;
}
