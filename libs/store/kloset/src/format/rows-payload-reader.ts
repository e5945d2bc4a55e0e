import {
  computeEncodedKeyValueSize,
  REVISION_KEY_SIZE,
  TOMBSTONE_KEY_SIZE,
  writeKeyValue,
  writeRevisionKey,
} from '@etcd-kloset/mvcc';
import { KlosetStoreError } from '../errors.ts';
import { ROW_LEASE, ROW_RAW, ROW_TOMBSTONE } from './rows-payload.ts';
import { ByteReader } from './byte-reader-writer.ts';

/** The rows of one chunk, addressed in revision order. */
export interface DecodedRows {
  readonly count: number;
  mainRevision(row: number): number;
  subRevision(row: number): number;
  isTombstone(row: number): boolean;
  /** The etcd key, or undefined for a raw row (see `ROW_RAW`). */
  userKey(row: number): Uint8Array | undefined;
  /** The id of the key's lease, or 0n if it has none or the row is raw. */
  lease(row: number): bigint;
  /** The size of the etcd value. For a raw row, the size of its whole KeyValue message. */
  valueSize(row: number): number;
  /** The etcd value. It throws unless the values section was read. */
  value(row: number): Uint8Array;
  /** The size of the row's key and value in a bbolt file. */
  boltRowSize(row: number): number;
  revisionKeySize(row: number): number;
  /** Writes key and value, as they were in the bbolt file, at `offset` of `output`; returns the offset after them. */
  writeBoltRow(row: number, output: Uint8Array, offset: number): number;
}

/**
 * Decodes the output of `encodeRowsPayload`.
 * @param values undefined if only keys are needed; `value` and `writeBoltRow` then throw.
 * @throws KlosetStoreError `object.malformed`.
 */
export function decodeRowsPayload(index: Uint8Array, values: Uint8Array | undefined): DecodedRows {
  const cursor = new RowCursor(index);
  const { count } = cursor;
  const flagsByRow = new Uint8Array(count);
  const mainRevisions = new Float64Array(count);
  const subRevisions = new Uint32Array(count);
  const createRevisions = new Float64Array(count);
  const versions = new Float64Array(count);
  const leaseIds: bigint[] = [];
  const valueOffsets = new Float64Array(count + 1);
  const expandedUserKeys = new ExpandedKeys(count, cursor.keyBytes);
  for (let i = 0; cursor.next(); i++) {
    // All versions of a key are adjacent and share one copy of the key.
    if (cursor.isNewKey) expandedUserKeys.append(cursor);
    expandedUserKeys.assignToRow(i);
    flagsByRow[i] = cursor.flags;
    mainRevisions[i] = cursor.main;
    subRevisions[i] = cursor.sub;
    createRevisions[i] = cursor.createRevision;
    versions[i] = cursor.version;
    leaseIds.push(cursor.lease);
    valueOffsets[i + 1] = cursor.valueEnd;
  }
  if (values !== undefined && valueOffsets[count] !== values.length) throw valuesMismatchError();

  const indexesInRevisionOrder = sortRowIndexesByRevision(mainRevisions, subRevisions);
  const keyValueFields = { createRevision: 0, modRevision: 0, version: 0, lease: 0n };
  const readKeyValueFields = (i: number) => {
    const isPut = (flagsByRow[i]! & ~ROW_LEASE) === 0;
    keyValueFields.createRevision = isPut ? createRevisions[i]! : 0;
    keyValueFields.modRevision = isPut ? mainRevisions[i]! : 0;
    keyValueFields.version = isPut ? versions[i]! : 0;
    keyValueFields.lease = leaseIds[i]!;
    return keyValueFields;
  };
  const getRevisionKeySize = (i: number) =>
    flagsByRow[i]! & ROW_TOMBSTONE ? TOMBSTONE_KEY_SIZE : REVISION_KEY_SIZE;
  const getValueSize = (i: number) => valueOffsets[i + 1]! - valueOffsets[i]!;
  const getValue = (i: number) => {
    if (values === undefined) throw new RangeError('the values of this chunk were not read');
    return values.subarray(valueOffsets[i], valueOffsets[i + 1]);
  };
  return {
    count,
    mainRevision: (row) => mainRevisions[indexesInRevisionOrder[row]!]!,
    subRevision: (row) => subRevisions[indexesInRevisionOrder[row]!]!,
    isTombstone: (row) => (flagsByRow[indexesInRevisionOrder[row]!]! & ROW_TOMBSTONE) !== 0,
    userKey: (row) =>
      flagsByRow[indexesInRevisionOrder[row]!]! & ROW_RAW
        ? undefined
        : expandedUserKeys.keyOfRow(indexesInRevisionOrder[row]!),
    lease: (row) => leaseIds[indexesInRevisionOrder[row]!]!,
    valueSize: (row) => getValueSize(indexesInRevisionOrder[row]!),
    value: (row) => getValue(indexesInRevisionOrder[row]!),
    revisionKeySize: (row) => getRevisionKeySize(indexesInRevisionOrder[row]!),
    boltRowSize(row) {
      const i = indexesInRevisionOrder[row]!;
      if (flagsByRow[i]! & ROW_RAW) return getRevisionKeySize(i) + getValueSize(i);
      return (
        getRevisionKeySize(i) +
        computeEncodedKeyValueSize(readKeyValueFields(i), expandedUserKeys.keySizeOfRow(i), getValueSize(i))
      );
    },
    writeBoltRow(row, output, offset) {
      const i = indexesInRevisionOrder[row]!;
      const offsetAfterRevisionKey =
        offset +
        writeRevisionKey(
          output,
          offset,
          mainRevisions[i]!,
          subRevisions[i]!,
          (flagsByRow[i]! & ROW_TOMBSTONE) !== 0,
        );
      const value = getValue(i);
      if (flagsByRow[i]! & ROW_RAW) {
        output.set(value, offsetAfterRevisionKey);
        return offsetAfterRevisionKey + value.length;
      }
      return writeKeyValue(
        output,
        offsetAfterRevisionKey,
        expandedUserKeys.keyOfRow(i),
        readKeyValueFields(i),
        value,
      );
    },
  };
}

/** Returns the row indexes sorted by revision. */
function sortRowIndexesByRevision(main: Float64Array, sub: Uint32Array): Uint32Array {
  const count = main.length;
  let [lowestRevision, highestRevision, maxSubRevisionPlusOne] = [Infinity, 0, 1];
  for (let i = 0; i < count; i++) {
    lowestRevision = Math.min(lowestRevision, main[i]!);
    highestRevision = Math.max(highestRevision, main[i]!);
    maxSubRevisionPlusOne = Math.max(maxSubRevisionPlusOne, sub[i]! + 1);
  }
  const sortedRowIndexes = new Uint32Array(count);
  if ((highestRevision - lowestRevision + 1) * maxSubRevisionPlusOne * count > Number.MAX_SAFE_INTEGER)
    return sortedRowIndexes.map((_, i) => i).sort((a, b) => main[a]! - main[b]! || sub[a]! - sub[b]!);
  // Pack revision and index into one number, because sorting without a comparator is five times faster.
  const packedSortKeys = new Float64Array(count);
  for (let i = 0; i < count; i++)
    packedSortKeys[i] = ((main[i]! - lowestRevision) * maxSubRevisionPlusOne + sub[i]!) * count + i;
  packedSortKeys.sort();
  for (let i = 0; i < count; i++) sortedRowIndexes[i] = packedSortKeys[i]! % count;
  return sortedRowIndexes;
}

/**
 * Limits how far the prefix-compressed keys of a chunk may expand beyond the size of its index. A real chunk
 * holds a few MiB of rows, so a larger expansion is an attempt to exhaust memory.
 */
const MAX_SHARED_BYTES = 64 * 1024 * 1024;

/** Holds all keys of a chunk in one buffer. One array per key would cause most of the garbage collection work in a restore. */
class ExpandedKeys {
  #bytes: Uint8Array;
  readonly #starts: Uint32Array;
  readonly #ends: Uint32Array;
  #lastStart = 0;
  #end = 0;

  constructor(count: number, bytes: number) {
    this.#bytes = new Uint8Array(Math.max(64, bytes * 2));
    this.#starts = new Uint32Array(count);
    this.#ends = new Uint32Array(count);
  }

  /** Appends the current key of `cursor`: the prefix shared with the previous key, then its own suffix. */
  append(cursor: RowCursor): void {
    const { sharedPrefixLength: sharedLength } = cursor;
    const start = this.#end;
    const end = start + sharedLength + cursor.keySuffixLength;
    if (end > this.#bytes.length) {
      const grownBytes = new Uint8Array(Math.max(end, this.#bytes.length * 2));
      grownBytes.set(this.#bytes);
      this.#bytes = grownBytes;
    }
    this.#bytes.copyWithin(start, this.#lastStart, this.#lastStart + sharedLength);
    cursor.writeKeySuffix(this.#bytes, start + sharedLength);
    this.#lastStart = start;
    this.#end = end;
  }

  /** Assigns the most recently appended key to a row. */
  assignToRow(row: number): void {
    this.#starts[row] = this.#lastStart;
    this.#ends[row] = this.#end;
  }

  keySizeOfRow(row: number): number {
    return this.#ends[row]! - this.#starts[row]!;
  }

  keyOfRow(row: number): Uint8Array {
    return this.#bytes.subarray(this.#starts[row], this.#ends[row]);
  }
}

function valuesMismatchError(): KlosetStoreError {
  return new KlosetStoreError(
    'object.malformed',
    'a chunk cannot be read: its values do not match its index',
  );
}

/** The error for a row that differs from its entry in the table. */
export function rowMismatchError(chunk: string, row: number): KlosetStoreError {
  return new KlosetStoreError(
    'object.malformed',
    `chunk ${chunk} does not contain the rows that its table lists`,
    {
      context: { chunk, row },
    },
  );
}

/**
 * Iterates over an index section in stored order: by etcd key, then by revision. Raw rows come first and have
 * no key.
 *
 * @throws KlosetStoreError `object.malformed`
 */
export class RowCursor {
  readonly count: number;
  /** The following fields describe the current row. `next` updates them. */
  flags = 0;
  main = 0;
  sub = 0;
  createRevision = 0;
  version = 0;
  lease = 0n;
  valueStart = 0;
  valueEnd = 0;
  /** The length of the prefix shared with the previous key. `keySuffixLength` is the length of the suffix. */
  sharedPrefixLength = 0;
  keySuffixLength = 0;

  readonly #reader: ByteReader;
  readonly #baseRevision: number;
  readonly #columns: readonly ByteReader[];
  readonly #flags: Uint8Array;
  readonly #sharedPrefixLengths: ByteReader;
  readonly #keySuffixLengths: ByteReader;
  readonly #keySuffixReader: ByteReader;
  readonly #mainRevisionDeltas: ByteReader;
  readonly #subRevisions: ByteReader;
  readonly #createRevisionDeltas: ByteReader;
  readonly #versions: ByteReader;
  readonly #leases: ByteReader;
  readonly #valueLengths: ByteReader;
  #nextRowIndex = 0;
  #previousKeySize = 0;
  readonly #keySuffixes: Uint8Array;
  #keySuffixOffset = 0;
  #keyExpansionBudgetBytes: number;

  constructor(index: Uint8Array) {
    const reader = new ByteReader(index, 'a chunk');
    this.#reader = reader;
    this.count = reader.readItemCount(1);
    this.#baseRevision = reader.varint();
    const readNextColumn = () => new ByteReader(reader.readLengthPrefixed(), 'a chunk');
    const flagsColumn = readNextColumn();
    this.#sharedPrefixLengths = readNextColumn();
    this.#keySuffixLengths = readNextColumn();
    this.#keySuffixes = reader.readLengthPrefixed();
    this.#keySuffixReader = new ByteReader(this.#keySuffixes, 'a chunk');
    this.#mainRevisionDeltas = readNextColumn();
    this.#subRevisions = readNextColumn();
    this.#createRevisionDeltas = readNextColumn();
    this.#versions = readNextColumn();
    this.#leases = readNextColumn();
    this.#valueLengths = readNextColumn();
    reader.requireEnd();
    this.#flags = flagsColumn.readBytes(this.count);
    this.#keyExpansionBudgetBytes = MAX_SHARED_BYTES + index.length;
    this.#columns = [
      flagsColumn,
      this.#sharedPrefixLengths,
      this.#keySuffixLengths,
      this.#keySuffixReader,
      this.#mainRevisionDeltas,
      this.#subRevisions,
      this.#createRevisionDeltas,
      this.#versions,
      this.#leases,
      this.#valueLengths,
    ];
  }

  /** The total size of the key suffixes that have not been read yet. */
  get keyBytes(): number {
    return this.#keySuffixReader.remaining;
  }

  /** Whether the current row has a different key than the previous row. */
  get isNewKey(): boolean {
    return this.keySuffixLength > 0 || this.sharedPrefixLength < this.#previousKeySize;
  }

  /** Writes the suffix of the current key. */
  writeKeySuffix(output: Uint8Array, offset: number): void {
    const suffixOffset = this.#keySuffixOffset;
    // Suffixes are short, so a loop is faster than a `set` call for each row.
    for (let i = 0; i < this.keySuffixLength; i++) output[offset + i] = this.#keySuffixes[suffixOffset + i]!;
  }

  /**
   * Overwrites the previous key in `key` with the current one, and verifies that the keys ascend.
   *
   * @returns the length of their common prefix. It exceeds `sharedPrefixLength` if the writer did not use the longest
   * prefix
   */
  overwriteWithCurrentKey(key: Uint8Array, previousKeySize: number): number {
    const { sharedPrefixLength: sharedLength, keySuffixLength } = this;
    const [keySuffixes, suffixOffset] = [this.#keySuffixes, this.#keySuffixOffset];
    const comparableByteCount = Math.min(previousKeySize - sharedLength, keySuffixLength);
    let i = 0;
    while (i < comparableByteCount && key[sharedLength + i] === keySuffixes[suffixOffset + i]) i++;
    const actualCommonPrefixLength = sharedLength + i;
    if (
      i < comparableByteCount
        ? keySuffixes[suffixOffset + i]! < key[actualCommonPrefixLength]!
        : actualCommonPrefixLength < previousKeySize
    )
      throw this.#reader.malformedError('its keys are not in order');
    for (; i < keySuffixLength; i++) key[sharedLength + i] = keySuffixes[suffixOffset + i]!;
    return actualCommonPrefixLength;
  }

  /** @returns false after the last row */
  next(): boolean {
    if (this.#nextRowIndex === this.count) {
      for (const column of this.#columns) column.requireEnd();
      return false;
    }
    const flags = (this.flags = this.#flags[this.#nextRowIndex++]!);
    if (flags > 7 || (flags & ROW_LEASE && flags !== ROW_LEASE))
      throw this.#reader.malformedError('a row has unknown flags');
    this.#previousKeySize = this.sharedPrefixLength + this.keySuffixLength;
    this.sharedPrefixLength = this.#sharedPrefixLengths.varint();
    if (this.sharedPrefixLength > this.#previousKeySize)
      throw this.#reader.malformedError('a shared key prefix is longer than the previous key');
    this.keySuffixLength = this.#keySuffixLengths.varint();
    this.#keySuffixOffset = this.#keySuffixReader.skip(this.keySuffixLength);
    if (this.isNewKey) {
      this.#keyExpansionBudgetBytes -= this.sharedPrefixLength + this.keySuffixLength;
      if (this.#keyExpansionBudgetBytes < 0)
        throw this.#reader.malformedError('its keys expand to more than a chunk can hold');
    }
    const mainRevision = (this.main = this.#baseRevision + this.#mainRevisionDeltas.varint());
    if (mainRevision > Number.MAX_SAFE_INTEGER)
      throw this.#reader.malformedError('a row has a revision above 2^53');
    this.sub = this.#subRevisions.u32Varint();
    this.createRevision = 0;
    this.version = 0;
    if ((flags & ~ROW_LEASE) === 0) {
      this.createRevision = mainRevision - this.#createRevisionDeltas.varint();
      this.version = this.#versions.varint();
      if (this.createRevision <= 0) throw this.#reader.malformedError('a key was created before revision 1');
    }
    this.lease = flags & ROW_LEASE ? this.#leases.u64() : 0n;
    this.valueStart = this.valueEnd;
    this.valueEnd += this.#valueLengths.varint();
    return true;
  }
}
