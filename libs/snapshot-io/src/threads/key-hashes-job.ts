import { decodeRowsPayload, type DecodedRows } from '@etcd-kloset/kloset';
import { findUserKey, createKeyHasher } from '@etcd-kloset/mvcc';
import { verifyAndOpenChunk } from './decrypt-chunk-job.ts';
import { type KeyHashes, type KeyHashesJob } from './thread-messages.ts';

/**
 * Hashes the user key of each row in a chunk. It decrypts the values section only if a row is stored in raw
 * form, because such a row has its key in that section.
 *
 * @throws KlosetStoreError
 */
export function hashChunkKeys({ chunk, seed }: KeyHashesJob): KeyHashes {
  const openedChunk = verifyAndOpenChunk(chunk);
  const index = openedChunk.decryptIndex();
  let rows = decodeRowsPayload(index, undefined);
  if (hasRawRows(rows)) rows = decodeRowsPayload(index, openedChunk.decryptValues());
  const hasher = createKeyHasher(seed);
  const hashes = new Uint32Array(rows.count * 2);
  for (let row = 0; row < rows.count; row++) {
    const key = rows.userKey(row) ?? readRawRowKey(rows, row);
    hasher.hash(key, 0, key.length);
    hashes[row * 2] = hasher.low;
    hashes[row * 2 + 1] = hasher.high;
  }
  return { hashes };
}

function hasRawRows(rows: DecodedRows): boolean {
  for (let row = 0; row < rows.count; row++) {
    if (rows.userKey(row) === undefined && rows.valueSize(row) > 0) return true;
  }
  return false;
}

const NO_KEY = new Uint8Array(0);

/**
 * Returns the key of a row that is stored in raw form. The row of a revision bump is empty and has no key.
 */
function readRawRowKey(rows: DecodedRows, row: number): Uint8Array {
  if (rows.valueSize(row) === 0) return NO_KEY;
  const value = rows.value(row);
  const keyBounds = { keyStart: 0, keyEnd: 0 };
  // A decoded snapshot contains only valid KeyValue messages, so the fallback should never apply.
  return findUserKey(value, 0, value.length, keyBounds)
    ? value.subarray(keyBounds.keyStart, keyBounds.keyEnd)
    : NO_KEY;
}
