import { S3ServiceException } from '@aws-sdk/client-s3';
import {
  BAD_RANGE,
  classifyStatus,
  CLOCK_SKEW,
  classifyConnectionError,
  CORRUPT_UPLOAD,
  SERVER_FAILURE,
  isError,
  NOT_FOUND,
  THROTTLED,
  describeUnparsableResponse,
  describeUnknownServerError,
} from '../http/error-descriptions.ts';
import { operationError, type ErrorDescription, StorageError } from '../storage-error.ts';
import { findRequiredPermissions } from './permissions.ts';
import { describeLocation, type S3Address } from './s3-address.ts';

const credentials = {
  code: 'storage.bad-credentials',
  advice: 'Check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN, the profile, or the role.',
} as const;

const roleCredentialsTimeout: ErrorDescription = {
  ...credentials,
  problem: 'the role of this machine or pod gave no credentials in time',
  advice: 'Check that the metadata service is reachable, and try again later.',
  retryable: true,
};

const unsupported: ErrorDescription = {
  code: 'storage.unsupported',
  problem: 'the server does not support this request or one of its headers',
  advice: 'Check which S3 features the server supports. docs/stores/s3.md lists the required ones.',
};

const noSpace: ErrorDescription = {
  code: 'storage.full',
  problem: 'the server has no space left',
  advice: 'Free some space or raise the quota.',
};

const overQuota: ErrorDescription = { ...noSpace, problem: 'the quota is used up' };

const busy: ErrorDescription = {
  code: 'storage.busy',
  problem: 'a conflicting request for the same object was in progress',
  advice: 'Try again.',
  retryable: true,
};

/** Maps the error codes from S3's API reference ("Error responses"). */
const descriptionsByErrorCode: Readonly<Record<string, ErrorDescription>> = {
  NoSuchBucket: {
    code: 'storage.missing',
    problem: 'there is no such bucket',
    advice:
      "Check the bucket name, the region and the endpoint. Create the bucket with the provider's own tools first, with versioning and Object Lock if you want them.",
  },
  AccessDenied: {
    code: 'storage.denied',
    problem: 'access is denied',
    advice:
      'Check the IAM policy of the credentials. docs/stores/s3.md lists the permissions of each command.',
  },
  AllAccessDisabled: {
    code: 'storage.denied',
    problem: 'all access is disabled',
    advice: 'Ask the provider why access to the bucket is disabled.',
  },
  InvalidAccessKeyId: { ...credentials, problem: 'the access key is unknown' },
  SignatureDoesNotMatch: { ...credentials, problem: 'the secret key is wrong' },
  ExpiredToken: {
    ...credentials,
    problem: 'the credentials have expired',
    advice: 'Get new credentials, and try again.',
  },
  // This error comes from STS, not from S3.
  ExpiredTokenException: {
    ...credentials,
    problem: 'the token of the web identity has expired',
    advice:
      'Write a new token to the file in AWS_WEB_IDENTITY_TOKEN_FILE, and try again. In a pod the kubelet does that, so check its service account.',
  },
  InvalidToken: { ...credentials, problem: 'the session token is wrong' },
  TokenRefreshRequired: {
    ...credentials,
    problem: 'the session token has expired',
    advice: 'Get a new token, and try again.',
  },
  RequestTimeTooSkewed: CLOCK_SKEW,
  InvalidObjectState: {
    code: 'storage.frozen',
    problem: 'the object is in a cold storage class and must be retrieved first',
    advice: 'Use restore, which requests all required objects at once.',
  },
  NoSuchKey: NOT_FOUND,
  NotFound: NOT_FOUND,
  NoSuchVersion: { ...NOT_FOUND, problem: 'that version does not exist' },
  InvalidRange: BAD_RANGE,
  QuotaExceeded: overQuota,
  XMinioAdminBucketQuotaExceeded: overQuota,
  XMinioStorageFull: noSpace,
  NotImplemented: unsupported,
  InsufficientStorage: noSpace,
  ConditionalRequestConflict: busy,
  OperationAborted: busy,
  SlowDown: THROTTLED,
  SlowDownRead: THROTTLED,
  SlowDownWrite: THROTTLED,
  TooManyRequests: THROTTLED,
  RequestLimitExceeded: THROTTLED,
  ThrottlingException: THROTTLED,
  ServiceUnavailable: THROTTLED,
  InvalidStorageClass: {
    code: 'storage.bad-url',
    problem: 'the server does not know that storage class',
    advice: 'Check chunk-class in the store address.',
  },
  BadDigest: CORRUPT_UPLOAD,
  XAmzContentChecksumMismatch: CORRUPT_UPLOAD,
  RequestTimeout: { ...SERVER_FAILURE, problem: 'the server waited too long for the request' },
  InternalError: SERVER_FAILURE,
};

const byS3Status: Readonly<Record<number, ErrorDescription | undefined>> = {
  401: { ...credentials, problem: 'the credentials were rejected' },
  403: descriptionsByErrorCode['AccessDenied'],
  409: busy,
  501: unsupported,
  507: noSpace,
};

/**
 * Converts an AWS SDK error into a `StorageError`. Storage errors and aborts are returned unchanged.
 *
 * @param operation the operation, worded to follow "could not", such as `put kloset.json`
 */
export function translateS3Error(
  error: unknown,
  operation: string,
  address: S3Address,
  locationText = describeLocation(address),
): unknown {
  if (error instanceof StorageError || !isError(error)) return error;
  const description = classifyError(error, address);
  const context = { server: error.name, status: getHttpStatus(error) };
  // The SDK's message for a response that is not XML is addressed to programmers.
  const cause = error.message.includes('Deserialization error') ? undefined : error;
  return description === undefined
    ? error
    : operationError(description, operation, locationText, context, cause);
}

/** Returns undefined for a programming error. */
function classifyError(error: Error, address: S3Address): ErrorDescription | undefined {
  const regionErrorDescription = classifyRegionError(error);
  if (regionErrorDescription !== undefined) return regionErrorDescription;
  if (error.name === 'RoleUnanswered') return roleCredentialsTimeout;
  if (error.name === 'CredentialsProviderError' || error.name === 'TokenProviderError')
    return classifyMissingCredentials(error, address);
  const status = getHttpStatus(error);
  if (status !== undefined && status >= 200 && status < 300)
    return describeUnparsableResponse('an S3 server');
  if (error instanceof S3ServiceException || status !== undefined) {
    const description =
      descriptionsByErrorCode[error.name] ??
      descriptionsByErrorCode[(error as { Code?: string }).Code ?? ''] ??
      byS3Status[status ?? 0] ??
      classifyStatus(status);
    if (description === undefined) return describeUnknownServerError(error.name);
    return withKmsAdvice(withRequiredPermissionsHint(description, error), address);
  }
  const connectionErrorDescription = classifyConnectionError(
    error,
    "Provide the server's CA certificate with SSL_CERT_FILE or with ca-file in the address",
  );
  if (connectionErrorDescription !== undefined) return connectionErrorDescription;
  // The SDK attaches the response to errors that it throws while parsing one.
  const hasResponse = Object.hasOwn(error, '$response') || Object.hasOwn(error, '$metadata');
  return hasResponse ? describeUnparsableResponse('an S3 server') : undefined;
}

function withRequiredPermissionsHint(description: ErrorDescription, error: Error): ErrorDescription {
  const requiredPermissionsText = findRequiredPermissions(error);
  if (description !== descriptionsByErrorCode['AccessDenied'] || requiredPermissionsText === undefined)
    return description;
  return {
    ...description,
    problem: `${description.problem}, and the request needs ${requiredPermissionsText}`,
  };
}

/** Adds the KMS permissions to the advice, because S3 reports a denied KMS key as a plain AccessDenied. */
function withKmsAdvice(description: ErrorDescription, { encryption }: S3Address): ErrorDescription {
  if (description.code !== 'storage.denied' || encryption?.algorithm.startsWith('aws:kms') !== true)
    return description;
  return {
    ...description,
    advice: `${description.advice} With sse=${encryption.algorithm} they also need kms:GenerateDataKey and kms:Decrypt on the key.`,
  };
}

/** Matches the SDK's messages for an SSO session that has expired, was never started, or was ended. */
const SIGNED_OUT = /aws sso login|UnauthorizedException/;

function classifyMissingCredentials({ message }: Error, { profile }: S3Address): ErrorDescription {
  if (SIGNED_OUT.test(message)) {
    const ssoLoginCommand = [
      'aws sso login',
      ...(profile === undefined ? [] : [`--profile ${profile}`]),
    ].join(' ');
    return {
      ...credentials,
      problem: /expired|Cannot refresh/.test(message)
        ? 'the SSO session has expired'
        : 'there is no valid SSO session',
      advice: `Sign in with \`${ssoLoginCommand}\`, and try again.`,
    };
  }
  if (profile === undefined) return { ...credentials, problem: 'no credentials were found' };
  return {
    ...credentials,
    problem: `no credentials were found in the profile ${JSON.stringify(profile)}`,
    advice:
      'Check the profile name, and the files ~/.aws/credentials and ~/.aws/config (or AWS_SHARED_CREDENTIALS_FILE and AWS_CONFIG_FILE).',
  };
}

/** Whether the server says that the credentials are unknown, wrong or expired. */
export function isCredentialsRejection(error: unknown): boolean {
  return (
    isError(error) &&
    (descriptionsByErrorCode[error.name]?.code === 'storage.bad-credentials' || getHttpStatus(error) === 401)
  );
}

/**
 * Whether the error could be caused by an unsupported header. Servers report that as not implemented, as
 * invalid, or as a signature mismatch because they omit the header from their own signature.
 */
export function mayBeHeaderRejection(error: unknown): boolean {
  if (!isError(error)) return false;
  const hasKnownCause =
    Object.hasOwn(descriptionsByErrorCode, error.name) || classifyRegionError(error) !== undefined;
  const status = getHttpStatus(error);
  return status === 501 || error.name === 'SignatureDoesNotMatch' || (status === 400 && !hasKnownCause);
}

function classifyRegionError(error: Error): ErrorDescription | undefined {
  // The SDK throws this before it sends any request.
  if (error.message === 'Region is missing') {
    return {
      code: 'storage.wrong-region',
      problem: 'no region is configured for the bucket',
      advice: 'Add ?region=… to the address, or set AWS_REGION.',
    };
  }
  const wrongRegionCodes = [
    'PermanentRedirect',
    'AuthorizationHeaderMalformed',
    'IllegalLocationConstraintException',
    'TemporaryRedirect',
  ];
  if (!wrongRegionCodes.includes(error.name) && getHttpStatus(error) !== 301) return undefined;
  const correctRegion = findCorrectRegion(error);
  return {
    code: 'storage.wrong-region',
    problem: 'the bucket is in another region',
    advice:
      correctRegion === undefined
        ? 'Give its region in the address: ?region=…'
        : `Give its region in the address: ?region=${correctRegion}`,
  };
}

/** Extracts the correct region from a server's error, if it names one. */
export function findCorrectRegion(error: unknown): string | undefined {
  if (!isError(error)) return undefined;
  const regionHint =
    (error as { Region?: unknown }).Region ??
    getResponseHeader(error, 'x-amz-bucket-region') ??
    /region .* is wrong; expecting '([^']+)'/.exec(error.message)?.[1];
  return typeof regionHint === 'string' && /^[a-z0-9-]+$/.test(regionHint) ? regionHint : undefined;
}

function getResponseHeader(error: Error, name: string): unknown {
  return (error as { $response?: { headers?: Record<string, unknown> } }).$response?.headers?.[name];
}

export function getHttpStatus(error: unknown): number | undefined {
  return (error as { $metadata?: { httpStatusCode?: number } } | undefined)?.$metadata?.httpStatusCode;
}

export function getMessage(error: unknown): string {
  return isError(error) ? error.message : '';
}
