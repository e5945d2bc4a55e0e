import {
  type BlobItem,
  type ContainerListBlobFlatSegmentResponse,
  type ContainerListBlobHierarchySegmentResponse,
} from '@azure/storage-blob';
import { isValidNameSegment } from '../object-name.ts';
import { type ListOptions, type ObjectInfo, type ObjectVersion } from '../storage.ts';
import { StorageError } from '../storage-error.ts';
import { type AzblobConnection } from './azblob-connection.ts';
import { toStorageClass, badAnswerError } from './blobs.ts';

/** A limit that stops endless listings. It is far above any real number of clusters. */
const MAX_FOLDERS = 1_000_000;
/** A limit that stops endless version listings. */
const MAX_VERSIONS = 100_000;
/** How many interrupted listings are remembered for resuming. */
const MAX_INTERRUPTED = 100;

interface Listing {
  listObjects(prefix: string, options: ListOptions): AsyncGenerator<ObjectInfo>;
  listFolders(prefix: string, signal: AbortSignal | undefined): Promise<string[]>;
}

export function createBlobListing(azure: AzblobConnection): Listing {
  /**
   * The continuation marker of each interrupted listing, keyed by prefix and last yielded name. Azure resumes
   * only from its own markers, not from a name.
   */
  const resumeMarkers = new Map<string, string>();

  return {
    async *listObjects(prefix, { signal, after }) {
      let lastName = after;
      let previousName: string | undefined;
      let marker = after === undefined ? undefined : resumeMarkers.get(`${prefix} ${after}`);
      resumeMarkers.delete(`${prefix} ${after}`);
      do {
        const page = await listPage(azure, prefix, marker, signal).catch((error: unknown) => {
          if (marker !== undefined && lastName !== undefined)
            resumeMarkers.set(`${prefix} ${lastName}`, marker);
          if (resumeMarkers.size > MAX_INTERRUPTED) resumeMarkers.delete(resumeMarkers.keys().next().value!);
          throw error;
        });
        for (const { name, properties } of page.items) {
          // This check also stops a server that returns the same page forever.
          if (previousName !== undefined && name <= previousName)
            throw badListingError(prefix, 'is not sorted');
          previousName = name;
          if (after !== undefined && name <= after) continue;
          if (!name.split('/').every(isValidNameSegment)) continue;
          lastName = name;
          const { contentLength: size, lastModified: modifiedAt, accessTier } = properties;
          if (size === undefined) throw badListingError(prefix, 'omits the size of a blob');
          yield { name, size, modified: modifiedAt, storageClass: toStorageClass(accessTier) };
        }
        marker = page.next;
      } while (marker !== undefined);
    },

    async listFolders(prefix, signal) {
      const folders: string[] = [];
      const fullPrefix = azure.address.prefix + prefix;
      let marker: string | undefined;
      do {
        const pageMarker = marker;
        const answer = await azure.request('list the folders', signal, 0, async (abortSignal) => {
          const pages = azure.container
            .listBlobsByHierarchy('/', { prefix: fullPrefix, abortSignal })
            .byPage({
              maxPageSize: azure.namesPerPage,
              ...(pageMarker && { continuationToken: pageMarker }),
            });
          return (await pages.next()).value as ContainerListBlobHierarchySegmentResponse;
        });
        for (const { name } of answer.segment.blobPrefixes ?? []) {
          if (!name.startsWith(fullPrefix))
            throw badListingError(prefix, 'contains names outside the prefix');
          const folder = name.slice(fullPrefix.length, -1);
          if (isValidNameSegment(folder) && folders.push(folder) > MAX_FOLDERS)
            throw badListingError(prefix, 'does not end');
        }
        marker = answer.continuationToken || undefined;
        if (marker !== undefined && marker === pageMarker)
          throw badListingError(prefix, 'repeats its continuation marker');
      } while (marker !== undefined);
      // Sort again, because the order differs without the trailing slash: `a-b/` sorts before `a/`.
      return [...new Set(folders)].sort();
    },
  };
}

interface Page {
  /** The blobs, with the store's prefix removed from their names. */
  readonly items: readonly BlobItem[];
  readonly next: string | undefined;
}

/** @param includeVersions list every version separately, including those of deleted blobs */
export async function listPage(
  azure: AzblobConnection,
  prefix: string,
  marker: string | undefined,
  signal: AbortSignal | undefined,
  includeVersions = false,
): Promise<Page> {
  const { prefix: root } = azure.address;
  const operation = prefix === '' ? 'list the objects' : `list ${prefix}`;
  const answer = await azure.request(operation, signal, 0, async (abortSignal) => {
    const pages = azure.container
      .listBlobsFlat({ prefix: root + prefix, abortSignal, includeVersions })
      .byPage({
        maxPageSize: azure.namesPerPage,
        ...(marker !== undefined && { continuationToken: marker }),
      });
    return (await pages.next()).value as ContainerListBlobFlatSegmentResponse;
  });
  // An account with a hierarchical namespace lists directories among the blobs, and in a different order.
  if (answer._response.bodyAsText.includes('<ResourceType>directory</ResourceType>')) {
    throw new StorageError(
      'storage.bad-url',
      `The account ${azure.address.account} cannot hold a store because it has a hierarchical namespace.`,
      { advice: 'Use a storage account without one (Data Lake Storage Gen2 off).' },
    );
  }
  const items = answer.segment.blobItems.map((item) => {
    if (!item.name.startsWith(root + prefix))
      throw badListingError(prefix, 'contains names outside the prefix');
    return { ...item, name: item.name.slice(root.length) };
  });
  const nextMarker = answer.continuationToken || undefined;
  if (nextMarker !== undefined && nextMarker === marker)
    throw badListingError(prefix, 'repeats its continuation marker');
  return { items, next: nextMarker };
}

/** Lists the versions of a blob, newest first. Without versioning there is one, with an empty id. */
export async function listVersions(
  azure: AzblobConnection,
  name: string,
  signal: AbortSignal | undefined,
): Promise<ObjectVersion[]> {
  const versions: ObjectVersion[] = [];
  let marker: string | undefined;
  do {
    const page = await listPage(azure, name, marker, signal, true);
    for (const { name: blobName, versionId, isCurrentVersion, properties } of page.items) {
      // Skip other blobs, because the listing also contains longer names that start with this name.
      if (blobName !== name) continue;
      versions.push({
        version: versionId ?? '',
        size: properties.contentLength ?? 0,
        modified: properties.lastModified,
        isCurrent: isCurrentVersion === true || versionId === undefined,
      });
    }
    if (versions.length > MAX_VERSIONS) throw badListingError(name, 'does not end');
    marker = (page.items.at(-1)?.name ?? name) > name ? undefined : page.next;
  } while (marker !== undefined);
  // Version ids are timestamps. The current version has no id if it was uploaded while versioning was off.
  return versions.sort(
    (a, b) => Number(b.isCurrent) - Number(a.isCurrent) || (a.version < b.version ? 1 : -1),
  );
}

function badListingError(prefix: string, problem: string): StorageError {
  return badAnswerError(`The server's listing of ${JSON.stringify(prefix)} ${problem}.`);
}
