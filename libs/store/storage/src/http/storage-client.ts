import { type IncomingMessage } from 'node:http';
import { type CaFile, HttpClient, HttpError, type HttpErrorCode } from '@etcd-kloset/http';
import { StorageError, type StorageErrorCode } from '../storage-error.ts';
import { type HttpLimits } from './request-limits.ts';

/** @throws StorageError `storage.bad-url` if `caFile` cannot be used */
export function createStorageClient({ connectMs, idleMs }: HttpLimits, caFile?: CaFile): HttpClient {
  try {
    return new HttpClient({ keepAlive: true, connectMs, idleMs, caFile });
  } catch (error) {
    throw error instanceof HttpError ? toStorageError(error) : error;
  }
}

const STORAGE_CODES: Partial<Record<HttpErrorCode, StorageErrorCode>> = {
  'http.bad-proxy': 'storage.bad-url',
  'http.bad-ca': 'storage.bad-url',
  'http.too-large': 'storage.bad-answer',
};

/** @param prefix precedes the message, such as `Could not put kloset.json in s3://bucket` */
export function toStorageError(
  { code, message, advice, retryable, cause }: HttpError,
  prefix?: string,
): StorageError {
  const prefixedMessage = prefix === undefined ? message : `${prefix}: ${message.replace(/^The /, 'the ')}`;
  return new StorageError(STORAGE_CODES[code] ?? 'storage.unreachable', prefixedMessage, {
    ...(advice !== undefined && { advice }),
    retryable,
    cause,
  });
}

/**
 * Recognises how a TLS server answers plain HTTP. Go sends a 400 without any header, and nginx and Apache send one
 * with an HTML page.
 *
 * @throws StorageError `storage.bad-url`
 */
export function rejectPlainHttpOnTlsPort(url: URL, response: IncomingMessage): void {
  if (url.protocol !== 'http:' || response.statusCode !== 400) return;
  if (response.rawHeaders.length > 0 && response.headers['content-type']?.startsWith('text/html') !== true)
    return;
  response.destroy();
  throw new StorageError(
    'storage.bad-url',
    `The server ${url.host} rejects plain HTTP, so it probably uses TLS on this port.`,
    {
      advice: `Use the endpoint https://${url.host}.`,
    },
  );
}

export function flattenHeaders({ headers }: IncomingMessage): Record<string, string> {
  return Object.fromEntries(
    Object.entries(headers).flatMap(([name, value]) =>
      value === undefined ? [] : [[name, Array.isArray(value) ? value.join(', ') : value]],
    ),
  );
}
