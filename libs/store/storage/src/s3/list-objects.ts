import { ListObjectsV2Command, type ListObjectsV2CommandOutput } from '@aws-sdk/client-s3';
import { isValidNameSegment } from '../object-name.ts';
import { type ListOptions, type ObjectInfo } from '../storage.ts';
import { StorageError } from '../storage-error.ts';
import { type S3Connection } from './s3-connection.ts';
import { normalizeStorageClass } from './objects.ts';

/** A limit that stops endless listings. It is far above any real number of clusters. */
const MAX_FOLDERS = 1_000_000;

/** Yields every object under `prefix` in byte order, reading 1,000 names per page. */
export async function* listObjects(
  s3: S3Connection,
  prefix: string,
  { signal, after }: ListOptions,
): AsyncGenerator<ObjectInfo> {
  let lastName: string | undefined;
  for await (const page of listObjectPages(s3, prefix, { after }, signal)) {
    for (const { Key: key, Size: size, LastModified: modifiedAt, StorageClass } of page.Contents ?? []) {
      if (key === undefined || size === undefined || modifiedAt === undefined)
        throw badListingError(prefix, 'omits the key, size or time of an object');
      if (!key.startsWith(s3.address.prefix + prefix))
        throw badListingError(prefix, 'contains names outside the prefix');
      const name = key.slice(s3.address.prefix.length);
      // This check also stops a server that returns the same page forever.
      if (lastName !== undefined && name <= lastName) throw badListingError(prefix, 'is not sorted');
      lastName = name;
      // Skip earlier names here too, because some servers ignore `StartAfter`.
      if (after !== undefined && name <= after) continue;
      if (name.split('/').every(isValidNameSegment)) {
        // Drop the milliseconds that some servers list, because `stat` can report only whole seconds.
        modifiedAt.setUTCMilliseconds(0);
        yield { name, size, modified: modifiedAt, storageClass: normalizeStorageClass(StorageClass) };
      }
    }
  }
}

/** Lists the names of the folders directly under `prefix`. */
export async function listFolders(
  s3: S3Connection,
  prefix: string,
  signal: AbortSignal | undefined,
): Promise<string[]> {
  const folders: string[] = [];
  let previousCommonPrefix: string | undefined;
  const fullPrefix = s3.address.prefix + prefix;
  for await (const page of listObjectPages(s3, prefix, { delimiter: '/' }, signal)) {
    for (const { Prefix: commonPrefix } of page.CommonPrefixes ?? []) {
      if (commonPrefix?.startsWith(fullPrefix) !== true)
        throw badListingError(prefix, 'contains names outside the prefix');
      if (previousCommonPrefix !== undefined && commonPrefix <= previousCommonPrefix)
        throw badListingError(prefix, 'is not sorted');
      previousCommonPrefix = commonPrefix;
      const name = commonPrefix.slice(fullPrefix.length, -1);
      if (isValidNameSegment(name) && folders.push(name) > MAX_FOLDERS)
        throw badListingError(prefix, 'does not end');
    }
  }
  // Sort again, because the order differs without the trailing slash: `a-b/` sorts before `a/`.
  return folders.sort();
}

async function* listObjectPages(
  s3: S3Connection,
  prefix: string,
  { delimiter, after }: { readonly delimiter?: string; readonly after?: string | undefined },
  signal: AbortSignal | undefined,
): AsyncGenerator<ListObjectsV2CommandOutput> {
  let nextPageToken: string | undefined;
  do {
    const pageToken = nextPageToken;
    const page = await s3.request(
      prefix === '' ? 'list the objects' : `list ${prefix}`,
      signal,
      0,
      (abortSignal) =>
        s3.client.send(
          new ListObjectsV2Command({
            Bucket: s3.address.bucket,
            Prefix: s3.address.prefix + prefix,
            MaxKeys: s3.limits.namesPerPage,
            Delimiter: delimiter,
            StartAfter: after && s3.address.prefix + after,
            ContinuationToken: pageToken,
          }),
          { abortSignal },
        ),
    );
    yield page;
    nextPageToken = page.IsTruncated === true ? page.NextContinuationToken : undefined;
    if (page.IsTruncated === true && (nextPageToken === undefined || nextPageToken === pageToken)) {
      throw badListingError(prefix, 'has a missing or repeated continuation token');
    }
  } while (nextPageToken !== undefined);
}

function badListingError(prefix: string, problem: string): StorageError {
  return new StorageError(
    'storage.bad-answer',
    `The server's listing of ${JSON.stringify(prefix)} ${problem}.`,
    {
      advice: 'Check the server. Its listings are not compatible with S3.',
    },
  );
}
