import { S3Client, type S3ClientConfig } from '@aws-sdk/client-s3';
import { type CaFile } from '@etcd-kloset/http';
import {
  createBoundedRequestRunner,
  type HttpLimits,
  LIMITS,
  type Request,
  type ServerClock,
  createServerClock,
} from '../http/request-limits.ts';
import { createStorageClient } from '../http/storage-client.ts';
import { type OpenOptions, type StorageServer } from '../storage.ts';
import { type AwsProfile } from './aws-profile.ts';
import {
  limitResponseSize,
  addMd5Fallback,
  trackServerClock,
  trackActualEndpoint,
} from './client-middleware.ts';
import { createCredentialProvider, ensureHomeVariable, SILENT } from './credentials.ts';
import { recordPermissionsOfFailedRequests } from './permissions.ts';
import { addCredentialRenewalMiddleware } from './renew-credentials.ts';
import { createRequestHandler } from './request-handler.ts';
import { describeLocation, type S3Address } from './s3-address.ts';
import { translateS3Error, findCorrectRegion } from './s3-error.ts';

/** The client for one bucket, and the server properties detected so far. */
export interface S3Connection {
  readonly client: S3Client;
  readonly address: S3Address;
  readonly limits: HttpLimits;
  readonly server: StorageServer;
  readonly clock: ServerClock;
  readonly request: Request;
  close(): void;
}

export function connectS3(
  address: S3Address,
  limits: HttpLimits = LIMITS,
  credentials?: OpenOptions['s3Credentials'],
  profile?: AwsProfile,
): S3Connection {
  ensureHomeVariable();
  const regionResolver = createRegionResolver(address, () => client.config.serviceConfiguredEndpoint?.());
  const requestHandler = createRequestHandler(createStorageClient(limits, findCaFile(address, profile)));
  const client: S3Client = new S3Client({
    ...buildClientConfig(address, profile),
    requestHandler,
    region: regionResolver.resolveRegion,
    credentials: credentials ?? createCredentialProvider(address, requestHandler),
  });
  if (profile !== undefined)
    client.config.serviceConfiguredEndpoint = () => Promise.resolve(profile.endpoint);
  const serverClock = createServerClock();
  limitResponseSize(client, limits.maxResponseBytes);
  trackServerClock(client, serverClock);
  recordPermissionsOfFailedRequests(client);
  addCredentialRenewalMiddleware(client);
  const getServerChecksumType = addMd5Fallback(client);
  const endpointTracker = trackActualEndpoint(client, address);
  const describeCurrentLocation = (): string =>
    describeLocation(address, endpointTracker.isOverridden ? endpointTracker.endpoint : undefined);
  const runBoundedRequest = createBoundedRequestRunner(limits, describeCurrentLocation, (error, operation) =>
    translateS3Error(error, operation, address, describeCurrentLocation()),
  );
  return {
    client,
    address,
    limits,
    server: {
      get endpoint() {
        return endpointTracker.endpoint;
      },
      get isOverridden() {
        return endpointTracker.isOverridden;
      },
      get comparesBy() {
        return getServerChecksumType();
      },
    },
    clock: serverClock,
    request: (operation, signal, bytes, work) =>
      runBoundedRequest(operation, signal, bytes, (combinedSignal, extendDeadline) =>
        retryAfterClockOrRegionCorrection(regionResolver, () => work(combinedSignal, extendDeadline)),
      ),
    close: () => client.destroy(),
  };
}

/**
 * Repeats a request once if its rejection revealed the server's time (which the SDK then corrects for) or
 * region.
 */
async function retryAfterClockOrRegionCorrection<T>(region: Region, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    const metadata = (error as { $metadata?: { clockSkewCorrected?: boolean } } | undefined)?.$metadata;
    if (metadata?.clockSkewCorrected !== true && !region.adoptRegionFromError(error)) throw error;
    return work();
  }
}

/** The region that requests are signed for. */
interface Region {
  readonly resolveRegion: () => Promise<string>;
  /**
   * Adopts the region named in an error, unless one is configured. Returns true if the request should be
   * repeated.
   */
  adoptRegionFromError(error: unknown): boolean;
}

/**
 * Takes the region from the address, the environment or the profile. AWS requires one. Other servers usually
 * accept any region, or name theirs when they reject a request.
 */
function createRegionResolver(
  { region, endpoint, profile }: S3Address,
  configuredEndpoint: () => Promise<string | undefined> | undefined,
): Region {
  if (region !== undefined)
    return { resolveRegion: () => Promise.resolve(region), adoptRegionFromError: () => false };
  const { config } = new S3Client(profile === undefined ? {} : { profile });
  let guessedRegion: string | undefined;
  return {
    async resolveRegion() {
      if (guessedRegion !== undefined) return guessedRegion;
      try {
        return await config.region();
      } catch (error) {
        // Read AWS_DEFAULT_REGION here, because the AWS CLI honours it but the SDK does not.
        const defaultRegionFromEnv = process.env['AWS_DEFAULT_REGION'];
        if (defaultRegionFromEnv) return (guessedRegion = defaultRegionFromEnv);
        if (endpoint === undefined && (await configuredEndpoint()) === undefined) throw error;
        return (guessedRegion = 'us-east-1');
      }
    },
    adoptRegionFromError(error) {
      const correctRegion = guessedRegion === undefined ? undefined : findCorrectRegion(error);
      if (correctRegion === undefined) return false;
      // A concurrent request may already have corrected the region, but this request still needs a retry.
      guessedRegion = correctRegion;
      return true;
    },
  };
}

export function findCaFile({ caFile }: S3Address, profile: AwsProfile | undefined): CaFile | undefined {
  const caFileBySettingName = {
    'ca-file': caFile,
    AWS_CA_BUNDLE: process.env['AWS_CA_BUNDLE'],
    ca_bundle: profile?.caBundle,
  };
  const [settingName, file] = Object.entries(caFileBySettingName).find(([, value]) => Boolean(value)) ?? [];
  return settingName === undefined ? undefined : { setting: settingName, file: file! };
}

function buildClientConfig(address: S3Address, profile: AwsProfile | undefined): S3ClientConfig {
  const hasPathStyleParameter = /[?&]path-style=/.test(address.url);
  return {
    logger: SILENT,
    // Disable the SDK's retries, because `withRetry` handles them.
    maxAttempts: 1,
    // Every put has its own SHA-256. The SDK's additional default checksums would break some servers.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    forcePathStyle: address.pathStyle || (!hasPathStyleParameter && profile?.isPathStyle === true),
    ...(address.endpoint === undefined ? {} : { endpoint: address.endpoint }),
    ...(address.profile === undefined ? {} : { profile: address.profile }),
  };
}
