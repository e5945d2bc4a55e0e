import { assertObjectName, assertPrefix, isValidNameSegment } from '../object-name.ts';
import { type ObjectInfo, type ObjectVersions } from '../storage.ts';
import { lockedError } from '../http/probe-lock-enforcement.ts';
import { type AzblobConnection } from './azblob-connection.ts';
import { getErrorCode, isBlobLockedError, getHttpStatus } from './azblob-error.ts';
import { readVersionLock } from './blob-lock.ts';
import { getBlobClient, getBlob } from './blobs.ts';
import { listPage, listVersions } from './list-blobs.ts';

/** Access to overwritten and deleted blobs in an account that has versioning enabled. */
export function createBlobVersions(azure: AzblobConnection): Required<ObjectVersions> {
  return {
    async list(name, { signal } = {}) {
      assertObjectName(name);
      return listVersions(azure, name, signal);
    },

    async get(name, versionId, options = {}) {
      assertObjectName(name);
      return getBlob(azure, name, undefined, options, versionId);
    },

    async removed(prefix, { signal } = {}) {
      assertPrefix(prefix);
      const deletedObjects: ObjectInfo[] = [];
      /** The listing groups versions by blob, oldest first. */
      let newestVersion: (ObjectInfo & { readonly hasCurrentVersion: boolean }) | undefined;
      const recordIfDeleted = (): void => {
        if (newestVersion?.hasCurrentVersion !== false) return;
        const { name, size, modified } = newestVersion;
        deletedObjects.push({ name, size, modified });
      };
      let continuationToken: string | undefined;
      do {
        const page = await listPage(azure, prefix, continuationToken, signal, true);
        for (const { name, versionId, isCurrentVersion, properties } of page.items) {
          if (!name.split('/').every(isValidNameSegment)) continue;
          if (newestVersion?.name !== name) recordIfDeleted();
          const isCurrent = isCurrentVersion === true || versionId === undefined;
          newestVersion = {
            name,
            size: properties.contentLength ?? 0,
            modified: properties.lastModified,
            hasCurrentVersion: isCurrent || (newestVersion?.name === name && newestVersion.hasCurrentVersion),
          };
        }
        continuationToken = page.next;
      } while (continuationToken !== undefined);
      recordIfDeleted();
      return deletedObjects;
    },
  };
}

/**
 * Deletes every version of a blob. With versioning, deleting by name only hides the blob, even if it is
 * locked. So this checks the lock first and deletes each version by id.
 *
 * @throws StorageError `storage.locked`, with the time at which the lock expires
 */
export async function deleteBlobAndAllVersions(
  azure: AzblobConnection,
  name: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const containerLabel = `the container ${azure.address.container}`;
  const versions = await listVersions(azure, name, signal);
  const deleteVersion = async (versionId: string, deletesByName: boolean): Promise<void> => {
    await azure.request(`delete ${name}`, signal, 0, async (abortSignal) => {
      try {
        await getBlobClient(azure, name, deletesByName ? undefined : versionId).delete({
          abortSignal,
          ...(deletesByName && { deleteSnapshots: 'include' }),
        });
      } catch (error) {
        if (getHttpStatus(error) === 404 && getErrorCode(error) !== 'ContainerNotFound') return;
        if (!isBlobLockedError(error)) throw error;
        throw lockedError(
          azure.address.prefix + name,
          containerLabel,
          await readVersionLock(azure, name, versionId, abortSignal),
        );
      }
    });
  };
  // Delete the oldest first, so that an interrupted delete leaves the current version in place.
  for (const { version: versionId, isCurrent } of [...versions].reverse()) {
    if (isCurrent) continue;
    await deleteVersion(versionId, false);
  }
  const currentVersion = versions.find(({ isCurrent }) => isCurrent);
  if (currentVersion === undefined) return;
  if (currentVersion.version !== '') {
    const lock = await azure.request(`read the lock of ${name}`, signal, 0, (abortSignal) =>
      readVersionLock(azure, name, undefined, abortSignal),
    );
    if (lock !== undefined) throw lockedError(azure.address.prefix + name, containerLabel, lock);
  }
  await deleteVersion(currentVersion.version, true);
  // List again: deleting an unversioned blob creates a version if versioning was enabled after its upload.
  for (const { version: versionId } of await listVersions(azure, name, signal))
    await deleteVersion(versionId, false);
}
