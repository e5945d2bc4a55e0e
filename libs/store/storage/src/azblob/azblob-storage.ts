import { readServerTime } from '../http/request-limits.ts';
import { assertObjectName, assertPrefix } from '../object-name.ts';
import { type Storage } from '../storage.ts';
import { withCloseGuard } from '../storage-wrappers.ts';
import { buildCanonicalUrl, parseAzblobAddress } from './azblob-address.ts';
import { type AzblobConnection, connectAzblob } from './azblob-connection.ts';
import { createBlobLock } from './blob-lock.ts';
import { createBlobVersions, deleteBlobAndAllVersions } from './blob-versions.ts';
import { getBlob, putBlob, statBlob } from './blobs.ts';
import { createArchiveTierAccess } from './cold-blobs.ts';
import { createBlobLister, listPage } from './list-blobs.ts';
import { resolveCredentials } from './credentials.ts';

/**
 * Opens a prefix in a container. It makes no request, so a missing container is reported by the first
 * operation.
 */
export async function openAzblob(url: string): Promise<Storage> {
  return createAzblobStorage(connectAzblob(await resolveCredentials(parseAzblobAddress(url))));
}

/** Creates a storage that keeps its objects as blobs under a prefix of a container. */
export function createAzblobStorage(azure: AzblobConnection): Storage {
  const blobLister = createBlobLister(azure);
  return withCloseGuard({
    url: buildCanonicalUrl(azure.address),
    capabilities: { durableFolders: true, exclusivePut: true, readOnlyObjects: false },
    cold: createArchiveTierAccess(azure),
    lock: createBlobLock(azure),
    versions: createBlobVersions(azure),
    // Report the lifecycle rules as unknown, because they are only available through Azure's management API.
    lifecycle: { readRules: () => Promise.resolve(undefined) },

    async put(name, parts, { signal } = {}) {
      assertObjectName(name);
      return putBlob(azure, name, parts instanceof Uint8Array ? [parts] : parts, signal);
    },

    async get(name, range, options = {}) {
      assertObjectName(name);
      return getBlob(azure, name, range, options);
    },

    async stat(name, { signal } = {}) {
      assertObjectName(name);
      return statBlob(azure, name, signal);
    },

    async *list(prefix, options = {}) {
      assertPrefix(prefix);
      yield* blobLister.listObjects(prefix, options);
    },

    async folders(prefix, { signal } = {}) {
      assertPrefix(prefix);
      return blobLister.listFolders(prefix, signal);
    },

    async delete(name, { signal } = {}) {
      assertObjectName(name);
      await deleteBlobAndAllVersions(azure, name, signal);
    },

    now: () => readServerTime(azure.clock, () => listPage(azure, '', undefined, undefined)),

    close() {
      azure.close();
      return Promise.resolve();
    },
  });
}
