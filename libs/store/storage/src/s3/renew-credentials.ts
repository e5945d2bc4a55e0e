import { type S3Client } from '@aws-sdk/client-s3';
import { type AwsCredentialIdentity } from '@smithy/types';
import { isError } from '../http/error-descriptions.ts';
import { getHttpStatus, isCredentialsRejection } from './s3-error.ts';

/**
 * The minimum interval between credential renewals that an AccessDenied error triggers. Restricted credentials are
 * denied routinely, and each renewal may call STS.
 */
const DENIAL_INTERVAL_MS = 60_000;

/**
 * Reads the credentials again when the server rejects them, and repeats the request if they have changed. Keys can
 * therefore be replaced and revoked while the process runs.
 */
export function addCredentialRenewalMiddleware(client: S3Client): void {
  let pendingRenewalPromise: Promise<AwsCredentialIdentity> | undefined;
  let lastRenewalAfterDenialAtMs = -Infinity;

  function shouldRenew(error: unknown): boolean {
    if (isCredentialsRejection(error)) return true;
    if (getHttpStatus(error) !== 403) return false;
    // Renew immediately unless the error is an explicit AccessDenied. The response to a HEAD request has no error code
    // that would distinguish a revoked key from a missing permission.
    if (isError(error) && error.name !== 'AccessDenied') return true;
    if (performance.now() - lastRenewalAfterDenialAtMs < DENIAL_INTERVAL_MS) return false;
    lastRenewalAfterDenialAtMs = performance.now();
    return true;
  }

  client.middlewareStack.add(
    (next) => async (args) => {
      // A missing region is reported first, because looking for credentials can take seconds.
      await client.config.region();
      const usedCredentials = await client.config.credentials();
      try {
        return await next(args);
      } catch (error) {
        if (!shouldRenew(error)) throw error;
        pendingRenewalPromise ??= client.config
          .credentials({ forceRefresh: true })
          .finally(() => (pendingRenewalPromise = undefined));
        const renewedCredentials = await pendingRenewalPromise;
        const credentialFieldNames = ['accessKeyId', 'secretAccessKey', 'sessionToken'] as const;
        if (credentialFieldNames.every((field) => renewedCredentials[field] === usedCredentials[field]))
          throw error;
        return next(args);
      }
    },
    { step: 'initialize', name: 'klosetRenewCredentials' },
  );
}
