import path from 'node:path';
import { openFileUrl, openLocal } from './local/open-local.ts';
import { redactUrl } from './addresses.ts';
import { recogniseOtherToolAddress } from './other-tool-addresses.ts';
import { type OpenOptions, type RequestOptions, type Storage } from './storage.ts';
import { StorageError } from './storage-error.ts';
import { createRetryRunner, type RetryPolicy, withRetry } from './storage-wrappers.ts';

interface Backend {
  /** An example address, for the message that lists the supported schemes. */
  readonly example: string;
  open(url: string, options: OpenOptions): Promise<Storage>;
}

/** One entry for each scheme, without its colon. A backend with heavy dependencies imports them in `open`. */
const backends: Readonly<Record<string, Backend>> = {
  file: { example: 'file:///srv/backups/etcd', open: openFileUrl },
  s3: {
    example: 's3://bucket/prefix?region=eu-central-1',
    open: async (url, options) => (await import('./s3/s3-storage.ts')).openS3(url, options),
  },
  azblob: {
    example: 'azblob://container/prefix?account=NAME',
    open: async (url) => (await import('./azblob/azblob-storage.ts')).openAzblob(url),
  },
  sftp: {
    example: 'sftp://user@host/srv/backups',
    open: async (url, options) => (await import('./sftp/open-sftp.ts')).openSftp(url, options),
  },
};

/** A scheme needs at least two letters, so that a Windows drive letter is not mistaken for one. */
const schemePattern = /^([a-z][a-z0-9+.-]+):/i;

/**
 * Opens a storage from a plain path or a URL.
 *
 * Throws `storage.bad-url`, `storage.unknown-scheme`, `storage.missing` (without `create`),
 * `storage.not-a-folder`, or `storage.no-hard-links` (with `create`, on a file system that cannot store
 * objects safely).
 */
export async function openStorage(url: string, options: OpenOptions = {}): Promise<Storage> {
  if (url === '' || url.includes('\0')) {
    throw new StorageError('storage.bad-url', 'The address of the store is empty or has a zero byte in it.', {
      advice: `Give a folder, or a URL such as ${formatExampleUrls()}.`,
    });
  }
  const scheme = schemePattern.exec(url)?.[1]?.toLowerCase();
  const backend = scheme !== undefined && Object.hasOwn(backends, scheme) ? backends[scheme] : undefined;
  const foreign = recogniseOtherToolAddress(url);
  if (foreign !== undefined) {
    const code = scheme !== undefined && backend === undefined ? 'storage.unknown-scheme' : 'storage.bad-url';
    const advice = foreign.equivalent === undefined ? foreign.advice : `Use ${foreign.equivalent} instead.`;
    throw new StorageError(code, `The address of the store ${foreign.problem}.`, {
      advice: `${advice} If you mean a local folder of that name, write ./ in front.`,
    });
  }
  if (scheme === undefined) return openLocal(path.resolve(url), options);
  if (backend === undefined) {
    throw new StorageError(
      'storage.unknown-scheme',
      `The store address ${redactUrl(url)} has the unsupported scheme ${scheme}:.`,
      {
        advice: `Use a plain path or one of ${formatExampleUrls()}. If you mean a folder of that name, write ./ in front.`,
      },
    );
  }
  return backend.open(url, options);
}

/**
 * Opens a storage the way that programs use it: temporary failures are retried, both in every request and while
 * opening, which is when SFTP connects. `options.signal` aborts only the opening.
 */
export async function openStorageWithRetry(
  url: string,
  options: OpenOptions & RequestOptions = {},
  policy: RetryPolicy = {},
): Promise<Storage> {
  return withRetry(await createRetryRunner(policy)('open', options, () => openStorage(url, options)), policy);
}

function formatExampleUrls(): string {
  return Object.values(backends)
    .map((backend) => backend.example)
    .join(', ');
}
