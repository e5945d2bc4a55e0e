import { type ErrorContext, KlosetError } from '@etcd-kloset/errors';
import { type ByteRange } from './storage.ts';

export type StorageErrorCode =
  /** The address is not valid. */
  | 'storage.bad-url'
  /** No backend supports the scheme of the address. */
  | 'storage.unknown-scheme'
  /** The folder, bucket or container does not exist. */
  | 'storage.missing'
  /** The path exists but is not a folder. */
  | 'storage.not-a-folder'
  /** The object name or prefix is not valid. */
  | 'storage.bad-name'
  /** The object does not exist. */
  | 'storage.not-found'
  /** The requested bytes lie outside the object. */
  | 'storage.bad-range'
  /** The object exceeds a size limit of the caller or the file system. */
  | 'storage.too-large'
  /** A folder, link or device is in place of an object, or an object is in place of a folder. */
  | 'storage.not-an-object'
  /** The file system cannot put a file in place without the risk of overwriting. */
  | 'storage.no-hard-links'
  /** The storage has no space left, or its quota is exceeded. */
  | 'storage.full'
  /** The storage is read-only. */
  | 'storage.read-only'
  /** The credentials lack a permission for this request. */
  | 'storage.denied'
  /** The path is longer than the file system allows. */
  | 'storage.name-too-long'
  /** The disk or the server reported an I/O error. */
  | 'storage.io'
  /** The server is currently unreachable, or a file handle is stale. */
  | 'storage.unreachable'
  /** A resource limit or a conflicting request caused the failure, and a retry may succeed. */
  | 'storage.busy'
  /** The server is throttling requests. */
  | 'storage.throttled'
  /** The server does not support the operation. */
  | 'storage.unsupported'
  /** Credentials are missing or were rejected. */
  | 'storage.bad-credentials'
  /** The SSH host key is unknown, changed or revoked. */
  | 'storage.host-key'
  /** The region is missing or wrong. */
  | 'storage.wrong-region'
  /** The local clock differs from the server's by more than the server accepts. */
  | 'storage.clock-skew'
  /** The object is in cold storage and has not been retrieved. */
  | 'storage.frozen'
  /** The object's storage class does not support the requested retrieval tier. */
  | 'storage.no-such-tier'
  /** The object is locked and cannot be deleted yet. */
  | 'storage.locked'
  /** The server's response violates the protocol or is corrupt. */
  | 'storage.bad-answer'
  /** The storage was used after `close`. */
  | 'storage.closed';

/** The error class of all backends. `withRetry` repeats a request if `retryable` is true. */
export class StorageError extends KlosetError<StorageErrorCode> {}

export function isStorageError(error: unknown): error is StorageError {
  return error instanceof StorageError;
}

/** Whether TLS rejected the server's certificate. Such an error has the code `storage.denied`, but no permission corrects it. */
export function isCertificateError(error: unknown): boolean {
  return isStorageError(error) && error.context['reason'] === 'certificate';
}

/** How to report one kind of backend failure. `problem` completes the message "Could not … in …: ". */
export interface ErrorDescription {
  readonly code: StorageErrorCode;
  readonly problem: string;
  readonly advice: string;
  readonly retryable?: boolean;
  readonly reason?: 'certificate';
}

/**
 * Builds the `StorageError` for a failed operation.
 *
 * @param operation the operation, worded to follow "could not", such as `put kloset.json`
 */
export function operationError(
  { code, problem, advice, retryable = false, reason }: ErrorDescription,
  operation: string,
  place: string,
  context: ErrorContext,
  cause: unknown,
): StorageError {
  return new StorageError(code, `Could not ${operation} in ${place}: ${problem}.`, {
    advice,
    retryable,
    context: { ...context, ...(reason && { reason }) },
    cause,
  });
}

export function isValidRange({ offset, length }: ByteRange): boolean {
  return [offset, length].every((value) => Number.isSafeInteger(value) && value >= 0);
}

/** @param size the size of the object, if known */
export function badRangeError(
  name: string,
  { offset, length }: ByteRange,
  size: number | undefined,
): StorageError {
  const sizeSuffix = size === undefined ? '' : `, which has ${size} bytes`;
  return new StorageError(
    'storage.bad-range',
    `Cannot read ${length} bytes at offset ${offset} of ${name}${sizeSuffix}.`,
    { context: { size, offset, length } },
  );
}

export function tooLargeError(name: string, length: number, maxBytes: number): StorageError {
  return new StorageError(
    'storage.too-large',
    `${name} would take ${length} bytes of memory; at most ${maxBytes} are expected.`,
    { advice: 'Run check on the store. The object may be corrupt or may have been replaced.' },
  );
}
