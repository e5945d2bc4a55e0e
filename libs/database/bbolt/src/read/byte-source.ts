import { damagedFileError } from '../bolt-error.ts';

/**
 * Random access to the bytes of a file. Reads are synchronous, because they run in a worker thread or in the
 * CLI.
 */
export interface ByteSource {
  /** The size of the file in bytes. */
  readonly size: number;
  /**
   * The bytes are valid until the next call of `read`.
   *
   * @throws BoltError `bbolt.truncated` past the end, `bbolt.read` when the operating system cannot read
   */
  read(position: number, length: number): Uint8Array;
}

/** Reads from memory. `read` returns views, so `bytes` must not change while the source is in use. */
export function memorySource(bytes: Uint8Array): ByteSource {
  return {
    size: bytes.length,
    read(position, length) {
      requireRangeInFile(position, length, bytes.length);
      return bytes.subarray(position, position + length);
    },
  };
}

export function requireRangeInFile(position: number, length: number, size: number): void {
  if (position < 0 || length < 0 || position + length > size) throw truncatedError(position, length, size);
}

export function truncatedError(position: number, length: number, size: number): Error {
  return damagedFileError(
    'bbolt.truncated',
    `The file has only ${size} bytes, but ${length} bytes at offset ${position} are needed.`,
    { position, length, size },
  );
}
