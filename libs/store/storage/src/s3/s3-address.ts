import {
  buildCanonicalAddress,
  hasDotSegment,
  parseLockTerms,
  readParameters,
  createAddressErrorFactory,
} from '../addresses.ts';
import { type LockTerms } from '../storage.ts';

/** A parsed `s3://` address. It never contains credentials. */
export interface S3Address {
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
  /** The URL of an S3-compatible server, or undefined for AWS. */
  readonly endpoint: string | undefined;
  readonly region: string | undefined;
  /** Use `host/bucket/key` instead of `bucket.host/key`. This is the default if there is an endpoint. */
  readonly pathStyle: boolean;
  /** A file with the CA certificate for the server. */
  readonly caFile: string | undefined;
  /** A profile of the AWS configuration files. */
  readonly profile: string | undefined;
  readonly encryption: S3Encryption | undefined;
  /** The storage class for chunks. Any class that the server supports is allowed. */
  readonly chunkClass: string | undefined;
  /** The Object Lock to set on each new object, in addition to any default retention of the bucket. */
  lock: LockTerms | undefined;
  /** The canonical address, with all parameters in a fixed order. */
  readonly url: string;
}

interface S3Encryption {
  /** `AES256`, `aws:kms`, `aws:kms:dsse`. */
  readonly algorithm: string;
  readonly kmsKey: string | undefined;
}

const PARAMETERS = [
  'endpoint',
  'region',
  'path-style',
  'ca-file',
  'profile',
  'sse',
  'kms-key',
  'chunk-class',
  'lock',
] as const;
type Parameter = (typeof PARAMETERS)[number];

const badAddressError = createAddressErrorFactory('s3://bucket/prefix?region=eu-central-1');

/** Allows AWS's current bucket names and the older forms that other servers still accept. */
const bucketPattern = /^[a-z0-9][a-z0-9._-]{1,61}[a-z0-9]$/i;
/** The maximum length of the store's prefix. S3 allows 1,024 bytes in a key, and object names need up to 512 of them. */
const MAX_PREFIX_LENGTH = 500;

/**
 * Reads `s3://bucket/prefix?endpoint=…&region=…&path-style=true&ca-file=FILE&profile=…&sse=aws:kms&kms-key=…&chunk-class=GLACIER&lock=compliance:30d`.
 *
 * @throws StorageError `storage.bad-url`
 */
export function parseS3Address(text: string): S3Address {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined) throw badAddressError('it is not a URL');
  if (url.hash !== '') throw badAddressError('it has a part after #');
  if (url.username !== '' || url.password !== '') {
    throw badAddressError(
      'it contains a user name or password',
      'Provide credentials with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, a profile, or a role.',
    );
  }
  const bucket = percentDecode(url.hostname);
  if (!bucketPattern.test(bucket))
    throw badAddressError(`${JSON.stringify(bucket)} is not a valid bucket name`);
  const parameters = readParameters(url, PARAMETERS, badAddressError);
  const getParameter = (name: Parameter): string | undefined => parameters.get(name)?.[0];
  const endpoint = parseEndpoint(getParameter('endpoint'));
  if (endpoint === undefined && /--(x|xa)-s3$/.test(bucket)) {
    throw badAddressError(
      `${JSON.stringify(bucket)} is a directory bucket (S3 Express One Zone), whose listings are not sorted`,
      'Use a general-purpose bucket.',
    );
  }
  const prefix = parsePrefix(url, text);
  return {
    bucket,
    prefix,
    endpoint,
    region: getParameter('region'),
    pathStyle: parseBoolean('path-style', getParameter('path-style')) ?? endpoint !== undefined,
    caFile: getParameter('ca-file'),
    profile: getParameter('profile'),
    encryption: parseEncryption(getParameter('sse'), getParameter('kms-key')),
    chunkClass: parseChunkClass(getParameter('chunk-class')),
    lock: parseLockTerms(getParameter('lock'), badAddressError),
    url: buildCanonicalAddress(
      `s3://${bucket}/${prefix.replace(/\/$/, '')}`,
      Object.fromEntries(PARAMETERS.map((name) => [name, getParameter(name)])),
    ),
  };
}

/**
 * Describes the bucket and prefix for messages.
 *
 * @param endpointOverride the actual endpoint, if it does not come from the address
 */
export function describeLocation({ url }: S3Address, endpointOverride?: string): string {
  return `${url.replace(/\?.*/, '')}${endpointOverride === undefined ? '' : ` at ${endpointOverride}`}`;
}

function percentDecode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw badAddressError('it has invalid percent-encoding');
  }
}

function parsePrefix({ pathname }: URL, text: string): string {
  const path = percentDecode(pathname).replace(/^\/|\/+$/g, '');
  if (path === '' && !hasDotSegment(text)) return '';
  const hasValidSegments =
    !hasDotSegment(text) && path.split('/').every((segment) => /^[A-Za-z0-9!_.*'()=-]+$/.test(segment));
  if (!hasValidSegments || path.length > MAX_PREFIX_LENGTH) {
    throw badAddressError(
      'its prefix is not valid on every server',
      "Use letters, digits and !_.*'()=- between single slashes.",
    );
  }
  return `${path}/`;
}

function parseEndpoint(text: string | undefined): string | undefined {
  if (text === undefined) return undefined;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (
    url === undefined ||
    !/^https?:$/.test(url.protocol) ||
    url.username !== '' ||
    url.search !== '' ||
    url.pathname !== '/'
  ) {
    throw badAddressError('its endpoint must look like https://s3.example.com:9000');
  }
  return url.origin;
}

function parseBoolean(name: Parameter, text: string | undefined): boolean | undefined {
  if (text === undefined) return undefined;
  if (text === 'true' || text === 'false') return text === 'true';
  throw badAddressError(`its ${name} is neither true nor false`);
}

function parseEncryption(
  algorithm: string | undefined,
  kmsKey: string | undefined,
): S3Encryption | undefined {
  if (algorithm === undefined) {
    if (kmsKey !== undefined) throw badAddressError('it has kms-key without sse', 'Add sse=aws:kms.');
    return undefined;
  }
  if (!['AES256', 'aws:kms', 'aws:kms:dsse'].includes(algorithm)) {
    throw badAddressError(
      `its sse is ${JSON.stringify(algorithm)}`,
      'The supported values are AES256, aws:kms and aws:kms:dsse.',
    );
  }
  if (kmsKey !== undefined && algorithm === 'AES256')
    throw badAddressError('it has kms-key with sse=AES256', 'Use sse=aws:kms.');
  return { algorithm, kmsKey };
}

function parseChunkClass(text: string | undefined): string | undefined {
  if (text === undefined || /^[A-Z][A-Z0-9_-]{0,63}$/.test(text)) return text;
  throw badAddressError(
    'its chunk-class is not a storage class',
    'Use a class such as STANDARD_IA, GLACIER_IR, GLACIER or DEEP_ARCHIVE.',
  );
}

/** S3's names for the lock modes. */
export const LOCK_MODES = { governance: 'GOVERNANCE', compliance: 'COMPLIANCE' } as const;

/** Parses an S3 lock mode. Returns undefined if it is empty or unknown to this version. */
export function parseLockMode(mode = ''): LockTerms['mode'] | undefined {
  return (['governance', 'compliance'] as const).find((each) => LOCK_MODES[each] === mode.toUpperCase());
}
