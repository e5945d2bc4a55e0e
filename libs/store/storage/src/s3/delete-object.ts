import { DeleteObjectCommand } from '@aws-sdk/client-s3';
import { lockedError } from '../http/probe-lock-enforcement.ts';
import { StorageError } from '../storage-error.ts';
import { readVersionLock } from './object-lock.ts';
import { type FoundVersion, isVersioningUnsupported, listVersions } from './object-versions.ts';
import { headObject } from './objects.ts';
import { type ServerTraits } from './put-object.ts';
import { type S3Connection } from './s3-connection.ts';
import { getMessage, getHttpStatus } from './s3-error.ts';

/**
 * Deletes every version of an object by version id. In a versioned bucket, a delete without an id only hides
 * the object.
 *
 * @throws StorageError `storage.locked`, with the time at which the lock expires; `storage.denied` if the
 * object could only be hidden
 */
export async function deleteObjectAndAllVersions(
  s3: S3Connection,
  traits: ServerTraits,
  name: string,
  signal: AbortSignal | undefined,
  onlyVersion?: string,
): Promise<void> {
  const key = s3.address.prefix + name;
  await s3.request(`delete ${name}`, signal, 0, async (abortSignal) => {
    if (onlyVersion !== undefined) return deleteVersion(s3, key, onlyVersion, abortSignal);
    if (traits.keepsVersions === false) {
      const deleteMarkerVersion = await deleteWithoutVersion(s3, key, abortSignal);
      if (deleteMarkerVersion === undefined) return;
      // Versioning was enabled in the meantime.
      traits.keepsVersions = true;
      await deleteVersion(s3, key, deleteMarkerVersion, abortSignal);
    }
    const versions = await tryListVersions(s3, key, abortSignal);
    if (versions === undefined) return deleteWithoutListingVersions(s3, key, abortSignal);
    // Delete the oldest first, so that an interrupted delete leaves the current version in place.
    for (const { version: versionId } of versions.reverse())
      await deleteVersion(s3, key, versionId, abortSignal);
    const isSingleUnversionedObject =
      versions.length === 1 && versions[0]!.version === 'null' && !versions[0]!.isMarker;
    if (isSingleUnversionedObject) traits.keepsVersions ??= false;
  });
}

/** Deletes without a version id. Returns the version of the delete marker if the bucket is versioned. */
async function deleteWithoutVersion(
  s3: S3Connection,
  key: string,
  abortSignal: AbortSignal,
): Promise<string | undefined> {
  const { DeleteMarker: wasDeleteMarkerCreated, VersionId: versionId } = await s3.client.send(
    new DeleteObjectCommand({ Bucket: s3.address.bucket, Key: key }),
    { abortSignal },
  );
  return wasDeleteMarkerCreated === true ? versionId : undefined;
}

/** Returns undefined if the server has no versioning or the credentials may not list versions. */
async function tryListVersions(
  s3: S3Connection,
  key: string,
  abortSignal: AbortSignal,
): Promise<FoundVersion[] | undefined> {
  try {
    return await listVersions(s3, key, abortSignal);
  } catch (error) {
    if (isVersioningUnsupported(error) || getHttpStatus(error) === 403) return undefined;
    throw error;
  }
}

async function deleteVersion(
  s3: S3Connection,
  key: string,
  versionId: string,
  abortSignal: AbortSignal,
): Promise<void> {
  const deleteInput = { Bucket: s3.address.bucket, Key: key, VersionId: versionId };
  try {
    await s3.client.send(new DeleteObjectCommand(deleteInput), { abortSignal });
  } catch (error) {
    // If no lock is found, the caller gets the original error of the delete.
    const lock = await readVersionLock(s3, key, versionId, abortSignal).catch(() => undefined);
    // Some servers do not report a bucket-wide retention on the object, so also check the message.
    if (lock !== undefined || /object.?lock|worm/i.test(getMessage(error)))
      throw lockedError(key, `the bucket ${s3.address.bucket}`, lock, error);
    throw error;
  }
}

/**
 * Deletes an object without listing its versions. It checks first that the bucket is unversioned, because
 * otherwise the delete would only hide the object, which may even be locked.
 */
async function deleteWithoutListingVersions(
  s3: S3Connection,
  key: string,
  abortSignal: AbortSignal,
): Promise<void> {
  const headResponse = await headObject(s3, key, undefined, abortSignal);
  if (headResponse === undefined) return;
  if (headResponse.VersionId !== undefined) {
    const lock = await readVersionLock(s3, key, undefined, abortSignal).catch(() => undefined);
    throw lock === undefined
      ? cannotListVersionsError(s3, key, 'was not removed')
      : lockedError(key, `the bucket ${s3.address.bucket}`, lock);
  }
  // Versioning may have been enabled since the check.
  const deleteMarkerVersion = await deleteWithoutVersion(s3, key, abortSignal);
  if (deleteMarkerVersion !== undefined)
    throw cannotListVersionsError(s3, key, 'was hidden, but not removed');
}

function cannotListVersionsError({ address }: S3Connection, key: string, outcomeText: string): StorageError {
  return new StorageError(
    'storage.denied',
    `${key} in the bucket ${address.bucket} ${outcomeText}: the bucket keeps versions, and these credentials may not list them.`,
    { advice: 'Deleting needs s3:ListBucketVersions, s3:DeleteObject and s3:DeleteObjectVersion.' },
  );
}
