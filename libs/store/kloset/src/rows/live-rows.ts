import { isStorageError } from '@etcd-kloset/storage';
import {
  decodeColumns,
  newRowColumns,
  type RowColumns,
  type TableSection,
} from '../format/row-index-table.ts';
import { type RowChunk } from '../format/snapshot-map.ts';
import { KlosetStoreError } from '../errors.ts';
import { type Cluster, readTable } from '../cluster/cluster-folder.ts';

/**
 * Rows of a snapshot with their locations: `chunk` indexes the map's row chunks, and `index` is the row in
 * that chunk.
 */
export interface StoredRows extends RowColumns {
  readonly chunk: Uint32Array;
  readonly index: Uint32Array;
}

export type LoadTable = (digest: string) => Promise<readonly TableSection[]>;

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

/** Decodes sections on demand, and releases a table once its last chunk has been opened. */
function createSectionLoader(chunks: readonly RowChunk[], loadTable: LoadTable) {
  const unopenedChunkCountByTable = new Map<string, number>();
  for (const { table: tableDigest } of chunks)
    unopenedChunkCountByTable.set(tableDigest, (unopenedChunkCountByTable.get(tableDigest) ?? 0) + 1);
  const loadedTables = new Map<string, readonly TableSection[]>();
  return {
    async open(chunk: RowChunk): Promise<RowColumns> {
      try {
        return await loadColumns(chunk);
      } catch (error) {
        throw addTableDigestToError(error, chunk.table);
      }
    },
  };

  async function loadColumns(chunk: RowChunk): Promise<RowColumns> {
    const sections = loadedTables.get(chunk.table) ?? (await loadTable(chunk.table));
    const unopenedChunkCount = unopenedChunkCountByTable.get(chunk.table)! - 1;
    unopenedChunkCountByTable.set(chunk.table, unopenedChunkCount);
    if (unopenedChunkCount > 0) loadedTables.set(chunk.table, sections);
    else loadedTables.delete(chunk.table);
    const section = sections[chunk.section];
    if (section === undefined || !sectionMatchesChunk(section, chunk)) {
      throw new KlosetStoreError(
        'object.malformed',
        `table ${chunk.table} does not describe chunk ${chunk.digest}`,
        { context: { chunk: chunk.digest } },
      );
    }
    return decodeColumns(section);
  }
}

/** The merge relies on the map's first revision for each chunk, so the table must agree with it. */
function sectionMatchesChunk(section: TableSection, chunk: RowChunk): boolean {
  return (
    section.digest === chunk.digest &&
    section.rows === chunk.rows &&
    section.firstMain === chunk.firstMain &&
    section.firstSub === chunk.firstSub
  );
}

/** Adds the table's digest to an error, so that a backup knows which of the parent's tables is unusable. */
function addTableDigestToError(error: unknown, tableDigest: string): unknown {
  if (error instanceof KlosetStoreError) {
    const { code, message, advice, context } = error;
    return new KlosetStoreError(code, message, {
      advice,
      cause: error,
      context: { ...context, table: tableDigest },
    });
  }
  if (isStorageError(error) && (error.code === 'storage.io' || error.code === 'storage.not-an-object')) {
    return new KlosetStoreError(
      'object.unreadable',
      `table ${tableDigest} cannot be read: ${error.message}`,
      {
        advice: 'Restore an intact copy of this object, and check the health of the storage.',
        cause: error,
        context: { table: tableDigest },
      },
    );
  }
  return error;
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

/**
 * A binary min-heap whose smallest item may be increased in place. The order of equal items is unspecified.
 */
export class MinHeap<T> {
  readonly #items: T[] = [];
  readonly #precedes: (a: T, b: T) => boolean;

  constructor(precedes: (a: T, b: T) => boolean) {
    this.#precedes = precedes;
  }

  get size(): number {
    return this.#items.length;
  }

  peekMin(): T | undefined {
    return this.#items[0];
  }

  /** Returns the second smallest item. */
  peekSecondMin(): T | undefined {
    const [, leftChild, rightChild] = this.#items;
    return rightChild === undefined || (leftChild !== undefined && !this.#precedes(rightChild, leftChild))
      ? leftChild
      : rightChild;
  }

  add(item: T): void {
    let index = this.#items.push(item) - 1;
    while (index > 0) {
      const parentIndex = (index - 1) >>> 1;
      if (!this.#precedes(item, this.#items[parentIndex]!)) break;
      this.#items[index] = this.#items[parentIndex]!;
      index = parentIndex;
    }
    this.#items[index] = item;
  }

  removeMin(): void {
    const lastItem = this.#items.pop()!;
    if (this.#items.length === 0) return;
    this.#items[0] = lastItem;
    this.siftDownMin();
  }

  /** Restores the heap order. Call it after increasing the smallest item. */
  siftDownMin(): void {
    const items = this.#items;
    const item = items[0]!;
    let index = 0;
    for (;;) {
      let childIndex = index * 2 + 1;
      if (childIndex >= items.length) break;
      if (childIndex + 1 < items.length && this.#precedes(items[childIndex + 1]!, items[childIndex]!))
        childIndex++;
      if (!this.#precedes(items[childIndex]!, item)) break;
      items[index] = items[childIndex]!;
      index = childIndex;
    }
    items[index] = item;
  }
}

/** Collects which rows of one of the parent's chunks the new snapshot reuses. */
export interface ChunkUse {
  readonly chunk: RowChunk;
  readonly bits: Uint8Array;
  rows: number;
  /** The total size of the keys and values of the chunk's live rows. */
  bytes: number;
}

export function createEmptyLiveRowTrackers(chunks: readonly RowChunk[]): ChunkUse[] {
  return chunks.map((chunk) => ({
    chunk,
    bits: new Uint8Array(Math.ceil(chunk.rows / 8)),
    rows: 0,
    bytes: 0,
  }));
}

export function markRowLive(chunkUse: ChunkUse, row: number, size: number): void {
  chunkUse.bits[row >>> 3]! |= 1 << (row & 7);
  chunkUse.rows++;
  chunkUse.bytes += size;
}

/** The chunk with its live map, for the new snapshot's record. */
export function withLiveMap(chunkUse: ChunkUse): RowChunk {
  return { ...chunkUse.chunk, live: chunkUse.rows === chunkUse.chunk.rows ? undefined : chunkUse.bits };
}

/** @param row the row's index in revision order */
export function isRowLive(live: RowChunk['live'], row: number): boolean {
  return live === undefined || (live[row >>> 3]! & (1 << (row & 7))) !== 0;
}

/** Tables up to this total encrypted size are kept in memory. */
const MAX_CACHED_TABLE_BYTES = 16 * 1024 * 1024;

/**
 * Returns a loader for a snapshot's tables, for callers that read them more than once. The tables are kept in
 * memory if they are small enough together, and are otherwise read again each time.
 */
export function createTableLoader(cluster: Cluster, tables: readonly { readonly size: number }[]): LoadTable {
  const largestSize = tables.reduce((maxSize, { size }) => Math.max(maxSize, size), 0);
  const loadTable: LoadTable = (digest) => readTable(cluster, digest, largestSize);
  if (tables.reduce((sum, { size }) => sum + size, 0) > MAX_CACHED_TABLE_BYTES) return loadTable;
  const loadedTables = new Map<string, Promise<readonly TableSection[]>>();
  return (digest) => {
    let sectionsPromise = loadedTables.get(digest);
    if (sectionsPromise === undefined) loadedTables.set(digest, (sectionsPromise = loadTable(digest)));
    return sectionsPromise;
  };
}
