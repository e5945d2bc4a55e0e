import {
  chooseChunksToRewrite,
  type ChunkUse,
  createEmptyLiveRowTrackers,
  type Cluster,
  isObjectError,
  DEFAULT_REWRITE,
  encodeColumns,
  KlosetStoreError,
  iterateLiveRows,
  type LoadTable,
  markRowLive,
  matchRowsAgainstParent,
  newRowColumns,
  type RowChunk,
  type RowColumns,
  createTableLoader,
  withLiveMap,
} from '@etcd-kloset/kloset';
import {
  CRC,
  FLAG_TOMBSTONE,
  FLAGS,
  HASH,
  LENGTH,
  LOCATION,
  MAIN,
  ROW_F64,
  ROW_U32,
  type RowBatch,
  type RowSequence,
  SUB,
} from '@etcd-kloset/mvcc';
import { unlessAborted } from '@etcd-kloset/timing';
import { createEventLoopYielder, type ChunkJob } from '@etcd-kloset/snapshot-io';
import { type DraftSection } from './snapshot-draft.ts';
import { type ChunkSink, type StoredChunk } from './chunk-sink.ts';
import { FULL_TABLE_ROWS, FullTables } from './store-tables.ts';

interface StoreRowsOptions extends ChunkWriterOptions {
  readonly rows: RowSequence;
  /** The parent's reusable row chunks. */
  readonly parent: readonly RowChunk[];
  /** The parent's tables. */
  readonly parentTables: readonly { readonly size: number }[];
  /**
   * The digests of parent chunks within their minimum storage duration, which are not worth rewriting.
   * Default: none.
   */
  readonly young?: ReadonlySet<string> | undefined;
  readonly warn?: ((sentence: string) => void) | undefined;
  /** Called once, when the rows have been compared with the parent's. */
  readonly onMatched?: ((matchedCounts: MatchedCounts) => void) | undefined;
}

export interface MatchedCounts {
  readonly newRows: number;
  readonly knownRows: number;
  /** The new rows, plus known rows that are rewritten. */
  readonly rowsToStore: number;
}

export interface StoredRowsResult extends WrittenChunks {
  /** The parent's chunks that remain in use, with their new live maps. */
  readonly kept: readonly RowChunk[];
  readonly newRows: number;
  readonly knownRows: number;
  /** Rows that the parent had and that were stored again. */
  readonly rewrittenRows: number;
  /** Whether the rows were compared with all of the parent's chunks. False if a table was unreadable. */
  readonly comparedAllParentChunks: boolean;
  readonly loadTable: LoadTable;
}

/**
 * Stores the rows that the parent lacks, and rewrites parent chunks that are small or have few live rows.
 *
 * It makes two passes. The first finds the known rows, and thereby how much of each parent chunk is still
 * live. The second cuts the new rows and those of the chunks to rewrite into new chunks.
 */
export async function storeRows(options: StoreRowsOptions): Promise<StoredRowsResult> {
  const { cluster, rows } = options;
  const loadTable = treatUnreadableAsCorrupt(createTableLoader(cluster, options.parentTables));
  const {
    parent,
    uses: liveRowTrackers,
    newRows: newRowCount,
    newBytes,
  } = await matchRowsSkippingCorruptTables(options, loadTable);
  const rewritePolicy = { ...DEFAULT_REWRITE, chunkBytes: CHUNK_BYTES, chunkRows: CHUNK_ROWS };
  const shouldRewriteByChunkIndex = chooseChunksToRewrite(
    liveRowTrackers,
    newBytes,
    rewritePolicy,
    (digest) => options.young?.has(digest) === true,
  );
  const rewrittenRowCount = liveRowTrackers.reduce(
    (sum, tracker, i) => sum + (shouldRewriteByChunkIndex[i] ? tracker.rows : 0),
    0,
  );
  const knownRowCount = rows.count - newRowCount;
  options.onMatched?.({
    newRows: newRowCount,
    knownRows: knownRowCount,
    rowsToStore: newRowCount + rewrittenRowCount,
  });

  const writer = new ChunkWriter(options);
  const yieldIfDue = createEventLoopYielder(options.signal);
  if (newRowCount > 0 || shouldRewriteByChunkIndex.includes(true)) {
    for await (const { batch, chunk: parentChunkIndexes } of matchRowsAgainstParent(
      rows,
      iterateLiveRows(parent, loadTable),
    )) {
      await yieldIfDue();
      for (let i = 0; i < batch.count; i++) {
        if (parentChunkIndexes[i]! >= 0 && !shouldRewriteByChunkIndex[parentChunkIndexes[i]!]) continue;
        const backpressure = writer.add(batch, i);
        if (backpressure !== undefined) await backpressure;
      }
    }
  }
  return {
    ...(await writer.finish()),
    kept: selectKeptChunks(liveRowTrackers, shouldRewriteByChunkIndex),
    newRows: newRowCount,
    knownRows: knownRowCount,
    rewrittenRows: rewrittenRowCount,
    comparedAllParentChunks: parent.length === options.parent.length,
    loadTable,
  };
}

/**
 * Treats a table that is in cold storage or inaccessible as a corrupt one. A restore would fail on it with
 * advice, but a backup has the rows and can store them again.
 */
function treatUnreadableAsCorrupt(loadTable: LoadTable): LoadTable {
  return async (table) => {
    try {
      return await loadTable(table);
    } catch (error) {
      if (error instanceof KlosetStoreError || !isObjectError(error)) throw error;
      const { message, advice } = error;
      throw new KlosetStoreError('object.unreadable', `table ${table} cannot be read: ${message}`, {
        advice,
        cause: error,
      });
    }
  };
}

interface KnownRows {
  /** The parent's row chunks whose tables were readable. */
  readonly parent: readonly RowChunk[];
  readonly uses: readonly ChunkUse[];
  readonly newRows: number;
  readonly newBytes: number;
}

/** The first pass. If a table turns out to be corrupt, the pass restarts without its chunks. */
async function matchRowsSkippingCorruptTables(
  options: StoreRowsOptions,
  loadTable: LoadTable,
): Promise<KnownRows> {
  let parentChunks = options.parent;
  for (;;) {
    try {
      return await matchRowsWithParent(options, parentChunks, loadTable);
    } catch (error) {
      const corruptTableDigest = error instanceof KlosetStoreError ? error.context['table'] : undefined;
      const intactChunks = parentChunks.filter((chunk) => chunk.table !== corruptTableDigest);
      if (intactChunks.length === parentChunks.length) throw error;
      const lostChunkCount = parentChunks.length - intactChunks.length;
      options.warn?.(
        `${(error as Error).message} The rows of the ${lostChunkCount} chunks that it lists are stored again.`,
      );
      parentChunks = intactChunks;
    }
  }
}

async function matchRowsWithParent(
  { rows, signal }: StoreRowsOptions,
  parentChunks: readonly RowChunk[],
  loadTable: LoadTable,
): Promise<KnownRows> {
  const liveRowTrackers = createEmptyLiveRowTrackers(parentChunks);
  let newRowCount = 0;
  let newBytes = 0;
  const yieldIfDue = createEventLoopYielder(signal);
  for await (const { batch, chunk: parentChunkIndexes, index: parentRowIndexes } of matchRowsAgainstParent(
    rows,
    iterateLiveRows(parentChunks, loadTable),
  )) {
    await yieldIfDue();
    for (let i = 0; i < batch.count; i++) {
      const size = batch.u32[i * ROW_U32 + LENGTH]!;
      if (parentChunkIndexes[i]! >= 0) {
        markRowLive(liveRowTrackers[parentChunkIndexes[i]!]!, parentRowIndexes[i]!, size);
      } else {
        newRowCount++;
        newBytes += size;
      }
    }
  }
  return { parent: parentChunks, uses: liveRowTrackers, newRows: newRowCount, newBytes };
}

function selectKeptChunks(
  liveRowTrackers: readonly ChunkUse[],
  shouldRewriteByChunkIndex: readonly boolean[],
): RowChunk[] {
  return liveRowTrackers
    .filter((tracker, i) => tracker.rows > 0 && !shouldRewriteByChunkIndex[i])
    .map(withLiveMap);
}

/**
 * Limits the rows of chunks that are not stored yet, because their metadata is held in memory and in the
 * draft.
 */
const MAX_PENDING_ROWS = FULL_TABLE_ROWS;

interface ChunkWriterOptions {
  readonly cluster: Cluster;
  readonly sink: ChunkSink;
  /** Builds the thread job that creates a chunk from the rows. */
  readonly buildChunkJob: (cut: CutChunk) => ChunkJob;
  readonly signal?: AbortSignal | undefined;
  /** Called when a chunk has been stored. */
  readonly onChunk?: ((progress: { rows: number; bytes: number }) => void) | undefined;
}

export interface WrittenChunks {
  /** The chunks that are already in a table. */
  readonly tabled: readonly RowChunk[];
  /** The sizes in bytes of the tables of the chunks in `tabled`, by digest. */
  readonly tables: ReadonlyMap<string, number>;
  /** The chunks that are not in a table yet, in revision order. */
  readonly sections: readonly DraftSection[];
}

type Pending = DraftSection & { stored: StoredChunk | undefined };

/**
 * Cuts rows into chunks and passes them to a sink. Chunks may be stored in any order. They are added to
 * tables in revision order as early as possible, so that only the most recent ones stay in memory.
 */
export class ChunkWriter {
  readonly #options: ChunkWriterOptions;
  readonly #cutter = new ChunkCutter();
  readonly #tables: FullTables;
  /** The chunks that are not in a table yet, in revision order. */
  readonly #pending: Pending[] = [];
  #pendingRows = 0;
  #isTabling = false;
  #tabling: Promise<void> = Promise.resolve();
  #failure: { readonly error: unknown } | undefined;
  #closed = false;
  #wake: () => void = () => undefined;

  constructor(options: ChunkWriterOptions) {
    this.#options = options;
    this.#tables = new FullTables(options.cluster);
  }

  /**
   * Adds row `i` of a batch. If it returns a promise, the caller must await it before adding more. The
   * promise rejects if an earlier chunk has failed, so that no more work is done for a backup that cannot
   * succeed.
   */
  add(...row: Parameters<ChunkCutter['add']>): Promise<void> | undefined {
    const completedChunk = this.#cutter.add(...row);
    return completedChunk === undefined ? undefined : this.#sendChunkToSink(completedChunk);
  }

  /**
   * Flushes the last chunk. When this resolves, the sink has accepted all chunks, but may not have stored
   * them all.
   *
   * @throws the error of the first chunk or table that failed
   */
  async finish(): Promise<WrittenChunks> {
    const { sink, signal } = this.#options;
    const lastChunk = this.#cutter.flush();
    if (lastChunk !== undefined) await this.#sendChunkToSink(lastChunk);
    await unlessAborted(sink.drain(), signal);
    // Let the chunks that are already stored reach their tables first.
    await this.#tabling;
    this.#closed = true;
    await this.#tabling;
    this.#throwIfFailed();
    return {
      tabled: this.#tables.rowChunks,
      tables: this.#tables.tables,
      // Return copies, because results that arrive later go to the worker that commits the draft.
      sections: [...this.#tables.remainingSections, ...this.#pending.map((section) => ({ ...section }))],
    };
  }

  async #sendChunkToSink(cutChunk: CutChunk): Promise<void> {
    const { sink, buildChunkJob, signal } = this.#options;
    this.#throwIfFailed();
    const pendingPut = sink.put(buildChunkJob(cutChunk));
    // Avoid an unhandled rejection if the backup is aborted before the sink answers.
    pendingPut
      .then(({ stored: storedPromise }) => storedPromise.catch(() => undefined))
      .catch(() => undefined);
    const encodedRowMetadata = encodeColumns(cutChunk.rows, 0, cutChunk.rows.count);
    const { sequence, stored: storedChunkPromise } = await unlessAborted(pendingPut, signal);
    const pendingTableSection: Pending = {
      sequence,
      stored: undefined,
      rows: cutChunk.rows.count,
      plainBytes: cutChunk.bytes,
      firstMain: cutChunk.rows.main[0]!,
      firstSub: cutChunk.rows.sub[0]!,
      columns: encodedRowMetadata,
    };
    this.#pending.push(pendingTableSection);
    this.#pendingRows += pendingTableSection.rows;
    storedChunkPromise.then(
      (chunk) => {
        this.#onChunkStored(pendingTableSection, chunk);
      },
      (error: unknown) => {
        this.#fail(error);
      },
    );
    while (this.#pendingRows > MAX_PENDING_ROWS) {
      this.#throwIfFailed();
      await unlessAborted(this.#waitForTableProgress(), signal);
    }
  }

  #onChunkStored(section: Pending, chunk: StoredChunk): void {
    section.stored = chunk;
    if (this.#closed) return;
    this.#options.onChunk?.({ rows: section.rows, bytes: chunk.size });
    if (!this.#isTabling) this.#tabling = this.#moveStoredChunksToTables();
  }

  /** Moves stored chunks into tables, up to the first chunk that is not stored yet. */
  async #moveStoredChunksToTables(): Promise<void> {
    this.#isTabling = true;
    try {
      for (;;) {
        const oldestChunk = this.#pending[0];
        if (oldestChunk?.stored === undefined || this.#closed) break;
        this.#pending.shift();
        await this.#tables.addSectionAndStoreIfFull(oldestChunk);
        this.#pendingRows -= oldestChunk.rows;
        this.#wake();
      }
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#isTabling = false;
    }
  }

  #waitForTableProgress(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  #fail(error: unknown): void {
    this.#failure ??= { error };
    this.#wake();
  }

  #throwIfFailed(): void {
    if (this.#failure !== undefined) throw this.#failure.error;
  }
}

/** A chunk is full when its keys and values reach this size. */
export const CHUNK_BYTES = 8 * 1024 * 1024;
/** A chunk is also full at this number of rows, however short they are. */
export const CHUNK_ROWS = 8_192;

/** The rows of a chunk that is about to be created, in revision order. */
export interface CutChunk {
  readonly rows: RowColumns;
  /** The offset of each row in the spool file. */
  readonly locations: Float64Array;
  readonly bytes: number;
}

/** Collects rows in revision order until they fill a chunk. */
export class ChunkCutter {
  #rows = newRowColumns(1024);
  #locations = new Float64Array(1024);
  #bytes = 0;

  /** Adds row `i` of a batch. @returns the chunk if this row has filled it */
  add(batch: RowBatch, i: number): CutChunk | undefined {
    if (this.#rows.count === this.#locations.length) this.#growRowBuffers();
    const rows = this.#rows;
    const rowIndex = rows.count++;
    const u32Offset = i * ROW_U32;
    rows.main[rowIndex] = batch.f64[i * ROW_F64 + MAIN]!;
    rows.sub[rowIndex] = batch.u32[u32Offset + SUB]!;
    rows.length[rowIndex] = batch.u32[u32Offset + LENGTH]!;
    rows.tombstone[rowIndex] = batch.u32[u32Offset + FLAGS]! & FLAG_TOMBSTONE;
    rows.crc[rowIndex] = batch.u32[u32Offset + CRC]!;
    rows.hash.set(batch.bytes.subarray((u32Offset + HASH) * 4, (u32Offset + HASH) * 4 + 16), rowIndex * 16);
    this.#locations[rowIndex] = batch.f64[i * ROW_F64 + LOCATION]!;
    this.#bytes += batch.u32[u32Offset + LENGTH]!;
    return this.#bytes >= CHUNK_BYTES || rows.count >= CHUNK_ROWS ? this.flush() : undefined;
  }

  /** Returns the rows collected so far as a chunk, and starts a new one. */
  flush(): CutChunk | undefined {
    if (this.#rows.count === 0) return undefined;
    const completedChunk = { rows: this.#rows, locations: this.#locations, bytes: this.#bytes };
    this.#rows = newRowColumns(1024);
    this.#locations = new Float64Array(1024);
    this.#bytes = 0;
    return completedChunk;
  }

  #growRowBuffers(): void {
    const oldRows = this.#rows;
    const rows = newRowColumns(oldRows.count * 4);
    rows.count = oldRows.count;
    rows.main.set(oldRows.main);
    rows.sub.set(oldRows.sub);
    rows.length.set(oldRows.length);
    rows.tombstone.set(oldRows.tombstone);
    rows.crc.set(oldRows.crc);
    rows.hash.set(oldRows.hash);
    const grownSpoolOffsets = new Float64Array(oldRows.count * 4);
    grownSpoolOffsets.set(this.#locations);
    this.#rows = rows;
    this.#locations = grownSpoolOffsets;
  }
}
