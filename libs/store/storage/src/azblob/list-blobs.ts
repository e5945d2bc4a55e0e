import {
  type BlobItem,
  type ContainerListBlobFlatSegmentResponse,
  type ContainerListBlobHierarchySegmentResponse,
  StorageResponseFormat,
} from '@azure/storage-blob';
import { isValidNameSegment } from '../object-name.ts';
import { type ListOptions, type ObjectInfo, type ObjectVersion } from '../storage.ts';
import { StorageError } from '../storage-error.ts';
import { type AzblobConnection } from './azblob-connection.ts';
import { toStorageClass, badResponseError } from './blobs.ts';

/** By default, the SDK asks for Apache Arrow and reads that response as a stream, which the transport's size limit does not cover. */
const XML_LISTING = { responseFormat: StorageResponseFormat.Xml };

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

export function createBlobLister(azure: AzblobConnection): Listing {
  /**
   * The continuation marker of each interrupted listing, keyed by prefix and last yielded name. Azure resumes
   * only from its own markers, not from a name.
   */
  const resumeTokenByPrefixAndName = new Map<string, string>();

  return {
    async *listObjects(prefix, { signal, after }) {
      let lastYieldedName = after;
      let previousListedName: string | undefined;
      let continuationToken =
        after === undefined ? undefined : resumeTokenByPrefixAndName.get(`${prefix} ${after}`);
      resumeTokenByPrefixAndName.delete(`${prefix} ${after}`);
      do {
        const page = await listPage(azure, prefix, continuationToken, signal).catch((error: unknown) => {
          if (continuationToken !== undefined && lastYieldedName !== undefined)
            resumeTokenByPrefixAndName.set(`${prefix} ${lastYieldedName}`, continuationToken);
          if (resumeTokenByPrefixAndName.size > MAX_INTERRUPTED)
            resumeTokenByPrefixAndName.delete(resumeTokenByPrefixAndName.keys().next().value!);
          throw error;
        });
        for (const { name, properties } of page.items) {
          // This check also stops a server that returns the same page forever.
          if (previousListedName !== undefined && name <= previousListedName)
            throw badListingError(prefix, 'is not sorted');
          previousListedName = name;
          if (after !== undefined && name <= after) continue;
          if (!name.split('/').every(isValidNameSegment)) continue;
          lastYieldedName = name;
          const { contentLength: size, lastModified: modifiedAt, accessTier } = properties;
          if (size === undefined) throw badListingError(prefix, 'omits the size of a blob');
          yield { name, size, modified: modifiedAt, storageClass: toStorageClass(accessTier) };
        }
        continuationToken = page.next;
      } while (continuationToken !== undefined);
    },

    async listFolders(prefix, signal) {
      const folders: string[] = [];
      const fullPrefix = azure.address.prefix + prefix;
      let continuationToken: string | undefined;
      do {
        const currentPageToken = continuationToken;
        const listResponse = await azure.request('list the folders', signal, 0, async (abortSignal) => {
          const pageIterator = azure.container
            .listBlobsByHierarchy('/', { ...XML_LISTING, prefix: fullPrefix, abortSignal })
            .byPage({
              maxPageSize: azure.namesPerPage,
              ...(currentPageToken && { continuationToken: currentPageToken }),
            });
          return (await pageIterator.next()).value as ContainerListBlobHierarchySegmentResponse;
        });
        requireCompleteListing(prefix, listResponse._response.bodyAsText);
        for (const { name } of listResponse.segment.blobPrefixes ?? []) {
          if (!name.startsWith(fullPrefix))
            throw badListingError(prefix, 'contains names outside the prefix');
          const folder = name.slice(fullPrefix.length, -1);
          if (isValidNameSegment(folder) && folders.push(folder) > MAX_FOLDERS)
            throw badListingError(prefix, 'does not end');
        }
        continuationToken = listResponse.continuationToken || undefined;
        if (continuationToken !== undefined && continuationToken === currentPageToken)
          throw badListingError(prefix, 'repeats its continuation marker');
      } while (continuationToken !== undefined);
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

interface PageOptions {
  /** Lists every version separately, including those of deleted blobs. */
  readonly includeVersions?: boolean;
  /** The server may skip the names before this one. */
  readonly after?: string | undefined;
  readonly limit?: number | undefined;
}

export async function listPage(
  azure: AzblobConnection,
  prefix: string,
  continuationToken: string | undefined,
  signal: AbortSignal | undefined,
  { includeVersions = false, after, limit = azure.namesPerPage }: PageOptions = {},
): Promise<Page> {
  const { prefix: storePrefix } = azure.address;
  const operationDescription = prefix === '' ? 'list the objects' : `list ${prefix}`;
  const listResponse = await azure.request(operationDescription, signal, 0, async (abortSignal) => {
    const pageIterator = azure.container
      .listBlobsFlat({
        ...XML_LISTING,
        prefix: storePrefix + prefix,
        abortSignal,
        includeVersions,
        ...(after !== undefined && { startFrom: storePrefix + after }),
      })
      .byPage({
        maxPageSize: limit,
        ...(continuationToken !== undefined && { continuationToken }),
      });
    return (await pageIterator.next()).value as ContainerListBlobFlatSegmentResponse;
  });
  requireCompleteListing(prefix, listResponse._response.bodyAsText);
  // An account with a hierarchical namespace lists directories among the blobs, and in a different order.
  if (listResponse._response.bodyAsText.includes('<ResourceType>directory</ResourceType>')) {
    throw new StorageError(
      'storage.bad-url',
      `The account ${azure.address.account} cannot hold a store because it has a hierarchical namespace.`,
      { advice: 'Use a storage account without one (Data Lake Storage Gen2 off).' },
    );
  }
  const items = listResponse.segment.blobItems.map((item) => {
    if (!item.name.startsWith(storePrefix + prefix))
      throw badListingError(prefix, 'contains names outside the prefix');
    return { ...item, name: item.name.slice(storePrefix.length) };
  });
  const nextContinuationToken = listResponse.continuationToken || undefined;
  if (nextContinuationToken !== undefined && nextContinuationToken === continuationToken)
    throw badListingError(prefix, 'repeats its continuation marker');
  return { items, next: nextContinuationToken };
}

/** The SDK takes any other text for an empty listing. */
function requireCompleteListing(prefix: string, xml: string): void {
  if (!xml.trimEnd().endsWith('</EnumerationResults>')) throw badListingError(prefix, 'is malformed');
}

/** Lists the versions of a blob, newest first. Without versioning there is one, with an empty id. */
export async function listVersions(
  azure: AzblobConnection,
  name: string,
  signal: AbortSignal | undefined,
): Promise<ObjectVersion[]> {
  const versions: ObjectVersion[] = [];
  let continuationToken: string | undefined;
  do {
    const page = await listPage(azure, name, continuationToken, signal, { includeVersions: true });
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
    continuationToken = (page.items.at(-1)?.name ?? name) > name ? undefined : page.next;
  } while (continuationToken !== undefined);
  // Version ids are timestamps. The current version has no id if it was uploaded while versioning was off.
  return versions.sort(
    (a, b) => Number(b.isCurrent) - Number(a.isCurrent) || (a.version < b.version ? 1 : -1),
  );
}

function badListingError(prefix: string, problem: string): StorageError {
  return badResponseError(`The server's listing of ${JSON.stringify(prefix)} ${problem}.`);
}
