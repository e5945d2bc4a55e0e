import { crc32c } from '@etcd-kloset/mvcc';
import { type DecodedRows } from '../format/rows-payload-reader.ts';
import { type PlainBlock } from '../format/bucket-and-block-payloads.ts';
import {
  encodeColumns,
  newRowColumns,
  type RowColumns,
  type TableSection,
} from '../format/row-index-table.ts';
import { type HashRowInto, ROW_HASH_BYTES } from '../crypto/digests.ts';

/** Builds the table section that describes a chunk. */
export function buildTableSection(
  chunk: { readonly digest: string; readonly size: number },
  columns: RowColumns,
): TableSection {
  let plainBytes = 0;
  for (let row = 0; row < columns.count; row++) plainBytes += columns.length[row]!;
  return {
    digest: chunk.digest,
    objectSize: chunk.size,
    rows: columns.count,
    plainBytes,
    firstMain: columns.count === 0 ? 0 : columns.main[0]!,
    firstSub: columns.count === 0 ? 0 : columns.sub[0]!,
    columns: encodeColumns(columns, 0, columns.count),
  };
}

/**
 * Computes the table columns for the rows of a chunk.
 *
 * @param hashRow may be omitted if the columns are not used for deduplication. The hashes are then zero
 */
export function computeRowColumns(rows: DecodedRows, hashRow?: HashRowInto): RowColumns {
  const columns = newRowColumns(rows.count);
  let buffer = new Uint8Array(0);
  for (let row = 0; row < rows.count; row++) {
    const size = rows.boltRowSize(row);
    if (size > buffer.length) buffer = new Uint8Array(size * 2);
    rows.writeBoltRow(row, buffer, 0);
    columns.main[row] = rows.mainRevision(row);
    columns.sub[row] = rows.subRevision(row);
    columns.tombstone[row] = rows.isTombstone(row) ? 1 : 0;
    setRowLengthAndChecksums(columns, row, buffer.subarray(0, size), hashRow);
  }
  return { ...columns, count: rows.count };
}

export function computeBlockColumns(blocks: readonly PlainBlock[], hashRow: HashRowInto): RowColumns {
  const columns = newRowColumns(blocks.length);
  for (const [row, { number, bytes }] of blocks.entries()) {
    columns.main[row] = number;
    setRowLengthAndChecksums(columns, row, bytes, hashRow);
  }
  return { ...columns, count: blocks.length };
}

function setRowLengthAndChecksums(
  columns: RowColumns,
  row: number,
  bytes: Uint8Array,
  hashRow?: HashRowInto,
): void {
  columns.length[row] = bytes.length;
  columns.crc[row] = crc32c(bytes);
  if (hashRow === undefined) return;
  const hashes = Buffer.from(columns.hash.buffer, columns.hash.byteOffset, columns.hash.byteLength);
  hashRow(bytes, 0, bytes.length, hashes, row * ROW_HASH_BYTES);
}
