import {
  createEmptyFields,
  isRevisionKey,
  type KeyValueFields,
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

/** The offsets of the rows and of their keys. Objects would need more memory than the rows of a mass deletion do. */
interface RowLayout {
  readonly rowStarts: Uint32Array;
  /** The key of a row with the flag `ROW_RAW` is empty. */
  readonly keyStarts: Uint32Array;
  readonly keyLengths: Uint32Array;
  readonly lowestMainRevision: number;
  readonly valueBytes: number;
}

/** @param allocate provides the buffer for the values section, so that frequent callers can reuse one */
export function encodeRowsPayload(
  rows: RawRows,
  allocate: (bytes: number) => Uint8Array = (bytes) => Buffer.allocUnsafe(bytes),
): PayloadSections {
  const { bytes, lengths } = rows;
  const count = lengths.length;
  const { rowStarts, keyStarts, keyLengths, lowestMainRevision, valueBytes } = readRowLayout(rows);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const countSharedKeyBytes = (a: number, b: number): number =>
    countEqualBytes(view, keyStarts[a]!, keyStarts[b]!, Math.min(keyLengths[a]!, keyLengths[b]!));
  const sortedRows = Array.from({ length: count }, (_, row) => row).sort((a, b) => {
    const sharedLength = countSharedKeyBytes(a, b);
    if (sharedLength < keyLengths[a]! && sharedLength < keyLengths[b]!)
      return bytes[keyStarts[a]! + sharedLength]! - bytes[keyStarts[b]! + sharedLength]!;
    return keyLengths[a]! - keyLengths[b]! || compareRevisions(bytes, rowStarts[a]!, rowStarts[b]!);
  });

  const flagsWriter = new ByteWriter(count);
  const sharedPrefixLengths = new ByteWriter(count);
  const keySuffixLengths = new ByteWriter(count);
  const mainRevisionDeltas = new ByteWriter(count * 3);
  const subRevisions = new ByteWriter(count);
  const createRevisionDeltas = new ByteWriter(count * 3);
  const keyVersionsWriter = new ByteWriter(count);
  const leaseIds = new ByteWriter(16);
  const valueLengths = new ByteWriter(count * 2);
  const valuesSection = allocate(valueBytes);

  const fields = createEmptyFields();
  const sharedLengths = new Uint32Array(count);
  let keySuffixBytes = 0;
  let valuesWriteOffset = 0;
  for (let position = 0; position < count; position++) {
    const row = sortedRows[position]!;
    const flags = parseRow(rows, row, rowStarts[row]!, fields);
    flagsWriter.u8(flags);
    const sharedLength = position === 0 ? 0 : countSharedKeyBytes(sortedRows[position - 1]!, row);
    sharedLengths[row] = sharedLength;
    sharedPrefixLengths.varint(sharedLength);
    keySuffixLengths.varint(keyLengths[row]! - sharedLength);
    keySuffixBytes += keyLengths[row]! - sharedLength;
    const main = readMainRevision(bytes, rowStarts[row]!);
    mainRevisionDeltas.varint(main - lowestMainRevision);
    subRevisions.varint(readSubRevision(bytes, rowStarts[row]!));
    if (flags === 0 || flags === ROW_LEASE) {
      createRevisionDeltas.varint(main - fields.createRevision);
      keyVersionsWriter.varint(fields.version);
    }
    if (flags & ROW_LEASE) leaseIds.u64(fields.lease);
    const valueSize = fields.valueEnd - fields.valueStart;
    valueLengths.varint(valueSize);
    valuesSection.set(bytes.subarray(fields.valueStart, fields.valueEnd), valuesWriteOffset);
    valuesWriteOffset += valueSize;
  }

  const columnsBeforeKeys = [flagsWriter, sharedPrefixLengths, keySuffixLengths];
  const columnsAfterKeys = [
    mainRevisionDeltas,
    subRevisions,
    createRevisionDeltas,
    keyVersionsWriter,
    leaseIds,
    valueLengths,
  ];
  // The keys go straight into an index of the final size, so that those of a mass deletion are copied only once.
  const indexWriter = new ByteWriter(
    [...columnsBeforeKeys, ...columnsAfterKeys].reduce(
      (sum, { length }) => sum + length,
      INDEX_OVERHEAD_BYTES + keySuffixBytes,
    ),
  )
    .varint(count)
    .varint(count === 0 ? 0 : lowestMainRevision);
  for (const column of columnsBeforeKeys) indexWriter.writeLengthPrefixed(column.finish());
  indexWriter.varint(keySuffixBytes);
  for (const row of sortedRows)
    indexWriter.writeBytes(
      bytes.subarray(keyStarts[row]! + sharedLengths[row]!, keyStarts[row]! + keyLengths[row]!),
    );
  for (const column of columnsAfterKeys) indexWriter.writeLengthPrefixed(column.finish());
  return { index: indexWriter.finish(), values: valuesSection };
}

function readRowLayout(rows: RawRows): RowLayout {
  const count = rows.lengths.length;
  const [rowStarts, keyStarts, keyLengths] = [
    new Uint32Array(count),
    new Uint32Array(count),
    new Uint32Array(count),
  ];
  const fields = createEmptyFields();
  let lowestMainRevision = Number.MAX_SAFE_INTEGER;
  let valueBytes = 0;
  for (let row = 0, rowStart = 0; row < count; rowStart += rows.lengths[row++]!) {
    parseRow(rows, row, rowStart, fields);
    rowStarts[row] = rowStart;
    keyStarts[row] = fields.keyStart;
    keyLengths[row] = fields.keyEnd - fields.keyStart;
    lowestMainRevision = Math.min(lowestMainRevision, readMainRevision(rows.bytes, rowStart));
    valueBytes += fields.valueEnd - fields.valueStart;
  }
  return { rowStarts, keyStarts, keyLengths, lowestMainRevision, valueBytes };
}

/** Parses a row into `fields`, and returns its flags. A raw row gets an empty key, and its whole message as the value. */
function parseRow(
  { bytes, lengths, tombstones }: RawRows,
  row: number,
  rowStart: number,
  fields: KeyValueFields,
): number {
  const flags = tombstones[row] ? ROW_TOMBSTONE : 0;
  const valueStart = rowStart + (tombstones[row] ? TOMBSTONE_KEY_SIZE : REVISION_KEY_SIZE);
  const rowEnd = rowStart + lengths[row]!;
  if (!isRevisionKey(bytes, rowStart, valueStart)) throw new RangeError('a row has no revision key');
  if (
    parseCanonicalKeyValue(bytes, valueStart, rowEnd, fields) &&
    canEncodeLosslesslyInColumns(flags, readMainRevision(bytes, rowStart), fields)
  )
    return fields.lease === 0n ? flags : flags | ROW_LEASE;
  fields.keyStart = fields.keyEnd = fields.valueStart = valueStart;
  fields.valueEnd = rowEnd;
  return flags | ROW_RAW;
}

/** Returns how many bytes are equal from two offsets on. It compares four at a time, because keys share long prefixes. */
function countEqualBytes(view: DataView, a: number, b: number, maxLength: number): number {
  let length = 0;
  while (length + 4 <= maxLength && view.getInt32(a + length, true) === view.getInt32(b + length, true))
    length += 4;
  while (length < maxLength && view.getUint8(a + length) === view.getUint8(b + length)) length++;
  return length;
}

/** Compares the revision keys at two offsets. */
function compareRevisions(bytes: Uint8Array, a: number, b: number): number {
  return (
    readMainRevision(bytes, a) - readMainRevision(bytes, b) ||
    readSubRevision(bytes, a) - readSubRevision(bytes, b)
  );
}

/**
 * Whether the columns can represent the row exactly: a tombstone has only a key, and a put has its own
 * revision as mod_revision.
 */
function canEncodeLosslesslyInColumns(flags: number, main: number, fields: KeyValueFields): boolean {
  if (flags & ROW_TOMBSTONE) {
    return (
      fields.createRevision === 0 &&
      fields.modRevision === 0 &&
      fields.version === 0 &&
      fields.lease === 0n &&
      fields.valueStart === fields.valueEnd
    );
  }
  return fields.modRevision === main && fields.createRevision > 0 && fields.createRevision <= main;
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
