/* The byte formats of etcd, written from its source code and independently of the product's. */
import { crc32c } from '@node-rs/crc32';

type Field = readonly [number: number, value: number | bigint | Uint8Array | undefined];

/** Encodes a protobuf message. Fields with a default value are omitted. */
export function encodeProtobuf(fields: readonly Field[]): Buffer {
  return Buffer.concat(
    fields.flatMap(([number, value = 0]) => {
      if (typeof value !== 'object') return Number(value) === 0 ? [] : [varint(number * 8), varint(value)];
      return value.length === 0 ? [] : [varint(number * 8 + 2), varint(value.length), value];
    }),
  );
}

function varint(value: number | bigint): Buffer {
  const bytes: number[] = [];
  let rest = BigInt(value);
  for (; rest >= 128n; rest >>= 7n) bytes.push(Number(rest & 127n) | 128);
  return Buffer.from([...bytes, Number(rest)]);
}

export function bigEndian(value: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(BigInt(value));
  return bytes;
}

export function revisionKey(main: number, sub = 0, isTombstone = false): Buffer {
  return Buffer.concat([
    bigEndian(main),
    Buffer.from('_'),
    bigEndian(sub),
    Buffer.from(isTombstone ? 't' : ''),
  ]);
}

export interface RawRow {
  readonly key: Buffer;
  readonly value: Buffer;
}

export function checksumRows(rows: readonly RawRow[], prefix = ''): number {
  return crc32c(Buffer.concat([Buffer.from(prefix), ...rows.flatMap(({ key, value }) => [key, value])]));
}

/** Reads the rows of the bucket `key` from a bbolt file. */
export function readKeyBucket(file: Buffer): RawRow[] {
  const pageSize = file.readUInt32LE(24);
  const newest = file.readBigUInt64LE(64) > file.readBigUInt64LE(pageSize + 64) ? 0 : pageSize;
  const pageAt = (bytes: Buffer, offset: number): Buffer =>
    file.subarray(Number(bytes.readBigUInt64LE(offset)) * pageSize);
  const readTree = (page: Buffer): RawRow[] =>
    Array.from({ length: page.readUInt16LE(10) }, (_, index) => 16 + 16 * index).flatMap((element) => {
      if (page.readUInt16LE(8) === 1) return readTree(pageAt(page, element + 8));
      const start = element + page.readUInt32LE(element + 4);
      const middle = start + page.readUInt32LE(element + 8);
      const end = middle + page.readUInt32LE(element + 12);
      return { key: page.subarray(start, middle), value: page.subarray(middle, end) };
    });
  const { value } = readTree(pageAt(file, newest + 32)).find(({ key }) => key.toString() === 'key')!;
  return readTree(value.readBigUInt64LE(0) === 0n ? value.subarray(16) : pageAt(value, 0));
}
