import { getFips, hash } from 'node:crypto';
import { type Readable } from 'node:stream';
import { type ByteRange, type GetOptions, type ObjectInfo } from '../storage.ts';
import { badRangeError, isValidRange, StorageError, tooLargeError } from '../storage-error.ts';
import { type Request } from './request-limits.ts';

/** The response to a GET request for an object. */
interface Answer {
  readonly body: Readable | undefined;
  readonly length: number | undefined;
  readonly contentRange: string | undefined;
  /** The MD5 that the server stored at upload time. Set it if the SDK does not verify the digest itself. */
  readonly md5?: Uint8Array | undefined;
}

/**
 * Reads an object or a byte range, and detects responses that are too long, too short or corrupt.
 *
 * @param sendGetRequest sends the GET request for the object or range
 * @param readMetadata returns the object's metadata; used for an empty range, which HTTP cannot request
 */
export async function readObject(
  runRequest: Request,
  name: string,
  range: ByteRange | undefined,
  { signal, maxBytes = Number.MAX_SAFE_INTEGER }: GetOptions,
  sendGetRequest: (abortSignal: AbortSignal) => Promise<Answer>,
  readMetadata: () => Promise<ObjectInfo | undefined>,
): Promise<Buffer> {
  if (range !== undefined) {
    if (!isValidRange(range)) throw badRangeError(name, range, undefined);
    if (range.length > maxBytes) throw tooLargeError(name, range.length, maxBytes);
    if (range.length === 0) {
      const info = await readMetadata();
      if (info === undefined) throw notFoundError(name);
      if (range.offset > info.size) throw badRangeError(name, range, info.size);
      return Buffer.allocUnsafeSlow(0);
    }
  }
  return runRequest(`read ${name}`, signal, 0, async (abortSignal, extendDeadline) => {
    const { body, length: contentLength, contentRange, md5 } = await sendGetRequest(abortSignal);
    if (body === undefined || contentLength === undefined) {
      body?.destroy();
      throw new StorageError('storage.bad-answer', `The server did not report the size of ${name}.`);
    }
    try {
      if (range !== undefined) requireResponseMatchesRange(name, range, contentLength, contentRange);
      if (contentLength > maxBytes) throw tooLargeError(name, contentLength, maxBytes);
    } catch (error) {
      body.destroy();
      throw error;
    }
    const bytes = await readBody(body, contentLength, name, extendDeadline);
    const isIntact = range !== undefined || !md5?.length || getFips() !== 0 || matchesMd5(bytes, md5);
    if (!isIntact) throw badBodyError(name, CHECKSUM_MISMATCH, true);
    return bytes;
  });
}

export function notFoundError(name: string): StorageError {
  return new StorageError('storage.not-found', `${name} is not in the store.`);
}

function matchesMd5(bytes: Buffer, md5: Uint8Array): boolean {
  return hash('md5', bytes, 'buffer').equals(md5);
}

/**
 * Servers truncate a range that extends past the end of the object, so compare the response with the request.
 */
function requireResponseMatchesRange(
  name: string,
  range: ByteRange,
  length: number,
  contentRange: string | undefined,
): void {
  if (length === 0) throw badRangeError(name, range, undefined);
  const contentRangeMatch = /^bytes (\d+)-(\d+)\/(\d+)$/.exec(contentRange ?? '');
  if (contentRangeMatch === null || Number(contentRangeMatch[1]) !== range.offset) {
    throw new StorageError('storage.bad-answer', `The server ignored the requested range of ${name}.`);
  }
  if (length !== range.length) throw badRangeError(name, range, Number(contentRangeMatch[3]));
}

/**
 * Memory up to this size is allocated at once, and the rest as data arrives, because a server can claim any
 * length.
 */
const MAX_PREALLOCATED_BYTES = 64 * 1024 * 1024;

/** Reads a body that must have exactly `length` bytes. */
async function readBody(
  body: Readable,
  length: number,
  name: string,
  onBytes: (bytes: number) => void,
): Promise<Buffer> {
  let bytes = Buffer.allocUnsafeSlow(Math.min(length, MAX_PREALLOCATED_BYTES));
  let filledBytes = 0;
  try {
    for await (const part of body as AsyncIterable<Uint8Array>) {
      onBytes(part.length);
      if (filledBytes + part.length > length)
        throw badBodyError(name, `more than the ${length} bytes it announced`, false);
      if (filledBytes + part.length > bytes.length)
        bytes = growBuffer(bytes, Math.min(length, bytes.length * 2 + part.length));
      bytes.set(part, filledBytes);
      filledBytes += part.length;
    }
  } catch (error) {
    // The S3 and Azure SDKs also verify the length and checksum. Translate their errors.
    const { message } = error as Error;
    if (/^Checksum mismatch/.test(message)) throw badBodyError(name, CHECKSUM_MISMATCH, true);
    if (/received more data/i.test(message))
      throw badBodyError(name, 'a different number of bytes than it announced', true);
    throw error;
  } finally {
    body.destroy();
  }
  if (filledBytes < length)
    throw badBodyError(name, `${filledBytes} of the ${length} bytes it announced`, true);
  return bytes;
}

function growBuffer(bytes: Buffer<ArrayBuffer>, length: number): Buffer<ArrayBuffer> {
  const largerBuffer = Buffer.allocUnsafeSlow(length);
  largerBuffer.set(bytes);
  return largerBuffer;
}

const CHECKSUM_MISMATCH = 'data that does not match its checksum';

function badBodyError(name: string, problem: string, retryable: boolean): StorageError {
  return new StorageError('storage.bad-answer', `The server sent ${problem} for ${name}.`, {
    advice: 'Check the server and any proxy in between.',
    retryable,
  });
}
