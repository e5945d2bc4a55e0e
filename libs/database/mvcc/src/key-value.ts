/**
 * mvccpb.KeyValue, the value of a row (etcd api/mvccpb/kv.proto):
 * 1 key bytes, 2 create_revision, 3 mod_revision, 4 version, 5 value bytes, 6 lease (varints).
 */
export interface KeyValueFields {
  /** Offsets into the bytes that were parsed. */
  keyStart: number;
  keyEnd: number;
  createRevision: number;
  modRevision: number;
  version: number;
  valueStart: number;
  valueEnd: number;
  /** Lease id; 0n when there is none. */
  lease: bigint;
}

const KEY = 0x0a;
const CREATE_REVISION = 0x10;
const MOD_REVISION = 0x18;
const VERSION = 0x20;
const VALUE = 0x2a;
const LEASE = 0x30;
const NO_LEASE = 0n;

export function createEmptyFields(): KeyValueFields {
  return {
    keyStart: 0,
    keyEnd: 0,
    createRevision: 0,
    modRevision: 0,
    version: 0,
    valueStart: 0,
    valueEnd: 0,
    lease: NO_LEASE,
  };
}

/**
 * Parses `bytes[start, end)` into `fields` if it is canonical, which means that encoding the fields again gives
 * identical bytes: fields in ascending order, no default values, shortest varints, and no number above 2^53
 * except the lease. Otherwise it returns false, and the caller must store the row verbatim.
 */
export function parseCanonicalKeyValue(
  bytes: Uint8Array,
  start: number,
  end: number,
  fields: KeyValueFields,
): boolean {
  resetFields(fields, start);
  const cursor = { position: start, end };
  let lastTag = 0;
  while (cursor.position < end) {
    const tag = bytes[cursor.position++]!;
    if (tag <= lastTag) return false;
    lastTag = tag;
    if (tag === KEY || tag === VALUE) {
      const length = readVarint(bytes, cursor);
      if (length <= 0 || length > end - cursor.position) return false;
      if (tag === KEY) {
        fields.keyStart = cursor.position;
        fields.keyEnd = cursor.position + length;
      } else {
        fields.valueStart = cursor.position;
        fields.valueEnd = cursor.position + length;
      }
      cursor.position += length;
    } else if (tag === LEASE) {
      fields.lease = readVarint64(bytes, cursor);
      if (fields.lease <= NO_LEASE) return false;
    } else {
      const value = readVarint(bytes, cursor);
      if (value <= 0) return false;
      if (tag === CREATE_REVISION) fields.createRevision = value;
      else if (tag === MOD_REVISION) fields.modRevision = value;
      else if (tag === VERSION) fields.version = value;
      else return false;
    }
  }
  return cursor.position === end;
}

/**
 * Finds the user key in a row's value, which does not have to be canonical. Parsing stops at the key, which
 * etcd writes first.
 * @returns false if the bytes are not a KeyValue. Otherwise the key is at `[fields.keyStart, fields.keyEnd)`, which
 * is empty if the row has none.
 */
export function findUserKey(
  bytes: Uint8Array,
  start: number,
  end: number,
  fields: { keyStart: number; keyEnd: number },
): boolean {
  fields.keyStart = start;
  fields.keyEnd = start;
  const cursor = { position: start, end };
  while (cursor.position < end) {
    const tag = readVarint(bytes, cursor);
    if (tag < 0) return false;
    const wireType = tag % 8;
    if (wireType === 0) {
      if (!skipVarint(bytes, cursor)) return false;
    } else if (wireType === 2) {
      const length = readVarint(bytes, cursor);
      if (length < 0 || length > end - cursor.position) return false;
      if (tag === KEY) {
        fields.keyStart = cursor.position;
        fields.keyEnd = cursor.position + length;
        return true;
      }
      cursor.position += length;
    } else {
      return false;
    }
  }
  return true;
}

/** The size that `writeKeyValue` will need. */
export function computeEncodedKeyValueSize(
  fields: { createRevision: number; modRevision: number; version: number; lease: bigint },
  keySize: number,
  valueSize: number,
): number {
  return (
    (keySize === 0 ? 0 : 1 + computeVarintSize(keySize) + keySize) +
    (fields.createRevision === 0 ? 0 : 1 + computeVarintSize(fields.createRevision)) +
    (fields.modRevision === 0 ? 0 : 1 + computeVarintSize(fields.modRevision)) +
    (fields.version === 0 ? 0 : 1 + computeVarintSize(fields.version)) +
    (valueSize === 0 ? 0 : 1 + computeVarintSize(valueSize) + valueSize) +
    (fields.lease === NO_LEASE ? 0 : 1 + computeVarint64Size(fields.lease))
  );
}

/** Writes a KeyValue in canonical form at `offset` of `output`; returns the offset after it. */
export function writeKeyValue(
  output: Uint8Array,
  offset: number,
  key: Uint8Array,
  numbers: { createRevision: number; modRevision: number; version: number; lease: bigint },
  value: Uint8Array,
): number {
  let writeOffset = offset;
  if (key.length > 0) {
    output[writeOffset++] = KEY;
    writeOffset = writeVarint(output, writeOffset, key.length);
    output.set(key, writeOffset);
    writeOffset += key.length;
  }
  if (numbers.createRevision !== 0) {
    output[writeOffset++] = CREATE_REVISION;
    writeOffset = writeVarint(output, writeOffset, numbers.createRevision);
  }
  if (numbers.modRevision !== 0) {
    output[writeOffset++] = MOD_REVISION;
    writeOffset = writeVarint(output, writeOffset, numbers.modRevision);
  }
  if (numbers.version !== 0) {
    output[writeOffset++] = VERSION;
    writeOffset = writeVarint(output, writeOffset, numbers.version);
  }
  if (value.length > 0) {
    output[writeOffset++] = VALUE;
    writeOffset = writeVarint(output, writeOffset, value.length);
    output.set(value, writeOffset);
    writeOffset += value.length;
  }
  if (numbers.lease !== NO_LEASE) {
    output[writeOffset++] = LEASE;
    let remainingLeaseValue = BigInt.asUintN(64, numbers.lease);
    while (remainingLeaseValue > 0x7fn) {
      output[writeOffset++] = Number(remainingLeaseValue & 0x7fn) | 0x80;
      remainingLeaseValue >>= 7n;
    }
    output[writeOffset++] = Number(remainingLeaseValue);
  }
  return writeOffset;
}

function resetFields(fields: KeyValueFields, start: number): void {
  fields.keyStart = fields.keyEnd = fields.valueStart = fields.valueEnd = start;
  fields.createRevision = fields.modRevision = fields.version = 0;
  fields.lease = NO_LEASE;
}

interface Cursor {
  position: number;
  readonly end: number;
}

/** A shortest-form varint up to 2^53 - 1; -1 for anything else. */
function readVarint(bytes: Uint8Array, at: Cursor): number {
  let value = 0;
  let scale = 1;
  for (let i = 0; i < 8; i++) {
    if (at.position >= at.end) return -1;
    const byte = bytes[at.position++]!;
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) {
      if (byte === 0 && i > 0) return -1;
      return value <= Number.MAX_SAFE_INTEGER ? value : -1;
    }
    scale *= 128;
  }
  return -1;
}

/** Skips a varint of up to ten bytes, which is the length of a negative number. */
function skipVarint(bytes: Uint8Array, at: Cursor): boolean {
  for (let i = 0; i < 10 && at.position < at.end; i++) if (bytes[at.position++]! < 0x80) return true;
  return false;
}

/** A shortest-form varint below 2^63; -1n for anything else. */
function readVarint64(bytes: Uint8Array, at: Cursor): bigint {
  let value = 0n;
  for (let i = 0n; i < 9n; i++) {
    if (at.position >= at.end) return -1n;
    const byte = bytes[at.position++]!;
    value |= BigInt(byte & 0x7f) << (7n * i);
    if (byte < 0x80) return byte === 0 && i > 0n ? -1n : value;
  }
  return -1n;
}

function computeVarintSize(value: number): number {
  let size = 1;
  for (let remainingBits = value; remainingBits >= 128; remainingBits = Math.floor(remainingBits / 128))
    size++;
  return size;
}

function computeVarint64Size(value: bigint): number {
  let size = 1;
  for (let remainingBits = BigInt.asUintN(64, value); remainingBits > 0x7fn; remainingBits >>= 7n) size++;
  return size;
}

function writeVarint(output: Uint8Array, offset: number, value: number): number {
  let writeOffset = offset;
  let remainingBits = value;
  while (remainingBits >= 128) {
    output[writeOffset++] = (remainingBits % 128) | 0x80;
    remainingBits = Math.floor(remainingBits / 128);
  }
  output[writeOffset++] = remainingBits;
  return writeOffset;
}
