import { type Readable } from 'node:stream';
import {
  GetObjectCommand,
  HeadObjectCommand,
  type HeadObjectCommandOutput,
  ListObjectsV2Command,
} from '@aws-sdk/client-s3';
import { readObject } from '../http/read-object.ts';
import { type ByteRange, type GetOptions, type ObjectInfo } from '../storage.ts';
import { StorageError } from '../storage-error.ts';
import { type S3Connection } from './s3-connection.ts';
import { getMessage, getHttpStatus } from './s3-error.ts';

/**
 * Returns the storage class, or undefined for the default class, which only some servers report as
 * `STANDARD`.
 */
export function normalizeStorageClass(storageClass: string | undefined): string | undefined {
  return storageClass === undefined || storageClass === '' || storageClass === 'STANDARD'
    ? undefined
    : storageClass;
}

export async function statObject(
  s3: S3Connection,
  name: string,
  signal: AbortSignal | undefined,
): Promise<ObjectInfo | undefined> {
  return s3.request(`stat ${name}`, signal, 0, async (abortSignal) => {
    const headResponse = await headObject(s3, s3.address.prefix + name, undefined, abortSignal);
    if (headResponse === undefined) return undefined;
    const { ContentLength: size, LastModified: modifiedAt, StorageClass: storageClass } = headResponse;
    if (size === undefined || modifiedAt === undefined) {
      throw new StorageError(
        'storage.bad-answer',
        `The server did not report the size or modification time of ${name}.`,
        { advice: 'Check that the endpoint is an S3 server.' },
      );
    }
    return { name, size, modified: modifiedAt, storageClass: normalizeStorageClass(storageClass) };
  });
}

export async function getObject(
  s3: S3Connection,
  name: string,
  range: ByteRange | undefined,
  options: GetOptions,
  version?: string,
): Promise<Buffer> {
  const command = new GetObjectCommand({
    Bucket: s3.address.bucket,
    Key: s3.address.prefix + name,
    VersionId: version,
    // Let the SDK verify the checksum of a whole object, so that corruption in transit is retried.
    ...(range === undefined
      ? { ChecksumMode: 'ENABLED' as const }
      : { Range: `bytes=${range.offset}-${range.offset + range.length - 1}` }),
  });
  return readObject(
    s3.request,
    name,
    range,
    options,
    async (abortSignal) => {
      const { Body, ContentLength, ContentRange } = await s3.client.send(command, { abortSignal });
      return { body: Body as Readable | undefined, length: ContentLength, contentRange: ContentRange };
    },
    () => statObject(s3, name, options.signal),
  );
}

/**
 * Returns the metadata of an object or version, or undefined if it does not exist.
 *
 * A failed HEAD response has no body with the reason, so the first byte is then requested with GET to obtain
 * one.
 */
export async function headObject(
  s3: S3Connection,
  key: string,
  version: string | undefined,
  abortSignal: AbortSignal,
): Promise<HeadObjectCommandOutput | undefined> {
  const objectVersionInput = {
    Bucket: s3.address.bucket,
    Key: key,
    VersionId: version,
  };
  try {
    return await s3.client.send(new HeadObjectCommand(objectVersionInput), { abortSignal });
  } catch (error) {
    const status = getHttpStatus(error) ?? 0;
    // A missing bucket also gives 404, and the next listing reports it. 405 means that the version is a
    // delete marker.
    if (status === 404 || status === 405) return undefined;
    if (![301, 307, 400, 401, 403].includes(status)) throw error;
    try {
      const { Body: body } = await s3.client.send(
        new GetObjectCommand({ ...objectVersionInput, Range: 'bytes=0-0' }),
        {
          abortSignal,
        },
      );
      (body as { destroy?: () => void } | undefined)?.destroy?.();
    } catch (getRequestError) {
      if (needsCustomerKey(getRequestError)) return readMetadataFromListing(s3, key, version, abortSignal);
      throw getRequestError;
    }
    throw error;
  }
}

/**
 * Whether another client wrote the object with its own key (SSE-C). It exists, but even HEAD fails without
 * that key.
 */
function needsCustomerKey(error: unknown): boolean {
  return (error as Error).name === 'InvalidRequest' && /server.side encryption/i.test(getMessage(error));
}

/**
 * Gets an object's metadata from a listing. A version is assumed to exist, because its id came from a
 * listing.
 */
async function readMetadataFromListing(
  s3: S3Connection,
  key: string,
  version: string | undefined,
  abortSignal: AbortSignal,
): Promise<HeadObjectCommandOutput | undefined> {
  if (version !== undefined) return { VersionId: version, $metadata: {} };
  const { Contents: objects = [], $metadata } = await s3.client.send(
    new ListObjectsV2Command({ Bucket: s3.address.bucket, Prefix: key, MaxKeys: 1 }),
    { abortSignal },
  );
  if (objects[0]?.Key !== key) return undefined;
  const { Size: ContentLength, LastModified, StorageClass } = objects[0];
  return { ContentLength, LastModified, StorageClass: StorageClass as never, $metadata };
}
