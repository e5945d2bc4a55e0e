import { KlosetStoreError } from '../errors.ts';
import { ByteReader, ByteWriter } from './byte-reader-writer.ts';

/** Rows of the `key` bucket as columns, in revision order. All arrays have at least `count` elements. */
export interface RowColumns {
  readonly count: number;
  readonly main: Float64Array;
  readonly sub: Uint32Array;
  /** The size of the row's key and value in the bbolt file. */
  readonly length: Uint32Array;
  readonly tombstone: Uint8Array;
  readonly crc: Uint32Array;
  /** The keyed hash of each row's key and value, 16 bytes per row. */
  readonly hash: Uint8Array;
}

export function newRowColumns(capacity: number): RowColumns & { count: number } {
  return {
    count: 0,
    main: new Float64Array(capacity),
    sub: new Uint32Array(capacity),
    length: new Uint32Array(capacity),
    tombstone: new Uint8Array(capacity),
    crc: new Uint32Array(capacity),
    hash: new Uint8Array(capacity * 16),
  };
}

/**
 * A table describes the rows of several chunks, with one section per chunk. A section lists each row's revision,
 * keyed hash, CRC-32C and length, in revision order. Layout before encryption (docs/reference/store-format.md):
 *
 * ```
 * u8 version = 1
 * varint sections, then for each: 32 bytes SHA-256 of the encrypted chunk, varint its size, varint rows,
 *   varint bytes of all rows, varint first main, varint first sub, varint size of the columns
 * then the columns of each section, one after the other
 * ```
 * Columns: main as differences (varint), sub (varint), length·2 + tombstone (varint), CRC-32C (u32),
 * keyed hash (16 bytes). A section can be copied into another table as it is.
 */
export interface TableSection {
  /** The SHA-256 of the encrypted chunk, in hex. */
  readonly digest: string;
  readonly objectSize: number;
  readonly rows: number;
  readonly plainBytes: number;
  readonly firstMain: number;
  readonly firstSub: number;
  /** The encoded columns. */
  readonly columns: Uint8Array;
}

const VERSION = 1;

/** The limit on a table's sections. It equals the limit on a table's rows, because each section has at least one row. */
const MAX_SECTIONS = 262_144;

export function encodeTable(sections: readonly TableSection[]): Uint8Array[] {
  const headerWriter = new ByteWriter(64 + sections.length * 64).u8(VERSION).varint(sections.length);
  for (const section of sections) {
    headerWriter
      .writeBytes(Buffer.from(section.digest, 'hex'))
      .varint(section.objectSize)
      .varint(section.rows)
      .varint(section.plainBytes)
      .varint(section.firstMain)
      .varint(section.firstSub)
      .varint(section.columns.length);
  }
  return [headerWriter.finish(), ...sections.map((section) => section.columns)];
}

export function decodeTable(plaintext: Uint8Array): TableSection[] {
  const reader = new ByteReader(plaintext, 'a table');
  const version = reader.u8();
  if (version > VERSION) throw newerFormatError();
  if (version < VERSION) throw reader.malformedError('its format version is invalid');
  const sectionCount = reader.readItemCount(38);
  if (sectionCount > MAX_SECTIONS) throw reader.malformedError(`it has ${sectionCount} sections`);
  const sectionHeaders = Array.from({ length: sectionCount }, () => ({
    digest: Buffer.from(reader.readBytes(32)).toString('hex'),
    objectSize: reader.varint(),
    rows: reader.varint(),
    plainBytes: reader.varint(),
    firstMain: reader.varint(),
    firstSub: reader.varint(),
    columnBytes: reader.varint(),
  }));
  const sections = sectionHeaders.map(({ columnBytes: columnsSizeBytes, ...sectionHeader }) => {
    if (sectionHeader.rows * 23 > columnsSizeBytes)
      throw reader.malformedError('a section is too small for its rows');
    return { ...sectionHeader, columns: reader.readBytes(columnsSizeBytes) };
  });
  reader.requireEnd();
  return sections;
}

/** Encodes rows `[from, to)` of `rows`, which are in revision order. */
export function encodeColumns(rows: RowColumns, from: number, to: number): Uint8Array {
  const writer = new ByteWriter((to - from) * 28 + 16);
  let previousRevision = 0;
  for (let i = from; i < to; i++) {
    writer.varint(rows.main[i]! - previousRevision);
    previousRevision = rows.main[i]!;
  }
  for (let i = from; i < to; i++) writer.varint(rows.sub[i]!);
  for (let i = from; i < to; i++) writer.varint(rows.length[i]! * 2 + rows.tombstone[i]!);
  for (let i = from; i < to; i++) writer.u32(rows.crc[i]!);
  return writer.writeBytes(rows.hash.subarray(from * 16, to * 16)).finish();
}

/** @throws KlosetStoreError `object.malformed`, also when rows are not in revision order. */
export function decodeColumns(section: TableSection): RowColumns {
  const reader = new ByteReader(section.columns, 'a table');
  const rowColumns = newRowColumns(section.rows);
  rowColumns.count = section.rows;
  let mainRevision = 0;
  for (let i = 0; i < section.rows; i++) rowColumns.main[i] = mainRevision += reader.varint();
  if (mainRevision > Number.MAX_SAFE_INTEGER) throw reader.malformedError('a row has a revision above 2^53');
  for (let i = 0; i < section.rows; i++) rowColumns.sub[i] = reader.u32Varint();
  for (let i = 0; i < section.rows; i++) {
    const lengthAndTombstoneBit = reader.u32Varint();
    rowColumns.length[i] = lengthAndTombstoneBit >>> 1;
    rowColumns.tombstone[i] = lengthAndTombstoneBit & 1;
  }
  for (let i = 0; i < section.rows; i++) rowColumns.crc[i] = reader.u32();
  rowColumns.hash.set(reader.readBytes(section.rows * 16));
  reader.requireEnd();
  for (let i = 1; i < section.rows; i++) {
    if (rowColumns.main[i] === rowColumns.main[i - 1] && rowColumns.sub[i]! <= rowColumns.sub[i - 1]!) {
      throw reader.malformedError('its rows are not in revision order');
    }
  }
  if (
    section.rows > 0 &&
    (rowColumns.main[0] !== section.firstMain || rowColumns.sub[0] !== section.firstSub)
  ) {
    throw reader.malformedError('a section does not begin at its declared revision');
  }
  return rowColumns;
}

function newerFormatError(): KlosetStoreError {
  return new KlosetStoreError('store.newer-format', 'a table was written in a newer format', {
    advice: 'Use a newer etcd-kloset for this store.',
  });
}
