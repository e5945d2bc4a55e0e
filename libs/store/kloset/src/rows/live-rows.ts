import { newRowColumns, type RowColumns } from '../format/row-index-table.ts';
import { type RowChunk } from '../format/snapshot-map.ts';
import { KlosetStoreError } from '../errors.ts';
import { isRowLive } from './live-map.ts';
import { MinHeap } from './min-heap.ts';
import { createSectionLoader, type LoadTable } from './table-loader.ts';

/**
 * Rows of a snapshot with their locations: `chunk` indexes the map's row chunks, and `index` is the row in
 * that chunk.
 */
export interface StoredRows extends RowColumns {
  readonly chunk: Uint32Array;
  readonly index: Uint32Array;
}

const BLOCK_ROWS = 16_384;

interface Cursor {
  readonly chunk: number;
  readonly rows: RowColumns;
  readonly live: Uint8Array | undefined;
  rowIndex: number;
}

/**
 * Yields the live rows of a snapshot in revision order, by merging the table sections of its chunks. Each
 * block is valid only until the next one is yielded.
 *
 * A section is decoded when the merge reaches its first revision and is released when it is exhausted, so
 * memory depends on how many chunks overlap, not on the snapshot's size.
 *
 * @throws `object.malformed` if two rows have the same revision. An error about a table has its digest in
 * `context.table`
 */
export async function* iterateLiveRows(
  chunks: readonly RowChunk[],
  loadTable: LoadTable,
): AsyncGenerator<StoredRows & { count: number }> {
  const unopenedChunks = chunks
    .map((chunk, i) => ({ chunk, i }))
    .sort((a, b) =>
      compareRevisions(a.chunk.firstMain, a.chunk.firstSub, b.chunk.firstMain, b.chunk.firstSub),
    )
    .reverse();
  const sectionLoader = createSectionLoader(chunks, loadTable);
  const outputRowBatch = {
    ...newRowColumns(BLOCK_ROWS),
    chunk: new Uint32Array(BLOCK_ROWS),
    index: new Uint32Array(BLOCK_ROWS),
  };
  const activeCursors = new MinHeap(cursorPrecedes);

  while (activeCursors.size > 0 || unopenedChunks.length > 0) {
    const nextChunk = unopenedChunks.at(-1);
    let minCursor = activeCursors.peekMin();
    if (nextChunk !== undefined && (minCursor === undefined || !isBeforeChunk(minCursor, nextChunk.chunk))) {
      unopenedChunks.pop();
      const cursor = {
        chunk: nextChunk.i,
        rows: await sectionLoader.open(nextChunk.chunk),
        live: nextChunk.chunk.live,
        rowIndex: -1,
      };
      advanceToLiveRow(cursor);
      if (cursor.rowIndex < cursor.rows.count) activeCursors.add(cursor);
      continue;
    }
    minCursor = minCursor!;
    const secondMinCursor = activeCursors.peekSecondMin();
    if (secondMinCursor !== undefined && !cursorPrecedes(minCursor, secondMinCursor))
      throw duplicateRowError(minCursor, chunks[minCursor.chunk]!);
    while (minCursor.rowIndex < minCursor.rows.count) {
      if (secondMinCursor !== undefined && !cursorPrecedes(minCursor, secondMinCursor)) break;
      if (nextChunk !== undefined && !isBeforeChunk(minCursor, nextChunk.chunk)) break;
      copyRow(minCursor, outputRowBatch);
      advanceToLiveRow(minCursor);
      if (outputRowBatch.count === BLOCK_ROWS) {
        yield outputRowBatch;
        outputRowBatch.count = 0;
      }
    }
    if (minCursor.rowIndex < minCursor.rows.count) activeCursors.siftDownMin();
    else activeCursors.removeMin();
  }
  if (outputRowBatch.count > 0) yield outputRowBatch;
}

/** Moves to the next live row. */
function advanceToLiveRow(cursor: Cursor): void {
  cursor.rowIndex++;
  const { live: liveRowBitmap } = cursor;
  if (liveRowBitmap === undefined) return;
  while (cursor.rowIndex < cursor.rows.count && !isRowLive(liveRowBitmap, cursor.rowIndex)) cursor.rowIndex++;
}

/** Returns the error for two rows with the same revision. etcd never writes such rows, and the merge could not order them. */
function duplicateRowError(
  { rows, rowIndex }: Cursor,
  { table: tableDigest, digest }: RowChunk,
): KlosetStoreError {
  return new KlosetStoreError(
    'object.malformed',
    `the row of revision ${rows.main[rowIndex]!}/${rows.sub[rowIndex]!} is in chunk ${digest} and also in another chunk`,
    { context: { table: tableDigest, chunk: digest } },
  );
}

function cursorPrecedes(a: Cursor, b: Cursor): boolean {
  return (
    compareRevisions(
      a.rows.main[a.rowIndex]!,
      a.rows.sub[a.rowIndex]!,
      b.rows.main[b.rowIndex]!,
      b.rows.sub[b.rowIndex]!,
    ) < 0
  );
}

function isBeforeChunk(a: Cursor, chunk: RowChunk): boolean {
  return (
    compareRevisions(a.rows.main[a.rowIndex]!, a.rows.sub[a.rowIndex]!, chunk.firstMain, chunk.firstSub) < 0
  );
}

function compareRevisions(mainA: number, subA: number, mainB: number, subB: number): number {
  return mainA - mainB || subA - subB;
}

function copyRow(from: Cursor, to: StoredRows & { count: number }): void {
  const { rows, rowIndex } = from;
  const i = to.count++;
  to.main[i] = rows.main[rowIndex]!;
  to.sub[i] = rows.sub[rowIndex]!;
  to.length[i] = rows.length[rowIndex]!;
  to.tombstone[i] = rows.tombstone[rowIndex]!;
  to.crc[i] = rows.crc[rowIndex]!;
  for (let byteIndex = 0; byteIndex < 16; byteIndex++)
    to.hash[i * 16 + byteIndex] = rows.hash[rowIndex * 16 + byteIndex]!;
  to.chunk[i] = from.chunk;
  to.index[i] = rowIndex;
}
