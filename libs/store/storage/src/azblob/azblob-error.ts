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
import { type AzblobAddress } from './azblob-address.ts';

const denied: ErrorDescription = {
  code: 'storage.denied',
  problem: 'access is denied',
  advice:
    'The identity needs to read, list and write in the container: use the role Storage Blob Data Contributor, or a SAS token with the permissions rcl.',
};

const credentialsRejected: ErrorDescription = {
  code: 'storage.bad-credentials',
  problem: 'the account key or token was rejected',
  advice: 'Check the account name and key, and whether the SAS token has expired. See docs/stores/azure.md.',
};

const archived: ErrorDescription = {
  code: 'storage.frozen',
  problem: 'the blob is in the archive tier and must be retrieved first',
  advice: 'Use restore, which requests all required blobs at once.',
};

const locked: ErrorDescription = {
  code: 'storage.locked',
  problem: 'it is protected by an immutability policy or a legal hold',
  advice: 'It can be deleted after the protection ends. etcd-kloset never removes a lock.',
};

const noTier: ErrorDescription = {
  code: 'storage.bad-url',
  problem: 'the account has no such access tier',
  advice:
    'Check chunk-class in the store address. Premium accounts have no access tiers, and zone-redundant accounts have no Archive tier.',
};

/**
 * Maps the error codes from Azure's REST reference ("Blob Storage error codes" and "Common REST API error
 * codes").
 */
const descriptionsByErrorCode: Readonly<Record<string, ErrorDescription>> = {
  ContainerNotFound: {
    code: 'storage.missing',
    problem: 'there is no such container',
    advice: "Check the account and container names. Create the container with Azure's own tools first.",
  },
  ContainerBeingDeleted: {
    code: 'storage.missing',
    problem: 'the container is being deleted',
    advice: 'Find out who deleted it, and restore it if soft delete is enabled.',
  },
  BlobNotFound: NOT_FOUND,
  ResourceNotFound: NOT_FOUND,
  InvalidRange: BAD_RANGE,
  BlobArchived: archived,
  BlobBeingRehydrated: { ...archived, problem: 'the blob is still being retrieved from the archive tier' },
  BlobImmutableDueToPolicy: locked,
  BlobImmutableDueToLegalHold: locked,
  AuthenticationFailed: credentialsRejected,
  InvalidAuthenticationInfo: credentialsRejected,
  NoAuthenticationInformation: credentialsRejected,
  AuthorizationPermissionMismatch: denied,
  AuthorizationFailure: {
    ...denied,
    problem: "access is denied by a missing permission or by the account's firewall",
  },
  AuthorizationSourceIPMismatch: { ...denied, problem: "the token does not allow this machine's IP address" },
  InsufficientAccountPermissions: denied,
  KeyBasedAuthenticationNotPermitted: {
    ...denied,
    problem: 'the account does not allow account keys',
    advice: 'Use a Microsoft Entra ID identity. See docs/stores/azure.md.',
  },
  PublicAccessNotPermitted: credentialsRejected,
  AccountIsDisabled: {
    code: 'storage.denied',
    problem: 'the account is disabled',
    advice: "Check the account's Azure subscription.",
  },
  ServerBusy: THROTTLED,
  OperationTimedOut: SERVER_FAILURE,
  InternalError: SERVER_FAILURE,
  Md5Mismatch: CORRUPT_UPLOAD,
  AccessTierNotSupportedForBlobType: noTier,
  BlobAccessTierNotSupportedForAccountType: noTier,
};

/**
 * With this much clock skew, an authentication failure is blamed on the clock. Azure tolerates 15 minutes.
 */
const MAX_CLOCK_SKEW_MS = 14 * 60_000;

/**
 * Converts an Azure SDK error into a `StorageError`. Storage errors and aborts are returned unchanged.
 *
 * @param operation the operation, worded to follow "could not", such as `put kloset.json`
 */
export function translateAzureError(
  error: unknown,
  operation: string,
  address: AzblobAddress,
  clockOffset: number | undefined,
): unknown {
  if (error instanceof StorageError || !isError(error)) return error;
  const description = classifyError(error);
  const isClockSkewError =
    description === credentialsRejected && Math.abs(clockOffset ?? 0) > MAX_CLOCK_SKEW_MS;
  const context = { server: getErrorCode(error), status: getHttpStatus(error) };
  return operationError(
    isClockSkewError ? CLOCK_SKEW : description,
    operation,
    describeLocation(address),
    context,
    error,
  );
}

function classifyError(error: Error): ErrorDescription {
  const status = getHttpStatus(error);
  if (status !== undefined && status >= 300) {
    // The emulator uses one code for both authentication and authorization failures, so check the message.
    if (status === 401 || /failed to authenticate/i.test(error.message)) return credentialsRejected;
    const knownDescription =
      descriptionsByErrorCode[getErrorCode(error) ?? ''] ??
      (status === 403 ? denied : classifyStatus(status));
    return knownDescription ?? describeUnknownServerError(getErrorCode(error) ?? String(status));
  }
  // The SDK replaces the error of an interrupted download with one that has no code.
  if (error.message.includes('received less data than required'))
    return { ...SERVER_FAILURE, problem: 'the download was interrupted' };
  return (
    classifyConnectionError(error, "Set SSL_CERT_FILE to a file with the server's CA certificate") ??
    classifyAuthError(error) ??
    describeUnparsableResponse('a blob service')
  );
}

/** Explains a failure to get a token from Microsoft Entra ID or from a managed identity. */
function classifyAuthError({ name, message }: Error): ErrorDescription | undefined {
  if (!/^(CredentialUnavailable|(Aggregate)?Authentication|AuthenticationRequired)Error$/.test(name))
    return undefined;
  const entraErrorCode = /AADSTS\d+/.exec(message)?.[0];
  if (entraErrorCode === undefined) {
    return {
      ...credentialsRejected,
      problem: 'no Azure credentials were found',
      advice:
        'Set AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN or AZURE_STORAGE_CONNECTION_STRING, give the pod or machine an identity, or sign in with `az login`.',
    };
  }
  return {
    ...credentialsRejected,
    problem: `Microsoft Entra ID rejected the identity (${entraErrorCode})`,
    advice:
      'Check AZURE_CLIENT_ID and AZURE_TENANT_ID. For a pod, also check the issuer and service account name of the federated credential.',
  };
}

/** Whether the request failed because of an immutability policy or a legal hold. */
export function isBlobLockedError(error: unknown): boolean {
  return descriptionsByErrorCode[getErrorCode(error) ?? ''] === locked;
}

/** Describes the container and prefix for messages. */
export function describeLocation({ account, container, prefix }: AzblobAddress): string {
  return `azblob://${container}/${prefix.replace(/\/$/, '')}${account === undefined ? '' : ` of ${account}`}`;
}

export function getHttpStatus(error: unknown): number | undefined {
  return (error as { statusCode?: number } | undefined)?.statusCode;
}

/** Returns Azure's error code, which for HEAD requests is only in a header, or else Node's error code. */
export function getErrorCode(error: unknown): string | undefined {
  const { code, details } = (error ?? {}) as { code?: unknown; details?: { errorCode?: unknown } };
  const errorCode = details?.errorCode ?? code;
  return typeof errorCode === 'string' ? errorCode : undefined;
}
