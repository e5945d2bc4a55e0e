import { formatShellCommand } from '@etcd-kloset/errors';
import { ListObjectVersionsCommand, type ListObjectVersionsCommandOutput } from '@aws-sdk/client-s3';
import { assertObjectName, assertPrefix } from '../object-name.ts';
import { type HistoryOptions, type ObjectHistory, type ObjectVersions } from '../storage.ts';
import { isStorageError, StorageError } from '../storage-error.ts';
import { getObject, normalizeStorageClass } from './objects.ts';
import { type S3Address } from './s3-address.ts';
import { type S3Connection } from './s3-connection.ts';
import { getHttpStatus } from './s3-error.ts';
import { collectHistories, isHidden, toNewestVersionInfo, type VersionPage } from '../object-history.ts';
import { putNewVersion } from './put-object.ts';

/**
 * Access to overwritten and deleted objects in a versioned bucket. Listing them needs s3:ListBucketVersions.
 */
export function createObjectVersions(s3: S3Connection): Required<ObjectVersions> {
  return {
    async list(name, { signal } = {}) {
      assertObjectName(name);
      return s3.request(`list the versions of ${name}`, signal, 0, async (abortSignal) => {
        try {
          const versions = await listVersions(s3, s3.address.prefix + name, abortSignal);
          return versions
            .filter(({ isMarker: isDeleteMarker }) => !isDeleteMarker)
            .map(({ version, size, modified, isCurrent }) => ({ version, size, modified, isCurrent }));
        } catch (error) {
          if (isVersioningUnsupported(error)) return [];
          throw error;
        }
      });
    },

    async get(name, version, options = {}) {
      assertObjectName(name);
      try {
        return await getObject(s3, name, options.range, options, version);
      } catch (error) {
        if (!isStorageError(error) || error.code !== 'storage.frozen') throw error;
        throw new StorageError(error.code, error.message, {
          advice: `Retrieve it with \`${formatAwsRestoreObjectCommand(s3.address, s3.address.prefix + name, version)}\`, and try again when the retrieval has finished, usually some hours later.`,
          cause: error,
        });
      }
    },

    async removed(prefix, options = {}) {
      assertPrefix(prefix);
      const histories = await listHistories(
        s3,
        prefix,
        { ...options, filter: isHidden },
        options.failIfDenied === true,
      );
      return (histories ?? []).map(toNewestVersionInfo);
    },

    history: (prefix, options = {}) => listHistories(s3, prefix, options, true),

    async putOver(name, bytes, { signal } = {}) {
      assertObjectName(name);
      await putNewVersion(s3, name, bytes, signal);
    },
  };
}

/** One version of an object, or a delete marker. */
export interface FoundVersion {
  readonly version: string;
  readonly isMarker: boolean;
  readonly isCurrent: boolean;
  readonly size: number;
  readonly modified: Date;
}

/**
 * The server gives no version ids. Google Cloud Storage uses generations instead, which need other requests.
 */
class MissingVersionIds extends Error {}

/** A limit that stops endless version listings. */
const MAX_VERSIONS = 100_000;

/**
 * Lists the versions and delete markers of a key, newest first. Without versioning there is one, with the id
 * `null`.
 */
export async function listVersions(
  s3: S3Connection,
  key: string,
  abortSignal: AbortSignal,
): Promise<FoundVersion[]> {
  const versions: FoundVersion[] = [];
  let pageCursor: { KeyMarker?: string | undefined; VersionIdMarker?: string | undefined } = {};
  for (;;) {
    const page = await s3.client.send(
      new ListObjectVersionsCommand({ Bucket: s3.address.bucket, Prefix: key, ...pageCursor }),
      { abortSignal },
    );
    const versionsAndDeleteMarkers = [
      ...(page.Versions ?? []).map((each) => ({ ...each, isMarker: false })),
      ...(page.DeleteMarkers ?? []).map((each) => ({ ...each, Size: 0, isMarker: true })),
    ];
    const lacksVersionIds =
      versionsAndDeleteMarkers.length > 0 &&
      versionsAndDeleteMarkers.every(({ VersionId }) => VersionId === undefined);
    if (lacksVersionIds) throw new MissingVersionIds();
    for (const {
      Key,
      VersionId,
      Size,
      LastModified,
      IsLatest,
      isMarker: isDeleteMarker,
    } of versionsAndDeleteMarkers) {
      if (Key !== key) continue;
      if (VersionId === undefined || Size === undefined || LastModified === undefined)
        throw badListingError(`of ${key}`, 'omits the id, size or time of a version');
      versions.push({
        version: VersionId,
        isMarker: isDeleteMarker,
        isCurrent: IsLatest === true,
        size: Size,
        modified: LastModified,
      });
    }
    // Stop when the listing reaches longer keys with the same prefix.
    const isLastPage = page.IsTruncated !== true || (page.NextKeyMarker ?? '') > key;
    if (isLastPage) return sortNewestFirst(versions);
    if (page.NextKeyMarker === undefined || versions.length > MAX_VERSIONS)
      throw badListingError(`of ${key}`, 'does not end');
    const isCursorRepeated =
      page.NextKeyMarker === pageCursor.KeyMarker && page.NextVersionIdMarker === pageCursor.VersionIdMarker;
    if (isCursorRepeated) throw badListingError(`of ${key}`, 'repeats its continuation marker');
    pageCursor = { KeyMarker: page.NextKeyMarker, VersionIdMarker: page.NextVersionIdMarker };
  }
}

/**
 * Versions and markers arrive as separate lists, each newest first. Times have whole seconds, so the sort
 * must be stable.
 */
function sortNewestFirst(versions: FoundVersion[]): FoundVersion[] {
  return versions.sort(
    (a, b) => Number(b.isCurrent) - Number(a.isCurrent) || b.modified.getTime() - a.modified.getTime(),
  );
}

/** Whether the error shows that the server does not support S3's version listing. */
export function isVersioningUnsupported(error: unknown): boolean {
  if (error instanceof MissingVersionIds) return true;
  const status = getHttpStatus(error);
  if (status === 405 || status === 501) return true;
  return (
    status === 400 && ['InvalidRequest', 'InvalidArgument', 'NotImplemented'].includes((error as Error).name)
  );
}

/** Builds the AWS CLI command that retrieves one version of an object for a week. */
function formatAwsRestoreObjectCommand(
  { bucket, endpoint, region, profile }: S3Address,
  key: string,
  version: string,
): string {
  const options = {
    bucket,
    key,
    'version-id': version,
    'restore-request': 'Days=7',
    'endpoint-url': endpoint,
    region,
    profile,
  };
  const optionArguments = Object.entries(options).flatMap(([name, value]) =>
    // Use `--name=value`, because a version id may start with a dash.
    value === undefined ? [] : [`--${name}=${formatShellCommand([value])}`],
  );
  return ['aws s3api restore-object', ...optionArguments].join(' ');
}

/** A listing with more versions than this is treated as endless. */
const MAX_LISTED = 10_000_000;

/** @returns undefined if the versions cannot be listed */
async function listHistories(
  s3: S3Connection,
  prefix: string,
  options: HistoryOptions,
  failIfDenied: boolean,
): Promise<ObjectHistory[] | undefined> {
  try {
    return await collectHistories(
      listVersionPages(s3, prefix, options, failIfDenied),
      'newest first',
      options,
    );
  } catch (error) {
    if (error instanceof MissingVersionIds) return undefined;
    throw error;
  }
}

function parseVersionPage(
  { address }: S3Connection,
  prefix: string,
  page: ListObjectVersionsCommandOutput,
): VersionPage {
  const items: VersionPage['items'][number][] = [];
  for (const { Key, LastModified } of page.DeleteMarkers ?? []) {
    if (Key?.startsWith(address.prefix + prefix) !== true || LastModified === undefined) continue;
    items.push({ name: Key.slice(address.prefix.length), deletedAt: LastModified });
  }
  for (const { Key, VersionId, Size, LastModified, IsLatest, ETag, StorageClass } of page.Versions ?? []) {
    if (Key?.startsWith(address.prefix + prefix) !== true) continue;
    if (VersionId === undefined) throw new MissingVersionIds();
    if (Size === undefined || LastModified === undefined)
      throw badListingError(`of ${Key}`, 'omits the size or time of a version');
    items.push({
      name: Key.slice(address.prefix.length),
      version: {
        version: VersionId,
        size: Size,
        modified: LastModified,
        isCurrent: IsLatest !== false,
        contentTag: ETag,
        storageClass: normalizeStorageClass(StorageClass),
      },
    });
  }
  return { items, isLast: page.IsTruncated !== true };
}

/** @throws MissingVersionIds */
async function* listVersionPages(
  s3: S3Connection,
  prefix: string,
  { signal, after, limit }: HistoryOptions,
  failIfDenied: boolean,
): AsyncGenerator<VersionPage> {
  const fullPrefix = s3.address.prefix + prefix;
  let listedCount = 0;
  let pageCursor: { KeyMarker?: string | undefined; VersionIdMarker?: string | undefined } = {
    KeyMarker: after === undefined ? undefined : s3.address.prefix + after,
  };
  for (;;) {
    const currentPageCursor = pageCursor;
    const page = await s3.request('list deleted and overwritten objects', signal, 0, async (abortSignal) => {
      const listCommand = new ListObjectVersionsCommand({
        Bucket: s3.address.bucket,
        Prefix: fullPrefix,
        MaxKeys: limit && Math.min(1000, limit + listedCount),
        ...currentPageCursor,
      });
      try {
        return await s3.client.send(listCommand, { abortSignal });
      } catch (error) {
        const status = getHttpStatus(error) ?? 0;
        if (status === 403 ? !failIfDenied : UNVERSIONED.includes(status)) return undefined;
        throw error;
      }
    });
    if (page === undefined) throw new MissingVersionIds();
    const pageCount = (page.Versions?.length ?? 0) + (page.DeleteMarkers?.length ?? 0);
    listedCount += pageCount;
    if (listedCount > MAX_LISTED || (pageCount === 0 && page.IsTruncated === true))
      throw badListingError(`below ${JSON.stringify(prefix)}`, 'does not end');
    yield parseVersionPage(s3, prefix, page);
    if (page.IsTruncated !== true) return;
    pageCursor = { KeyMarker: page.NextKeyMarker, VersionIdMarker: page.NextVersionIdMarker };
    const hasCursorAdvanced =
      pageCursor.KeyMarker !== undefined &&
      (pageCursor.KeyMarker > (currentPageCursor.KeyMarker ?? '') ||
        pageCursor.VersionIdMarker !== currentPageCursor.VersionIdMarker);
    if (!hasCursorAdvanced)
      throw badListingError(
        `below ${JSON.stringify(fullPrefix)}`,
        'has a missing or repeated continuation marker',
      );
  }
}

/** Statuses that mean that the server has no versioning. */
const UNVERSIONED: readonly number[] = [400, 405, 501];

function badListingError(subject: string, problem: string): StorageError {
  return new StorageError(
    'storage.bad-answer',
    `The server's listing of the versions ${subject} ${problem}.`,
    {
      advice: 'Check the server. Its listings are not compatible with S3.',
    },
  );
}
