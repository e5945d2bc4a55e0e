import {
  createEmptyFields,
  isRevisionKey,
  parseCanonicalKeyValue,
  readMainRevision,
  readSubRevision,
  REVISION_KEY_SIZE,
  TOMBSTONE_KEY_SIZE,
} from '@etcd-kloset/mvcc';
import { ByteWriter } from './byte-reader-writer.ts';

/**
 * Encodes rows of the `key` bucket for a chunk. The payload has two sections, so that keys can be listed
 * without reading values. Rows are sorted by etcd key and then by revision, which puts similar values next to
 * each other and saves a seventh of the compressed size. Each row stores its revision, so the reader can
 * restore revision order.
 *
 * The index section starts with two varints: the row count and the base (the lowest main revision). Ten
 * length-prefixed columns follow. A row has an entry in each column that applies to its flags:
 * - flags (u8)
 * - shared key prefix length (varint), key suffix length (varint), key suffix (bytes)
 * - main − base (varint), sub (varint)
 * - main − create_revision (varint), version (varint), lease (u64)
 * - value length (varint)
 *
 * The values section is the concatenation of the values.
 *
 * If a KeyValue is not encoded the way etcd encodes it, the row gets the flag `ROW_RAW` and the whole message
 * goes into the values section unchanged.
 */
export const ROW_TOMBSTONE = 1;
export const ROW_RAW = 2;
export const ROW_LEASE = 4;

/** An upper bound for the twelve varints around the columns. */
const INDEX_OVERHEAD_BYTES = 128;

/** Rows in revision order, as in the bbolt file. `bytes` is the concatenated key and value of each row. */
export interface RawRows {
  readonly bytes: Uint8Array;
  /** The size of each row's key plus value. */
  readonly lengths: Uint32Array;
  /** 1 for each tombstone. A tombstone's bbolt key has 18 bytes instead of 17. */
  readonly tombstones: Uint8Array;
}

export interface PayloadSections {
  readonly index: Uint8Array;
  readonly values: Uint8Array;
}

interface ParsedRow {
  main: number;
  sub: number;
  flags: number;
  key: string;
  keyStart: number;
  sinceCreate: number;
  version: number;
  lease: bigint;
  valueStart: number;
  valueEnd: number;
}

/** @param allocate provides the buffer for the values section, so that frequent callers can reuse one */
export function encodeRowsPayload(
  rows: RawRows,
  allocate: (bytes: number) => Uint8Array = (bytes) => Buffer.allocUnsafe(bytes),
): PayloadSections {
  const parsedRows = parseRows(rows);
  // Latin-1 strings compare as bytes do, and engines sort strings fast.
  parsedRows.sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : a.main - b.main || a.sub - b.sub));

  const lowestMainRevision = parsedRows.reduce(
    (low, row) => Math.min(low, row.main),
    Number.MAX_SAFE_INTEGER,
  );
  const flagsWriter = new ByteWriter(parsedRows.length);
  const sharedPrefixLengths = new ByteWriter(parsedRows.length);
  const keySuffixLengths = new ByteWriter(parsedRows.length);
  const keySuffixes = new ByteWriter(parsedRows.reduce((sum, { key }) => sum + key.length, 0));
  const mainRevisionDeltas = new ByteWriter(parsedRows.length * 3);
  const subRevisions = new ByteWriter(parsedRows.length);
  const createRevisionDeltas = new ByteWriter(parsedRows.length * 3);
  const keyVersionsWriter = new ByteWriter(parsedRows.length);
  const leaseIds = new ByteWriter(16);
  const valueLengths = new ByteWriter(parsedRows.length * 2);
  const valuesSection = allocate(parsedRows.reduce((sum, row) => sum + row.valueEnd - row.valueStart, 0));

  let previousKey: Uint8Array = new Uint8Array(0);
  let valuesWriteOffset = 0;
  for (const row of parsedRows) {
    flagsWriter.u8(row.flags);
    const key = rows.bytes.subarray(row.keyStart, row.keyStart + row.key.length);
    const sharedLength = computeSharedPrefixLength(previousKey, key);
    sharedPrefixLengths.varint(sharedLength);
    keySuffixLengths.varint(key.length - sharedLength);
    keySuffixes.writeBytes(key.subarray(sharedLength));
    previousKey = key;
    mainRevisionDeltas.varint(row.main - lowestMainRevision);
    subRevisions.varint(row.sub);
    if (row.flags === 0 || row.flags === ROW_LEASE) {
      createRevisionDeltas.varint(row.sinceCreate);
      keyVersionsWriter.varint(row.version);
    }
    if (row.flags & ROW_LEASE) leaseIds.u64(row.lease);
    const valueSize = row.valueEnd - row.valueStart;
    valueLengths.varint(valueSize);
    valuesSection.set(rows.bytes.subarray(row.valueStart, row.valueEnd), valuesWriteOffset);
    valuesWriteOffset += valueSize;
  }

  const columns = [
    flagsWriter,
    sharedPrefixLengths,
    keySuffixLengths,
    keySuffixes,
    mainRevisionDeltas,
    subRevisions,
    createRevisionDeltas,
    keyVersionsWriter,
    leaseIds,
    valueLengths,
  ].map((column) => column.finish());
  // A writer that had to grow would hold the keys of a mass deletion several times.
  const indexWriter = new ByteWriter(columns.reduce((sum, { length }) => sum + length, INDEX_OVERHEAD_BYTES))
    .varint(parsedRows.length)
    .varint(parsedRows.length === 0 ? 0 : lowestMainRevision);
  for (const column of columns) indexWriter.writeLengthPrefixed(column);
  return { index: indexWriter.finish(), values: valuesSection };
}

function parseRows({ bytes, lengths, tombstones }: RawRows): ParsedRow[] {
  const parsedRows: ParsedRow[] = [];
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const keyValueFields = createEmptyFields();
  let offset = 0;
  for (let i = 0; i < lengths.length; i++) {
    const revisionKeySize = tombstones[i] ? TOMBSTONE_KEY_SIZE : REVISION_KEY_SIZE;
    const valueStart = offset + revisionKeySize;
    const end = offset + lengths[i]!;
    if (!isRevisionKey(bytes, offset, valueStart)) throw new RangeError('a row has no revision key');
    const row: ParsedRow = {
      main: readMainRevision(bytes, offset),
      sub: readSubRevision(bytes, offset),
      flags: tombstones[i] ? ROW_TOMBSTONE : 0,
      key: '',
      keyStart: 0,
      sinceCreate: 0,
      version: 0,
      lease: 0n,
      valueStart,
      valueEnd: end,
    };
    if (
      parseCanonicalKeyValue(bytes, valueStart, end, keyValueFields) &&
      canEncodeLosslesslyInColumns(row, keyValueFields)
    ) {
      row.key = buffer.toString('latin1', keyValueFields.keyStart, keyValueFields.keyEnd);
      row.keyStart = keyValueFields.keyStart;
      row.sinceCreate = row.main - keyValueFields.createRevision;
      row.version = keyValueFields.version;
      row.lease = keyValueFields.lease;
      row.valueStart = keyValueFields.valueStart;
      row.valueEnd = keyValueFields.valueEnd;
      if (row.lease !== 0n) row.flags |= ROW_LEASE;
    } else {
      row.flags |= ROW_RAW;
    }
    parsedRows.push(row);
    offset = end;
  }
  return parsedRows;
}

/**
 * Whether the columns can represent the row exactly: a tombstone has only a key, and a put has its own
 * revision as mod_revision.
 */
function canEncodeLosslesslyInColumns(row: ParsedRow, fields: ReturnType<typeof createEmptyFields>): boolean {
  if (row.flags & ROW_TOMBSTONE) {
    return (
      fields.createRevision === 0 &&
      fields.modRevision === 0 &&
      fields.version === 0 &&
      fields.lease === 0n &&
      fields.valueStart === fields.valueEnd
    );
  }
  return fields.modRevision === row.main && fields.createRevision > 0 && fields.createRevision <= row.main;
}

/**
 * Returns the length of the common prefix, up to `maxLength`.
 * @param from the number of leading bytes that are already known to be equal
 */
export function computeSharedPrefixLength(
  a: Uint8Array,
  b: Uint8Array,
  maxLength = Math.min(a.length, b.length),
  from = 0,
): number {
  let sharedLength = from;
  while (sharedLength < maxLength && a[sharedLength] === b[sharedLength]) sharedLength++;
  return sharedLength;
}
