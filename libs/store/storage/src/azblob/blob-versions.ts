import { assertObjectName, assertPrefix } from '../object-name.ts';
import { type HistoryOptions, type ObjectHistory, type ObjectVersions } from '../storage.ts';
import { lockedError } from '../http/probe-lock-enforcement.ts';
import { type AzblobConnection } from './azblob-connection.ts';
import { getErrorCode, isBlobLockedError, getHttpStatus } from './azblob-error.ts';
import { readVersionLock } from './blob-lock.ts';
import { getBlobClient, getBlob, putBlob, toStorageClass } from './blobs.ts';
import { listPage, listVersions } from './list-blobs.ts';
import { collectHistories, isHidden, toNewestVersionInfo, type VersionPage } from '../object-history.ts';

/** Access to overwritten and deleted blobs in an account that has versioning enabled. */
export function createBlobVersions(azure: AzblobConnection): Required<ObjectVersions> {
  return {
    async list(name, { signal } = {}) {
      assertObjectName(name);
      return listVersions(azure, name, signal);
    },

    async get(name, versionId, options = {}) {
      assertObjectName(name);
      return getBlob(azure, name, options.range, options, versionId);
    },

    async removed(prefix, { signal, after } = {}) {
      assertPrefix(prefix);
      return (await listHistories(azure, prefix, { signal, after, filter: isHidden })).map(
        toNewestVersionInfo,
      );
    },

    history: (prefix, options = {}) => listHistories(azure, prefix, options),

    async putOver(name, bytes, { signal } = {}) {
      assertObjectName(name);
      await putBlob(azure, name, [bytes], signal, { overwrites: true });
    },
  };
}

function listHistories(
  azure: AzblobConnection,
  prefix: string,
  options: HistoryOptions,
): Promise<ObjectHistory[]> {
  return collectHistories(listVersionPages(azure, prefix, options), 'oldest first', options);
}

async function* listVersionPages(
  azure: AzblobConnection,
  prefix: string,
  { signal, after, limit }: HistoryOptions,
): AsyncGenerator<VersionPage> {
  let continuationToken: string | undefined;
  do {
    const page = await listPage(azure, prefix, continuationToken, signal, {
      includeVersions: true,
      ...(continuationToken === undefined && { after, limit }),
    });
    continuationToken = page.next;
    yield {
      items: page.items.map(({ name, versionId, isCurrentVersion, properties }) => ({
        name,
        version: {
          version: versionId ?? '',
          size: properties.contentLength ?? 0,
          modified: properties.lastModified,
          isCurrent: isCurrentVersion === true || versionId === undefined,
          storageClass: toStorageClass(properties.accessTier),
        },
      })),
      isLast: continuationToken === undefined,
    };
  } while (continuationToken !== undefined);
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
