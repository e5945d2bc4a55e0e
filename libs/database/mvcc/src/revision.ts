import { MvccError } from './errors.ts';

/**
 * Keys of etcd's `key` bucket (etcd server/storage/mvcc/revision.go): 17 bytes, big-endian u64 main
 * revision, `_`, big-endian u64 sub revision; an 18th byte `t` marks a tombstone.
 */
export const REVISION_KEY_SIZE = 17;
export const TOMBSTONE_KEY_SIZE = 18;

const UNDERSCORE = 0x5f;
const TOMBSTONE_MARK = 0x74;
/**
 * The limit for the upper 32 bits of a main revision. A larger revision cannot be represented exactly. Reaching the
 * limit would take 2,800 years at 100,000 writes per second.
 */
const MAX_HIGH_WORD = 0x1f_ffff;

/** True when `bytes[start, end)` has the shape of a revision key. */
export function isRevisionKey(bytes: Uint8Array, start: number, end: number): boolean {
  const size = end - start;
  if (size !== REVISION_KEY_SIZE && size !== TOMBSTONE_KEY_SIZE) return false;
  if (bytes[start + 8] !== UNDERSCORE) return false;
  return size === REVISION_KEY_SIZE || bytes[start + REVISION_KEY_SIZE] === TOMBSTONE_MARK;
}

/**
 * The main revision, as an exact number.
 * @throws MvccError `mvcc.bad-revision` above 2^53 - 1.
 */
export function readMainRevision(bytes: Uint8Array, start: number): number {
  const highBits = readU32(bytes, start);
  if (highBits > MAX_HIGH_WORD) {
    throw new MvccError('mvcc.bad-revision', 'a row has a main revision above 2^53');
  }
  return highBits * 0x1_0000_0000 + readU32(bytes, start + 4);
}

/**
 * Reads the sub revision, which is the position of a row within its transaction.
 * @throws MvccError `mvcc.bad-revision` above 2^32 - 1.
 */
export function readSubRevision(bytes: Uint8Array, start: number): number {
  if (readU32(bytes, start + 9) !== 0) {
    throw new MvccError('mvcc.bad-revision', 'a row has a sub revision above 2^32');
  }
  return readU32(bytes, start + 13);
}

/** Writes a revision key at `offset` of `output`; returns its size. */
export function writeRevisionKey(
  output: Uint8Array,
  offset: number,
  main: number,
  sub: number,
  tombstone: boolean,
): number {
  writeU32(output, offset, Math.floor(main / 0x1_0000_0000));
  writeU32(output, offset + 4, main >>> 0);
  output[offset + 8] = UNDERSCORE;
  writeU32(output, offset + 9, 0);
  writeU32(output, offset + 13, sub);
  if (!tombstone) return REVISION_KEY_SIZE;
  output[offset + 17] = TOMBSTONE_MARK;
  return TOMBSTONE_KEY_SIZE;
}

function readU32(bytes: Uint8Array, at: number): number {
  return ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0;
}

function writeU32(output: Uint8Array, at: number, value: number): void {
  output[at] = value >>> 24;
  output[at + 1] = value >>> 16;
  output[at + 2] = value >>> 8;
  output[at + 3] = value;
}
