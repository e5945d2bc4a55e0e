import { EtcdError } from '../etcd-error.ts';

/**
 * The part of the protocol buffers encoding that etcd's messages need: varints and length-delimited fields.
 * Fields of other wire types are skipped, as unknown fields must be.
 */

const VARINT = 0;
const FIXED64 = 1;
const BYTES = 2;
const FIXED32 = 5;

export type FieldValue = string | Uint8Array | bigint | boolean;

/** Encodes a message. As proto3 requires, fields with the default value are omitted. */
export function encodeMessage(fields: readonly (readonly [number, FieldValue])[]): Buffer {
  const parts: Buffer[] = [];
  for (const [fieldNumber, value] of fields) {
    if (typeof value === 'bigint' || typeof value === 'boolean') {
      const unsignedValue = BigInt.asUintN(64, BigInt(value));
      if (unsignedValue !== 0n) parts.push(encodeTag(fieldNumber, VARINT), encodeVarint(unsignedValue));
    } else {
      const bytes = Buffer.from(value);
      if (bytes.length === 0) continue;
      parts.push(encodeTag(fieldNumber, BYTES), encodeVarint(BigInt(bytes.length)), bytes);
    }
  }
  return Buffer.concat(parts);
}

function encodeTag(field: number, wireType: number): Buffer {
  return encodeVarint(BigInt(field * 8 + wireType));
}

function encodeVarint(value: bigint): Buffer {
  const bytes: number[] = [];
  let remainingBits = value;
  while (remainingBits > 0x7fn) {
    bytes.push(Number(remainingBits & 0x7fn) | 0x80);
    remainingBits >>= 7n;
  }
  bytes.push(Number(remainingBits));
  return Buffer.from(bytes);
}

interface FieldVisitor {
  varint?(field: number, value: bigint): void;
  /** `value` is a view of the message: it is not copied. */
  bytes?(field: number, value: Uint8Array): void;
}

/** Calls the visitor for each field. Throws `etcd.bad-response` if the message is truncated or malformed. */
export function readFields(message: Uint8Array, visitor: FieldVisitor): void {
  const cursor: Cursor = { message, at: 0 };
  while (cursor.at < message.length) readField(cursor, visitor);
}

/** Yields the values of a repeated length-delimited field one at a time, as views of the message. */
export function* readRepeatedField(
  message: Uint8Array,
  fieldNumber: number,
): Generator<Uint8Array, void, undefined> {
  const cursor: Cursor = { message, at: 0 };
  const values: Uint8Array[] = [];
  const visitor: FieldVisitor = {
    bytes(field, value) {
      if (field === fieldNumber) values.push(value);
    },
  };
  while (cursor.at < message.length) {
    readField(cursor, visitor);
    if (values.length > 0) yield values.pop()!;
  }
}

function readField(cursor: Cursor, visitor: FieldVisitor): void {
  const tag = Number(readVarint(cursor));
  const fieldNumber = Math.floor(tag / 8);
  switch (tag % 8) {
    case VARINT: {
      const value = readVarint(cursor);
      visitor.varint?.(fieldNumber, value);
      break;
    }
    case BYTES: {
      const value = readBytes(cursor, Number(readVarint(cursor)));
      visitor.bytes?.(fieldNumber, value);
      break;
    }
    case FIXED64:
      readBytes(cursor, 8);
      break;
    case FIXED32:
      readBytes(cursor, 4);
      break;
    default:
      throw malformedMessageError(`a field of wire type ${tag % 8}`);
  }
}

/** Interprets a varint as a signed 64-bit two's complement number. */
export function toSignedInt64(value: bigint): bigint {
  return BigInt.asIntN(64, value);
}

interface Cursor {
  readonly message: Uint8Array;
  at: number;
}

function readVarint(cursor: Cursor): bigint {
  // Most values fit into 28 bits, which can be decoded without BigInt.
  let lowBits = 0;
  for (let shift = 0; shift < 28; shift += 7) {
    const byte = readNextByte(cursor);
    lowBits |= (byte & 0x7f) << shift;
    if (byte < 0x80) return BigInt(lowBits);
  }
  let value = BigInt(lowBits);
  for (let shift = 28n; shift < 70n; shift += 7n) {
    const byte = readNextByte(cursor);
    value |= BigInt(byte & 0x7f) << shift;
    if (byte < 0x80) return BigInt.asUintN(64, value);
  }
  throw malformedMessageError('a number of more than 64 bits');
}

function readNextByte(cursor: Cursor): number {
  const byte = cursor.message[cursor.at];
  if (byte === undefined) throw malformedMessageError('a truncated field');
  cursor.at += 1;
  return byte;
}

function readBytes(cursor: Cursor, length: number): Uint8Array {
  const end = cursor.at + length;
  if (end > cursor.message.length) throw malformedMessageError('a truncated field');
  const value = cursor.message.subarray(cursor.at, end);
  cursor.at = end;
  return value;
}

function malformedMessageError(detail: string): EtcdError {
  return new EtcdError('etcd.bad-response', `A message cannot be decoded: it has ${detail}.`, {
    advice: 'Check that the endpoint is an etcd member and not another service.',
  });
}
