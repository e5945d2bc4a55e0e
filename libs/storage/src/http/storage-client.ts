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
  const text = prefix === undefined ? message : `${prefix}: ${message.replace(/^The /, 'the ')}`;
  return new StorageError(STORAGE_CODES[code] ?? 'storage.unreachable', text, {
    ...(advice !== undefined && { advice }),
    retryable,
    cause,
  });
}

export function flattenHeaders({ headers }: IncomingMessage): Record<string, string> {
  return Object.fromEntries(
    Object.entries(headers).flatMap(([name, value]) =>
      value === undefined ? [] : [[name, Array.isArray(value) ? value.join(', ') : value]],
    ),
  );
}
