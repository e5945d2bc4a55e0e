/**
 * Parses and writes the rows of etcd's `key` bucket, computes etcd's status hash and HashKV from them, and
 * holds metadata for millions of rows in bounded memory.
 */

export { combineCrc32c, crc32c } from './crc32c.ts';
export { MvccError } from './errors.ts';
export { hashKV, hashKVInSteps, findNewestLiveRows, type PositionSet } from './hash-kv.ts';
export { createKeyHasher, type KeyHasher, KeyMap } from './key-hash.ts';
export {
  createEmptyFields,
  findUserKey,
  computeEncodedKeyValueSize,
  parseCanonicalKeyValue,
  writeKeyValue,
  type KeyValueFields,
} from './key-value.ts';
export {
  isRevisionKey,
  readMainRevision,
  readSubRevision,
  REVISION_KEY_SIZE,
  TOMBSTONE_KEY_SIZE,
  writeRevisionKey,
} from './revision.ts';
export { type RevisionRow, type RevisionRows, RevisionRowsBuilder } from './revision-rows.ts';
export { type KeyDifferences, LiveKeys } from './live-keys.ts';
export {
  openAnonymousTempFile,
  sumAnonymousTempFileBytes,
  readFully,
  writeFully,
} from './anonymous-temp-file.ts';
export * from './row-metadata.ts';
export { StatusHash } from './status-hash.ts';
