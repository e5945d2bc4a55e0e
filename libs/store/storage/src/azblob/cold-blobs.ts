import { assertObjectName } from '../object-name.ts';
import { type ColdObjects } from '../storage.ts';
import { StorageError } from '../storage-error.ts';
import { type AzblobConnection } from './azblob-connection.ts';
import { getErrorCode } from './azblob-error.ts';
import { getBlobClient, readBlobProperties, toStorageClass } from './blobs.ts';

const PRIORITIES = { expedited: 'High', standard: 'Standard' } as const;

/**
 * Access to the archive tier. Retrieval moves a blob to the hot tier permanently; Azure makes no temporary
 * copy.
 */
export function createArchiveTierAccess(azure: AzblobConnection): ColdObjects {
  return {
    chunkClass: azure.address.chunkClass,
    staysThawed: true,
    isAlwaysReadableClass: (storageClass) => storageClass !== 'Archive',

    async getRetrievalState(name, { signal, version: versionId } = {}) {
      assertObjectName(name);
      return azure.request(`stat ${name}`, signal, 0, async (abortSignal) => {
        const properties = await readBlobProperties(azure, name, versionId, abortSignal);
        if (properties === undefined) return undefined;
        const storageClass = toStorageClass(properties.accessTier);
        if (storageClass !== 'Archive') return { state: 'hot', storageClass };
        return { state: properties.archiveStatus === undefined ? 'frozen' : 'thawing', storageClass };
      });
    },

    async thaw(name, { tier: retrievalTier }, { signal, version: versionId } = {}) {
      assertObjectName(name);
      if (retrievalTier === 'bulk') {
        throw new StorageError(
          'storage.no-such-tier',
          `Could not retrieve ${name}: Azure has no bulk retrieval tier.`,
          {
            advice: 'Use the standard or expedited tier.',
          },
        );
      }
      return azure.request(`retrieve ${name}`, signal, 0, async (abortSignal) => {
        if (versionId !== undefined) await requireCurrentVersion(azure, name, versionId, abortSignal);
        try {
          const { _response: setTierResponse } = await getBlobClient(azure, name).setAccessTier('Hot', {
            abortSignal,
            rehydratePriority: PRIORITIES[retrievalTier],
          });
          return setTierResponse.status === 202 ? 'asked' : 'readable';
        } catch (error) {
          if (getErrorCode(error) === 'BlobBeingRehydrated') return 'under-way';
          throw error;
        }
      });
    },
  };
}

/** Rejects a previous version of a blob, because Azure cannot rehydrate it in place. The user has to copy that version. */
async function requireCurrentVersion(
  azure: AzblobConnection,
  name: string,
  versionId: string,
  abortSignal: AbortSignal,
): Promise<void> {
  const currentProperties = await readBlobProperties(azure, name, undefined, abortSignal);
  if ((currentProperties?.versionId ?? '') === versionId && currentProperties !== undefined) return;
  const { account, container, prefix } = azure.address;
  throw new StorageError(
    'storage.frozen',
    `Version ${versionId} of ${name} is in the archive tier, and Azure cannot retrieve previous versions in place.`,
    {
      advice: `Copy that version of ${prefix}${name} in the container ${container} of ${account} to the hot tier (Copy Blob). Use the same name, unless a blob with that name exists.`,
    },
  );
}
