import { readFile } from 'node:fs/promises';
import { decodeTextStrictly, requireTls } from '@etcd-kloset/errors';
import { type AccessToken, type TokenCredential } from '@azure/identity';
import {
  type HttpOperationResponse,
  StorageSharedKeyCredential,
  StorageSharedKeyCredentialPolicy,
  type WebResource,
} from '@azure/storage-blob';
import { unlessAborted } from '@etcd-kloset/timing';
import { StorageError } from '../storage-error.ts';
import {
  accountFromEndpoint,
  type AzblobAddress,
  badAddressError,
  parseEndpoint,
  type SecretFile,
} from './azblob-address.ts';
import { identityTransport, type Transport } from './http-transport.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** Authenticates a request and sends it through the transport. */
type SendSigned = (request: WebResource, transport: Transport) => Promise<HttpOperationResponse>;

export interface AzureCredentials {
  /** The address, with the account and endpoint filled in from the credentials if it omitted them. */
  readonly address: AzblobAddress & { readonly account: string; readonly endpoint: string };
  readonly send: SendSigned;
}

/** Credentials from a secret file or the environment. */
interface Secrets {
  readonly account?: string | undefined;
  readonly endpoint?: string | undefined;
  readonly accountKey?: string | undefined;
  readonly sasToken?: string | undefined;
}

/** A secret file is reread at this interval, and whenever the server rejects a request. */
const REREAD_FILE_MS = 60_000;

/**
 * Resolves the credentials: first the secret file in the address, then Azure's standard environment
 * variables, then a Microsoft Entra ID identity.
 *
 * @throws StorageError `storage.bad-url` if the account is unknown; `storage.bad-credentials`; KlosetError
 * `http.unencrypted`
 */
export async function resolveCredentials(
  address: AzblobAddress,
  environment: Environment = process.env,
): Promise<AzureCredentials> {
  const { secretFile } = address;
  const initialSecrets =
    secretFile === undefined
      ? readEnvironmentSecrets(environment, address.account)
      : await readSecretFile(secretFile);
  const account = address.account ?? initialSecrets.account;
  if (account === undefined) {
    throw badAddressError(
      'it names no storage account',
      'Add ?account=NAME to the address, or set AZURE_STORAGE_ACCOUNT.',
    );
  }
  const endpoint = address.endpoint ?? initialSecrets.endpoint ?? `https://${account}.blob.core.windows.net`;
  const hasSecret = (initialSecrets.accountKey ?? initialSecrets.sasToken) !== undefined;
  // An account key only signs requests, but a SAS token is part of each URL.
  const requireTlsForToken = (secrets: Secrets): Secrets => {
    if (secrets.accountKey === undefined) requireTls(endpoint, environment);
    return secrets;
  };
  const rereadSecretFile = secretFile && (async () => requireTlsForToken(await readSecretFile(secretFile)));
  return {
    address: { ...address, account, endpoint },
    send: hasSecret
      ? createSecretAuthenticator(account, requireTlsForToken(initialSecrets), rereadSecretFile)
      : createTokenAuthenticator(endpoint, environment),
  };
}

function createSecretAuthenticator(
  account: string,
  initialSecrets: Secrets,
  rereadSecretFile: (() => Promise<Secrets>) | undefined,
): SendSigned {
  let cachedSecretsPromise = Promise.resolve(initialSecrets);
  let lastReadAtMs = performance.now();
  function rereadSecrets(readSecrets: () => Promise<Secrets>): Promise<Secrets> {
    lastReadAtMs = performance.now();
    cachedSecretsPromise = readSecrets();
    // If the read fails, the next request reads the file again.
    cachedSecretsPromise.catch(() => (lastReadAtMs = -Infinity));
    return cachedSecretsPromise;
  }
  return async (request, transport) => {
    if (rereadSecretFile === undefined) return sendWithSecrets(initialSecrets, request, transport);
    const currentSecrets = await (performance.now() - lastReadAtMs > REREAD_FILE_MS
      ? rereadSecrets(rereadSecretFile)
      : cachedSecretsPromise);
    const response = await sendWithSecrets(currentSecrets, request, transport);
    if (response.status !== 401 && response.status !== 403) return response;
    const freshSecrets = await rereadSecrets(rereadSecretFile);
    const isUnchanged =
      freshSecrets.accountKey === currentSecrets.accountKey &&
      freshSecrets.sasToken === currentSecrets.sasToken;
    return isUnchanged ? response : sendWithSecrets(freshSecrets, request, transport);
  };

  function sendWithSecrets(
    { accountKey, sasToken }: Secrets,
    request: WebResource,
    transport: Transport,
  ): Promise<HttpOperationResponse> {
    if (accountKey !== undefined) {
      const credential = new StorageSharedKeyCredential(account, accountKey);
      return new StorageSharedKeyCredentialPolicy(transport, SILENT_LOGGER, credential).sendRequest(request);
    }
    // Keep the token out of the request object, because errors include the request.
    return transport.sendRequest(
      request,
      `${request.url}${request.url.includes('?') ? '&' : '?'}${sasToken}`,
    );
  }
}

const SILENT_LOGGER = { log: () => undefined, shouldLog: () => false };

const SCOPE = 'https://storage.azure.com/.default';
/** Tokens are refreshed this long before they expire, so that none expires during a request. */
const REFRESH_MARGIN_MS = 5 * 60_000;

/** Authenticates with a bearer token that all requests share until shortly before it expires. */
function createTokenAuthenticator(endpoint: string, environment: Environment): SendSigned {
  let credentialPromise: Promise<TokenCredential> | undefined;
  let cachedTokenPromise: Promise<AccessToken | null> | undefined;
  let refreshAtMs = -Infinity;
  async function fetchToken(): Promise<AccessToken | null> {
    credentialPromise ??= createTokenCredential(environment);
    const newToken = await (await credentialPromise).getToken(SCOPE);
    refreshAtMs = (newToken?.expiresOnTimestamp ?? 0) - REFRESH_MARGIN_MS;
    return newToken;
  }
  return async (request, transport) => {
    if (!endpoint.startsWith('https:')) {
      throw new StorageError(
        'storage.bad-url',
        `Refusing to send a bearer token to ${endpoint}: it would travel in plain text.`,
        {
          advice: 'Use an https:// endpoint, or an account key.',
        },
      );
    }
    if (cachedTokenPromise === undefined || Date.now() > refreshAtMs) {
      refreshAtMs = Infinity;
      cachedTokenPromise = fetchToken();
      cachedTokenPromise.catch(() => undefined);
    }
    const pendingToken = cachedTokenPromise;
    const signal = request.abortSignal as AbortSignal | undefined;
    try {
      const currentToken = await unlessAborted(pendingToken, signal);
      request.headers.set('authorization', `Bearer ${currentToken?.token ?? ''}`);
    } catch (error) {
      // Make the next request fetch a new token, even if this one was only aborted.
      if (cachedTokenPromise === pendingToken) cachedTokenPromise = undefined;
      const usesWorkloadIdentity = Boolean(environment['AZURE_FEDERATED_TOKEN_FILE']);
      throw usesWorkloadIdentity && signal?.aborted !== true && isTemporaryTokenError(error)
        ? tokenEndpointError(error)
        : error;
    }
    return transport.sendRequest(request);
  };
}

/** True unless Entra ID rejected the identity (an AADSTS code) or the pod's token file cannot be read. */
function isTemporaryTokenError(error: unknown): boolean {
  return !/AADSTS\d|ENOENT|EACCES/.test(String(error));
}

function tokenEndpointError(cause: unknown): StorageError {
  return new StorageError(
    'storage.unreachable',
    'Could not reach Microsoft Entra ID to get a token for the workload identity.',
    {
      advice: 'Check that the pod can reach login.microsoftonline.com, or AZURE_AUTHORITY_HOST, over HTTPS.',
      retryable: true,
      cause,
    },
  );
}

/**
 * Uses a configured workload identity exclusively, so that its errors are not hidden by a fallback. Otherwise
 * uses Azure's default chain: service principal, managed identity, `az login`.
 */
async function createTokenCredential(environment: Environment): Promise<TokenCredential> {
  const { DefaultAzureCredential, WorkloadIdentityCredential } = await import('@azure/identity');
  const {
    AZURE_FEDERATED_TOKEN_FILE: tokenFilePath,
    AZURE_CLIENT_ID: clientId,
    AZURE_TENANT_ID: tenantId,
    AZURE_AUTHORITY_HOST: authorityHost,
  } = environment;
  // Trust an explicit authority without instance discovery, because the public cloud may be unreachable.
  const authorityOptions = authorityHost ? { authorityHost, disableInstanceDiscovery: true } : {};
  const options = { ...authorityOptions, httpClient: identityTransport };
  if (!tokenFilePath || !clientId || !tenantId) return new DefaultAzureCredential(options);
  return new WorkloadIdentityCredential({ ...options, tokenFilePath, clientId, tenantId });
}

/**
 * Credentials in the environment apply only to their own account, because two stores may use different
 * accounts.
 */
function readEnvironmentSecrets(environment: Environment, account: string | undefined): Secrets {
  const {
    AZURE_STORAGE_CONNECTION_STRING: connectionString,
    AZURE_STORAGE_ACCOUNT: environmentAccount,
    AZURE_STORAGE_KEY: accountKey,
    AZURE_STORAGE_SAS_TOKEN: sasToken,
  } = environment;
  const isForThisAccount = (accountName: string | undefined): boolean =>
    account === undefined || !accountName || accountName === account;
  if (connectionString) {
    const connectionStringSecrets = parseConnectionString(
      connectionString,
      'AZURE_STORAGE_CONNECTION_STRING',
    );
    if (isForThisAccount(connectionStringSecrets.account)) return connectionStringSecrets;
  }
  if (!isForThisAccount(environmentAccount)) return {};
  return {
    account: environmentAccount || undefined,
    accountKey: accountKey || undefined,
    sasToken: sasToken ? sasToken.replace(/^\?/, '') : undefined,
  };
}

async function readSecretFile({ holds: secretKind, file }: SecretFile): Promise<Secrets> {
  let text: string;
  try {
    text = decodeTextStrictly(await readFile(file)).trim();
  } catch (cause) {
    throw badSecretError(`Could not read the storage account secret from ${file}.`, cause);
  }
  if (text === '') throw badSecretError(`The storage account secret file ${file} is empty.`);
  switch (secretKind) {
    case 'account-key':
      return { accountKey: text };
    case 'sas-token':
      return { sasToken: text.replace(/^\?/, '') };
    case 'connection-string':
      return parseConnectionString(text, file);
  }
}

/** @param sourceName the origin of the connection string, for errors that must not quote the string itself */
function parseConnectionString(connectionString: string, sourceName: string): Secrets {
  const settingsByName = new Map(
    connectionString.split(';').map((part) => {
      const separatorIndex = part.indexOf('=');
      return [part.slice(0, separatorIndex).trim(), part.slice(separatorIndex + 1).trim()] as const;
    }),
  );
  const accountKey = settingsByName.get('AccountKey');
  const sasToken = settingsByName.get('SharedAccessSignature')?.replace(/^\?/, '');
  const accountName = settingsByName.get('AccountName');
  const endpointSuffix = settingsByName.get('EndpointSuffix') ?? 'core.windows.net';
  const protocol = settingsByName.get('DefaultEndpointsProtocol') ?? 'https';
  const endpoint = parseEndpoint(
    settingsByName.get('BlobEndpoint') ??
      (accountName === undefined ? undefined : `${protocol}://${accountName}.blob.${endpointSuffix}`),
  );
  if (endpoint === undefined || (accountKey ?? sasToken) === undefined) {
    throw badSecretError(
      `The connection string in ${sourceName} names no blob service, or has neither a key nor a token.`,
    );
  }
  return { account: accountName ?? accountFromEndpoint(endpoint), endpoint, accountKey, sasToken };
}

function badSecretError(message: string, cause?: unknown): StorageError {
  return new StorageError('storage.bad-credentials', message, {
    advice: 'See docs/stores/azure.md for the supported credentials.',
    cause,
  });
}
