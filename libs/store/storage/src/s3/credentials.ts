import { once } from 'node:events';
import { connect } from 'node:net';
import { fromHttp } from '@aws-sdk/credential-provider-http';
import { defaultProvider, type DefaultProviderInit } from '@aws-sdk/credential-provider-node';
import { fromInstanceMetadata, getInstanceMetadataEndpoint } from '@smithy/credential-provider-imds';
import { type AwsCredentialIdentityProvider } from '@smithy/types';
import { withoutLineEnding } from '@etcd-kloset/errors';
import { type OpenOptions, type S3Credentials } from '../storage.ts';
import { getHomeFolder } from '../home-folder.ts';
import { type AwsRequestHandler } from './request-handler.ts';
import { type S3Address } from './s3-address.ts';
import { getMessage } from './s3-error.ts';

/** Silences the SDK's logger. Its errors are thrown anyway, and the console belongs to the user. */
export const SILENT = { debug: doNothing, info: doNothing, warn: doNothing, error: doNothing };
function doNothing(): void {
  return undefined;
}

/** Resolves credentials from the environment, a profile, or the role of this container or machine. */
export function createCredentialProvider(
  address: S3Address,
  requestHandler: AwsRequestHandler,
): AwsCredentialIdentityProvider {
  // Bypass the SDK's file cache, with which each credentials file would be read only once in the life of the process.
  const providerOptions = {
    logger: SILENT,
    ignoreCache: true,
    profile: address.profile,
    clientConfig: { requestHandler },
  };
  return readTrimmedEnvironmentCredentials(address) ?? createDefaultChainWithRetry(providerOptions);
}

/**
 * Gives the SDK a home folder, because it fails without one. The SDK falls back to `USERPROFILE`, which nothing
 * else on Linux or macOS reads.
 */
export function ensureHomeVariable(): void {
  if (!process.env['HOME']) process.env['USERPROFILE'] ||= getHomeFolder() ?? '/nonexistent';
}

/**
 * Returns the credentials from the environment without the trailing newline that `echo` leaves, which the SDK
 * would treat as part of the secret. Returns undefined if there is no such newline.
 */
function readTrimmedEnvironmentCredentials({ profile }: S3Address): OpenOptions['s3Credentials'] {
  const readVariable = (name: string): string => process.env[name] ?? '';
  const [accessKeyId, secretAccessKey, sessionToken] = [
    'AWS_ACCESS_KEY_ID',
    'AWS_SECRET_ACCESS_KEY',
    'AWS_SESSION_TOKEN',
  ].map(readVariable);
  const usesEnvironmentKeys =
    profile === undefined &&
    readVariable('AWS_PROFILE') === '' &&
    accessKeyId !== '' &&
    secretAccessKey !== '';
  if (
    !usesEnvironmentKeys ||
    ![accessKeyId, secretAccessKey, sessionToken].some((value) => value!.endsWith('\n'))
  )
    return undefined;
  const credentials: S3Credentials = {
    accessKeyId: withoutLineEnding(accessKeyId!),
    secretAccessKey: withoutLineEnding(secretAccessKey!),
    ...(sessionToken === '' ? {} : { sessionToken: withoutLineEnding(sessionToken!) }),
  };
  return () => Promise.resolve(credentials);
}

/**
 * The options for the second request to the metadata service, with the timeout in milliseconds. The SDK's first attempt
 * times out after one second.
 */
const SECOND_ATTEMPT = { timeout: 5000, maxRetries: 0 };
const CONNECT_MS = 1000;

/** The role credentials service exists but did not answer, so a retry may succeed. */
class RoleUnanswered extends Error {
  override readonly name = 'RoleUnanswered';
}

/**
 * Uses the SDK's default provider chain. The chain waits only one second for the container or instance
 * metadata service and treats a late response as "no credentials". So this asks the service once more, and
 * reports a temporary failure as retryable.
 */
function createDefaultChainWithRetry(init: DefaultProviderInit): AwsCredentialIdentityProvider {
  const defaultProviderChain = defaultProvider(init);
  return async (options) => {
    try {
      return await defaultProviderChain(options);
    } catch (error) {
      const metadataProvider = didChainReachMetadataService(error)
        ? await findMetadataCredentialProvider(init)
        : undefined;
      if (metadataProvider === undefined) throw error;
      try {
        return await metadataProvider();
      } catch (metadataError) {
        throw isTemporaryFailure(metadataError)
          ? new RoleUnanswered('no credentials', { cause: metadataError })
          : error;
      }
    }
  };
}

/**
 * Whether the chain reached the metadata service. The metadata service is the last credential provider in the chain, so
 * an expired SSO profile ends the chain before it.
 */
function didChainReachMetadataService(error: unknown): boolean {
  return /from any providers|container metadata/.test(getMessage(error));
}

/** Returns a provider for the container or instance metadata service, or undefined if there is none. */
async function findMetadataCredentialProvider(
  init: DefaultProviderInit,
): Promise<AwsCredentialIdentityProvider | undefined> {
  const { env } = process;
  if (env['AWS_CONTAINER_CREDENTIALS_RELATIVE_URI'] || env['AWS_CONTAINER_CREDENTIALS_FULL_URI'])
    return fromHttp({ ...init, ...SECOND_ATTEMPT });
  const isEc2MetadataDisabled = !['', 'false', undefined].includes(env['AWS_EC2_METADATA_DISABLED']);
  return !isEc2MetadataDisabled && (await isMetadataServiceListening())
    ? fromInstanceMetadata({ ...init, ...SECOND_ATTEMPT })
    : undefined;
}

/**
 * Tests the connection with a short timeout, because outside a cloud there is usually no metadata service.
 */
async function isMetadataServiceListening(): Promise<boolean> {
  const { protocol, hostname, port } = await getInstanceMetadataEndpoint();
  const socket = connect({
    host: hostname.replace(/^\[|\]$/g, ''),
    port: port ?? (protocol === 'https:' ? 443 : 80),
  });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_MS) });
    return true;
  } catch {
    return false;
  } finally {
    socket.on('error', () => undefined).destroy();
  }
}

/** Whether a failure is temporary. Other 4xx statuses mean that there is no role or that access is denied. */
function isTemporaryFailure(metadataError: unknown): boolean {
  const status =
    (metadataError as { statusCode?: number }).statusCode ??
    /status: (\d+)/.exec(getMessage(metadataError))?.[1];
  if (status !== undefined) return Number(status) >= 500 || Number(status) === 429;
  return /timeout|unable to connect|ECONN|EHOST|ENET/i.test(getMessage(metadataError));
}
