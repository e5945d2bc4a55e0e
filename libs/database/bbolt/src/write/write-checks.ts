import { BoltError } from '../bolt-error.ts';
import { compareBytes } from '../format/bytes.ts';
import {
  LEAF_ELEMENT_BYTES,
  MAX_KEY_BYTES,
  MAX_LEAF_BYTES,
  MAX_PAGE_BYTES,
  PAGE_HEADER_BYTES,
} from '../format/layout.ts';

/** Keeps every written leaf below the reader's size limit, at any page size. */
const MAX_ROW_BYTES = MAX_LEAF_BYTES - MAX_PAGE_BYTES - PAGE_HEADER_BYTES - LEAF_ELEMENT_BYTES;

/** @throws BoltError `bbolt.write-limit` */
export function requireValidRowSize(keyBytes: number, valueBytes: number): void {
  if (keyBytes < 1 || keyBytes > MAX_KEY_BYTES) {
    throw new BoltError('bbolt.write-limit', `A key of ${keyBytes} bytes cannot be stored in a bbolt file.`, {
      advice: `Keys must have 1 to ${MAX_KEY_BYTES} bytes.`,
      context: { keyBytes },
    });
  }
  if (valueBytes < 0 || keyBytes + valueBytes > MAX_ROW_BYTES) {
    throw new BoltError(
      'bbolt.write-limit',
      `A row of ${keyBytes + valueBytes} bytes exceeds the size limit.`,
      {
        advice: `Rows can have up to ${MAX_ROW_BYTES} bytes.`,
        context: { keyBytes, valueBytes },
      },
    );
  }
}

/** @throws BoltError `bbolt.write-order` */
export function requireAscendingBucketNames(previous: Uint8Array | undefined, name: Uint8Array): void {
  if (previous !== undefined && compareBytes(previous, name) >= 0) {
    throw outOfOrderError('The name of a bucket does not sort after the previous name.');
  }
}

export function outOfOrderError(message: string): BoltError {
  return new BoltError('bbolt.write-order', message, {
    advice: 'Pass buckets in ascending name order, and their rows in ascending key order.',
  });
}
