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
export function hashChunkKeys({ chunk: openChunkJob, seed }: KeyHashesJob): KeyHashes {
  const openedChunk = verifyAndOpenChunk(openChunkJob);
  const indexSection = openedChunk.decryptIndex();
  let rows = decodeRowsPayload(indexSection, undefined);
  if (hasRawRows(rows)) rows = decodeRowsPayload(indexSection, openedChunk.decryptValues());
  const hasher = createKeyHasher(seed);
  const hashes = new Uint32Array(rows.count * 2);
  for (let rowIndex = 0; rowIndex < rows.count; rowIndex++) {
    const key = rows.userKey(rowIndex) ?? readRawRowKey(rows, rowIndex);
    hasher.hash(key, 0, key.length);
    hashes[rowIndex * 2] = hasher.low;
    hashes[rowIndex * 2 + 1] = hasher.high;
  }
  return { hashes };
}

function hasRawRows(rows: DecodedRows): boolean {
  for (let rowIndex = 0; rowIndex < rows.count; rowIndex++) {
    if (rows.userKey(rowIndex) === undefined && rows.valueSize(rowIndex) > 0) return true;
  }
  return false;
}

const NO_KEY = new Uint8Array(0);

/**
 * Returns the key of a row that is stored in raw form. The row of a revision bump is empty and has no key.
 */
function readRawRowKey(rows: DecodedRows, rowIndex: number): Uint8Array {
  if (rows.valueSize(rowIndex) === 0) return NO_KEY;
  const encodedKeyValue = rows.value(rowIndex);
  const keyBounds = { keyStart: 0, keyEnd: 0 };
  // A decoded snapshot contains only valid KeyValue messages, so the fallback should never apply.
  return findUserKey(encodedKeyValue, 0, encodedKeyValue.length, keyBounds)
    ? encodedKeyValue.subarray(keyBounds.keyStart, keyBounds.keyEnd)
    : NO_KEY;
}
