import { KlosetStoreError } from '../errors.ts';
import { ByteReader, ByteWriter } from './byte-reader-writer.ts';

/** An object that is needed to restore a snapshot. The record lists these unencrypted. */
export interface NeededObject {
  readonly kind: 'chunk' | 'table';
  /** The object's SHA-256 in hex, which is also its name. */
  readonly digest: string;
  /** The object's size in bytes. */
  readonly size: number;
}

/** A chunk of rows, and which of its rows belong to the snapshot. */
export interface RowChunk {
  readonly digest: string;
  readonly objectSize: number;
  /** The digest of the table that describes the chunk. `section` is the chunk's index in that table. */
  readonly table: string;
  readonly section: number;
  readonly rows: number;
  /** The total size of the keys and values of all rows, before compression. */
  readonly plainBytes: number;
  readonly firstMain: number;
  readonly firstSub: number;
  /**
   * The live map: bit i (lowest bit first) is set if row i belongs to the snapshot. Undefined if all rows do.
   */
  readonly live: Uint8Array | undefined;
}

/**
 * Lists the chunks and tables that hold a snapshot's data. It is encrypted in the record, after the summary. Layout:
 *
 * ```
 * u8 version = 1
 * varint tables, then for each varint index into the record's list of needed objects
 * varint row chunks, then for each varint index into that list, varint table (index into the tables
 *   above), varint section, varint rows, varint bytes, varint first main, varint first sub,
 *   u8 0 = all rows live | 1, and then ceil(rows/8) bytes of bits
 * varint bucket chunks, then for each varint index into the list, in order
 * ```
 */
export interface SnapshotMap {
  readonly tables: readonly { readonly digest: string; readonly size: number }[];
  readonly rowChunks: readonly RowChunk[];
  readonly bucketChunks: readonly { readonly digest: string; readonly size: number }[];
}

/** Counts the rows of a chunk that belong to the snapshot. */
export function countLiveRows({
  live: liveRowBitmap,
  rows: rowCount,
}: Pick<RowChunk, 'live' | 'rows'>): number {
  if (liveRowBitmap === undefined) return rowCount;
  let count = 0;
  for (let byte of liveRowBitmap) for (; byte !== 0; byte &= byte - 1) count++;
  return count;
}

const VERSION = 1;
/**
 * The limit on a chunk's row count, far above that of any real chunk. It is needed because readers allocate memory from
 * the declared row count before they read the table.
 */
const MAX_CHUNK_ROWS = 1 << 20;

export function encodeSnapshotMap(map: SnapshotMap, neededObjects: readonly NeededObject[]): Uint8Array {
  const indexByDigest = new Map(neededObjects.map((object, i) => [object.digest, i]));
  const tableIndexByDigest = new Map(map.tables.map((each, i) => [each.digest, i]));
  const getDigestIndex = (digest: string, indexes = indexByDigest): number => {
    const index = indexes.get(digest);
    if (index === undefined) throw new RangeError(`object ${digest} is not among those the snapshot needs`);
    return index;
  };
  const writer = new ByteWriter(1024).u8(VERSION).varint(map.tables.length);
  for (const tableEntry of map.tables) writer.varint(getDigestIndex(tableEntry.digest));
  writer.varint(map.rowChunks.length);
  for (const chunk of map.rowChunks) {
    writer
      .varint(getDigestIndex(chunk.digest))
      .varint(getDigestIndex(chunk.table, tableIndexByDigest))
      .varint(chunk.section)
      .varint(chunk.rows)
      .varint(chunk.plainBytes)
      .varint(chunk.firstMain)
      .varint(chunk.firstSub);
    if (chunk.live === undefined) writer.u8(0);
    else writer.u8(1).writeBytes(chunk.live);
  }
  writer.varint(map.bucketChunks.length);
  for (const bucketChunk of map.bucketChunks) writer.varint(getDigestIndex(bucketChunk.digest));
  return writer.finish();
}

/** @throws KlosetStoreError `object.malformed`, `store.newer-format`. */
export function decodeSnapshotMap(
  plaintext: Uint8Array,
  neededObjects: readonly NeededObject[],
): SnapshotMap {
  const reader = new ByteReader(plaintext, 'a snapshot record');
  const version = reader.u8();
  if (version < VERSION) throw reader.malformedError('its format version is invalid');
  if (version > VERSION) {
    throw new KlosetStoreError('store.newer-format', 'a snapshot record was written in a newer format', {
      advice: 'Use a newer etcd-kloset for this store.',
    });
  }
  const readNeededObject = (kind: NeededObject['kind']): NeededObject => {
    const object = neededObjects[reader.varint()];
    if (object?.kind !== kind) throw reader.malformedError(`it points to a ${kind} that it does not list`);
    return object;
  };
  /** Each object is listed only once, so a higher count is an attempt to exhaust memory. */
  const readObjectCount = (minBytesPerEntry: number): number => {
    const count = reader.readItemCount(minBytesPerEntry);
    if (count > neededObjects.length)
      throw reader.malformedError('its map has more entries than its list of needed objects');
    return count;
  };
  const tables = Array.from({ length: readObjectCount(1) }, () => readNeededObject('table'));
  const rowChunks = Array.from({ length: readObjectCount(8) }, (): RowChunk => {
    const chunkObject = readNeededObject('chunk');
    const table = tables[reader.varint()];
    if (table === undefined) throw reader.malformedError('it points to a table that it does not list');
    const sectionIndex = reader.varint();
    const rowCount = reader.varint();
    if (rowCount > MAX_CHUNK_ROWS) throw reader.malformedError(`a chunk claims ${rowCount} rows`);
    const uncompressedSizeBytes = reader.varint();
    const firstMainRevision = reader.varint();
    const firstSubRevision = reader.varint();
    const liveRowBitmap = readLiveRowBitmap(reader, rowCount);
    return {
      digest: chunkObject.digest,
      objectSize: chunkObject.size,
      table: table.digest,
      section: sectionIndex,
      rows: rowCount,
      plainBytes: uncompressedSizeBytes,
      firstMain: firstMainRevision,
      firstSub: firstSubRevision,
      live: liveRowBitmap,
    };
  });
  const bucketChunks = Array.from({ length: readObjectCount(1) }, () => readNeededObject('chunk'));
  reader.requireEnd();
  return { tables, rowChunks, bucketChunks };
}

function readLiveRowBitmap(reader: ByteReader, rowCount: number): Uint8Array | undefined {
  const liveMapTag = reader.u8();
  if (liveMapTag === 0) return undefined;
  if (liveMapTag !== 1) throw reader.malformedError('a live map is of an unknown kind');
  const bits = reader.readBytes(Math.ceil(rowCount / 8));
  if (rowCount % 8 !== 0 && bits.at(-1)! >>> (rowCount % 8) !== 0) {
    throw reader.malformedError('a live map has more rows than its chunk');
  }
  return bits;
}
