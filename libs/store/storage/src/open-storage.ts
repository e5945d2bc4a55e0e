import path from 'node:path';
import { detectStorageKind, parseScheme, STORAGE_BACKENDS, type StorageBackend } from './backends.ts';
import { openLocal } from './local/open-local.ts';
import { redactUrl } from './addresses.ts';
import { recogniseOtherToolAddress } from './other-tool-addresses.ts';
import { type OpenOptions, type RequestOptions, type Storage } from './storage.ts';
import { StorageError } from './storage-error.ts';
import { createRetryRunner, type RetryPolicy, withRetry } from './storage-wrappers.ts';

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
  const scheme = parseScheme(url);
  const kind = detectStorageKind(url);
  const backend: StorageBackend | undefined = kind && STORAGE_BACKENDS[kind];
  const otherToolAddress = recogniseOtherToolAddress(url);
  if (otherToolAddress !== undefined) {
    const code = backend === undefined ? 'storage.unknown-scheme' : 'storage.bad-url';
    const advice =
      otherToolAddress.equivalent === undefined
        ? otherToolAddress.advice
        : `Use ${otherToolAddress.equivalent} instead.`;
    throw new StorageError(code, `The address of the store ${otherToolAddress.problem}.`, {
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

/**
 * Returns an address that reaches the same server on a machine that lacks this one's `AWS_ENDPOINT_URL`, AWS profile, Azure
 * variables and ssh aliases. It makes no request. An invalid address is returned unchanged, because opening it reports the mistake.
 */
export async function withExplicitEndpoint(url: string): Promise<string> {
  if (detectStorageKind(url) === 'sftp')
    return (await import('./sftp/open-sftp.ts')).resolveSshAlias(url).catch(() => url);
  if (detectStorageKind(url) === 'azblob')
    return (await import('./azblob/explicit-account.ts')).addAzureAccount(url).catch(() => url);
  if (detectStorageKind(url) !== 's3') return url;
  const { addS3Endpoint } = await import('./s3/explicit-endpoint.ts');
  return addS3Endpoint(url).catch(() => url);
}

function formatExampleUrls(): string {
  return Object.values(STORAGE_BACKENDS)
    .map((backend) => backend.example)
    .join(', ');
}
