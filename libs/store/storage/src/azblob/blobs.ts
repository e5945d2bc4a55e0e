import { type Readable } from 'node:stream';
import { type BlobClient, type BlobGetPropertiesResponse } from '@azure/storage-blob';
import { readObject } from '../http/read-object.ts';
import { type ByteRange, type GetOptions, type ObjectInfo } from '../storage.ts';
import { StorageError } from '../storage-error.ts';
import { type AzblobConnection } from './azblob-connection.ts';
import { getErrorCode, getHttpStatus } from './azblob-error.ts';
import { computeFirstLockEnd } from '../lock-period.ts';

/** Returns the properties of a blob or version, or undefined if it does not exist. */
export async function readBlobProperties(
  azure: AzblobConnection,
  name: string,
  versionId: string | undefined,
  abortSignal: AbortSignal,
): Promise<BlobGetPropertiesResponse | undefined> {
  try {
    return await getBlobClient(azure, name, versionId).getProperties({ abortSignal });
  } catch (error) {
    if (getHttpStatus(error) === 404 && getErrorCode(error) !== 'ContainerNotFound') return undefined;
    throw error;
  }
}

export function getBlobClient(
  { container, address }: AzblobConnection,
  name: string,
  versionId?: string,
): BlobClient {
  const blobClient = container.getBlobClient(address.prefix + name);
  return versionId === undefined || versionId === '' ? blobClient : blobClient.withVersion(versionId);
}

/** Returns the access tier as a storage class, or undefined for the default Hot tier. */
export function toStorageClass(tier: string | undefined): string | undefined {
  return tier === 'Hot' || tier === '' ? undefined : tier;
}

/** Uploads a blob atomically in one request. It keeps an existing blob unless `overwrites` is set. */
export async function putBlob(
  azure: AzblobConnection,
  name: string,
  parts: readonly Uint8Array[],
  signal: AbortSignal | undefined,
  { overwrites = false } = {},
): Promise<'created' | 'exists'> {
  const body = parts.length === 1 ? parts[0]! : Buffer.concat(parts);
  const { chunkClass, lock, prefix } = azure.address;
  const immutabilityOptions = lock && {
    expiriesOn: computeFirstLockEnd(lock, azure.clock.now()),
    policyMode: lock.mode === 'compliance' ? ('Locked' as const) : ('Unlocked' as const),
  };
  // If the upload does not lock the policy, a second request does. A retried put must still make that
  // request.
  const mayNeedLockRequest = immutabilityOptions?.policyMode === 'Locked' && !azure.locksAtPut;
  const isRetryWithPendingLock = azure.toLock.has(name);
  if (mayNeedLockRequest) azure.toLock.add(name);
  const outcome = await azure.request<'created' | 'exists'>(
    `put ${name}`,
    signal,
    body.length,
    async (abortSignal) => {
      try {
        await azure.container.getBlockBlobClient(prefix + name).upload(body, body.length, {
          abortSignal,
          conditions: overwrites ? {} : { ifNoneMatch: '*' },
          blobHTTPHeaders: { blobContentType: 'application/octet-stream' },
          ...(chunkClass !== undefined && name.includes('/chunks/') && { tier: chunkClass }),
          ...(immutabilityOptions && { immutabilityPolicy: immutabilityOptions }),
        });
        return 'created';
      } catch (error) {
        if (overwrites) throw error;
        if (getErrorCode(error) === 'BlobAlreadyExists') return 'exists';
        // Check whether the blob exists, because an existing blob can also cause these statuses: it may be archived,
        // locked or leased, or the credentials may lack permission to overwrite it.
        const mayBlobAlreadyExist = [403, 409, 412].includes(getHttpStatus(error) ?? 0);
        const existingBlobProperties =
          mayBlobAlreadyExist &&
          (await readBlobProperties(azure, name, undefined, abortSignal).catch(() => undefined));
        if (existingBlobProperties) return 'exists';
        throw error;
      }
    },
  );
  if (mayNeedLockRequest && (outcome === 'created' || isRetryWithPendingLock)) {
    await azure.request(`lock ${name}`, signal, 0, async (abortSignal) => {
      const properties = await readBlobProperties(azure, name, undefined, abortSignal);
      const isPolicyLocked = properties?.immutabilityPolicyMode?.toLowerCase() === 'locked';
      // Only a newly created blob shows whether an upload locks its policy. An existing blob may have been locked by an
      // earlier attempt whose response was lost.
      if (outcome === 'created') azure.locksAtPut = isPolicyLocked;
      if (!isPolicyLocked)
        await getBlobClient(azure, name).setImmutabilityPolicy(immutabilityOptions, { abortSignal });
    });
  }
  azure.toLock.delete(name);
  return outcome;
}

export async function statBlob(
  azure: AzblobConnection,
  name: string,
  signal: AbortSignal | undefined,
): Promise<ObjectInfo | undefined> {
  return azure.request(`stat ${name}`, signal, 0, async (abortSignal) => {
    const properties = await readBlobProperties(azure, name, undefined, abortSignal);
    if (properties === undefined) return undefined;
    const { contentLength: size, lastModified: modifiedAt, accessTier } = properties;
    if (size === undefined || modifiedAt === undefined)
      throw badResponseError(`The server did not report the size or modification time of ${name}.`);
    return { name, size, modified: modifiedAt, storageClass: toStorageClass(accessTier) };
  });
}

export async function getBlob(
  azure: AzblobConnection,
  name: string,
  range: ByteRange | undefined,
  options: GetOptions,
  versionId?: string,
): Promise<Buffer> {
  return readObject(
    azure.request,
    name,
    range,
    options,
    async (abortSignal) => {
      const downloadResponse = await getBlobClient(azure, name, versionId).download(
        range?.offset,
        range?.length,
        {
          abortSignal,
          maxRetryRequests: 0,
        },
      );
      return {
        body: downloadResponse.readableStreamBody as Readable | undefined,
        length: downloadResponse.contentLength,
        contentRange: downloadResponse.contentRange,
        md5: downloadResponse.contentMD5,
      };
    },
    () => statBlob(azure, name, options.signal),
  );
}

/** Creates the error for a response that a real blob service would not send. */
export function badResponseError(message: string): StorageError {
  return new StorageError('storage.bad-answer', message, {
    advice: 'Check that the endpoint is an Azure blob service, and check any proxy in between.',
  });
}
