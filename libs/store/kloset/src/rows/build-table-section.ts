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
  for (let rowIndex = 0; rowIndex < columns.count; rowIndex++) plainBytes += columns.length[rowIndex]!;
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
  let rowScratchBuffer = new Uint8Array(0);
  for (let rowIndex = 0; rowIndex < rows.count; rowIndex++) {
    const size = rows.boltRowSize(rowIndex);
    if (size > rowScratchBuffer.length) rowScratchBuffer = new Uint8Array(size * 2);
    rows.writeBoltRow(rowIndex, rowScratchBuffer, 0);
    columns.main[rowIndex] = rows.mainRevision(rowIndex);
    columns.sub[rowIndex] = rows.subRevision(rowIndex);
    columns.tombstone[rowIndex] = rows.isTombstone(rowIndex) ? 1 : 0;
    setRowLengthAndChecksums(columns, rowIndex, rowScratchBuffer.subarray(0, size), hashRow);
  }
  return { ...columns, count: rows.count };
}

export function computeBlockColumns(blocks: readonly PlainBlock[], hashRow: HashRowInto): RowColumns {
  const columns = newRowColumns(blocks.length);
  for (const [rowIndex, { number, bytes }] of blocks.entries()) {
    columns.main[rowIndex] = number;
    setRowLengthAndChecksums(columns, rowIndex, bytes, hashRow);
  }
  return { ...columns, count: blocks.length };
}

function setRowLengthAndChecksums(
  columns: RowColumns,
  rowIndex: number,
  bytes: Uint8Array,
  hashRow?: HashRowInto,
): void {
  columns.length[rowIndex] = bytes.length;
  columns.crc[rowIndex] = crc32c(bytes);
  if (hashRow === undefined) return;
  const hashColumnBuffer = Buffer.from(columns.hash.buffer, columns.hash.byteOffset, columns.hash.byteLength);
  hashRow(bytes, 0, bytes.length, hashColumnBuffer, rowIndex * ROW_HASH_BYTES);
}
