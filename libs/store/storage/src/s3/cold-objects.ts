import { type HeadObjectCommandOutput, RestoreObjectCommand } from '@aws-sdk/client-s3';
import { assertObjectName } from '../object-name.ts';
import { type ColdObjects, type ThawParameters, type Warmth } from '../storage.ts';
import { StorageError } from '../storage-error.ts';
import { INTELLIGENT_TIERING, isFrozenClass } from '../storage-class.ts';
import { headObject, normalizeStorageClass } from './objects.ts';
import { type S3Connection } from './s3-connection.ts';
import { getMessage, getHttpStatus } from './s3-error.ts';

const TIERS = { expedited: 'Expedited', standard: 'Standard', bulk: 'Bulk' } as const;

export function createColdStorageAccess(s3: S3Connection): ColdObjects {
  return {
    chunkClass: s3.address.chunkClass,
    isAlwaysReadableClass: (storageClass) =>
      !isFrozenClass(storageClass) && storageClass !== INTELLIGENT_TIERING,

    async getRetrievalState(name, { signal, version: versionId } = {}) {
      assertObjectName(name);
      return s3.request(`stat ${name}`, signal, 0, async (abortSignal) => {
        const headResponse = await headObject(s3, s3.address.prefix + name, versionId, abortSignal);
        return headResponse && parseRetrievalState(headResponse, s3.clock.now());
      });
    },

    async thaw(name, parameters, { signal, version: versionId } = {}) {
      assertObjectName(name);
      return s3.request(`retrieve ${name}`, signal, 0, (abortSignal) =>
        requestRetrieval(s3, name, versionId, parameters, abortSignal),
      );
    },
  };
}

/**
 * Derives the state from the `x-amz-restore` header, such as `ongoing-request="false", expiry-date="Fri, 21
 * Dec 2012 00:00:00 GMT"`.
 */
function parseRetrievalState(headResponse: HeadObjectCommandOutput, now: number): Warmth {
  const storageClass = normalizeStorageClass(headResponse.StorageClass);
  const isFrozen = isFrozenClass(storageClass) || headResponse.ArchiveStatus !== undefined;
  if (!isFrozen) return { state: 'hot', storageClass };
  if (/ongoing-request="true"/.test(headResponse.Restore ?? '')) return { state: 'thawing', storageClass };
  if (/ongoing-request="false"/.test(headResponse.Restore ?? '')) {
    const parsedExpiryDate = new Date(/expiry-date="([^"]+)"/.exec(headResponse.Restore!)?.[1] ?? '');
    const thawedUntil = Number.isNaN(parsedExpiryDate.getTime()) ? undefined : parsedExpiryDate;
    // Check the expiry date, because the server keeps reporting an expired copy for a while.
    if (thawedUntil === undefined || thawedUntil.getTime() > now)
      return { state: 'thawed', storageClass, until: thawedUntil };
  }
  return { state: 'frozen', storageClass };
}

async function requestRetrieval(
  s3: S3Connection,
  name: string,
  versionId: string | undefined,
  { tier: retrievalTier, days: copyLifetimeDays }: ThawParameters,
  abortSignal: AbortSignal,
): Promise<'asked' | 'under-way' | 'readable'> {
  const key = s3.address.prefix + name;
  const sendRestoreRequest = (copyLifetime: { Days?: number }): Promise<number | undefined> =>
    s3.client
      .send(
        new RestoreObjectCommand({
          Bucket: s3.address.bucket,
          Key: key,
          VersionId: versionId,
          RestoreRequest: { ...copyLifetime, GlacierJobParameters: { Tier: TIERS[retrievalTier] } },
        }),
        { abortSignal },
      )
      .then(({ $metadata }) => $metadata.httpStatusCode);
  try {
    return toThawOutcome(await sendRestoreRequest({ Days: copyLifetimeDays }));
  } catch (error) {
    const interpretedOutcome = await interpretThawError(s3, key, versionId, error, abortSignal);
    if (interpretedOutcome === 'stays-for-good') return toThawOutcome(await sendRestoreRequest({}));
    if (interpretedOutcome !== undefined) return interpretedOutcome;
    throw toTierError(name, retrievalTier, error) ?? error;
  }
}

/**
 * Status 202 means that retrieval has started. Status 200 means that a readable copy exists and was extended.
 */
function toThawOutcome(status: number | undefined): 'asked' | 'readable' {
  return status === 200 ? 'readable' : 'asked';
}

async function interpretThawError(
  s3: S3Connection,
  key: string,
  versionId: string | undefined,
  error: unknown,
  abortSignal: AbortSignal,
): Promise<'under-way' | 'readable' | 'stays-for-good' | undefined> {
  const code = (error as Error).name;
  if (code === 'RestoreAlreadyInProgress') return 'under-way';
  // These errors may mean that the object needs no retrieval, but servers also use them for other problems.
  // Check the object's state to find out.
  const mayBeReadable = code === 'InvalidObjectState' || code === 'ObjectAlreadyInActiveTierError';
  if (!mayBeReadable && getHttpStatus(error) !== 400) return undefined;
  const headResponse = await headObject(s3, key, versionId, abortSignal);
  if (headResponse === undefined) return undefined;
  const { state, storageClass } = parseRetrievalState(headResponse, s3.clock.now());
  if (state === 'hot') return 'readable';
  if (state === 'thawing') return 'under-way';
  // Retrieval moves an Intelligent-Tiering object back to the frequent-access tier, so S3 rejects a number of days.
  return storageClass === INTELLIGENT_TIERING ? 'stays-for-good' : undefined;
}

function toTierError(name: string, tier: ThawParameters['tier'], error: unknown): StorageError | undefined {
  if ((error as Error).name === 'GlacierExpeditedRetrievalNotAvailable') {
    return new StorageError(
      'storage.throttled',
      `Could not retrieve ${name}: there is currently no capacity for expedited retrievals.`,
      { advice: 'Use the standard tier, or try again later.', cause: error },
    );
  }
  if (getHttpStatus(error) === 400 && /retrieval|tier/i.test(getMessage(error))) {
    return new StorageError(
      'storage.no-such-tier',
      `Could not retrieve ${name}: its storage class does not support the ${tier} tier.`,
      { advice: 'Use the standard or bulk tier. DEEP_ARCHIVE has no expedited tier.', cause: error },
    );
  }
  return undefined;
}
