import {
  createEmptyLiveRowTrackers,
  type Cluster,
  markLive,
  type RowChunk,
  createTableLoader,
  withLiveMap,
} from '@etcd-kloset/kloset';
import { LENGTH, LOCATION, ROW_F64, ROW_U32, type RowSequence } from '@etcd-kloset/mvcc';
import { createEventLoopYielder, type ChunkJob, type Observer } from '@etcd-kloset/snapshot-io';
import { CHUNK_LEVEL, type ChunkSink, buildEncryptionTarget } from './chunk-sink.ts';
import { type Parent, findChunksUnderMinStorageDuration } from './parent-snapshot.ts';
import {
  ChunkWriter,
  type CutChunk,
  type MatchedCounts,
  type StoredRowsResult,
  storeRows,
} from './store-rows.ts';

interface StoreDecodedOptions extends Observer {
  readonly cluster: Cluster;
  readonly sink: ChunkSink;
  /** The spool file that contains the rows. */
  readonly intake: { readonly spool: number };
  readonly signal: AbortSignal | undefined;
}

/** Stores the decoded rows of a database. */
export function storeDecodedRows(
  options: StoreDecodedOptions,
  rows: RowSequence,
  parent: Parent,
): Promise<StoredRowsResult> {
  const tracker = createStoreProgressTracker(options);
  return storeRows({
    ...options,
    rows,
    buildChunkJob: createRowsJobFactory(options),
    onMatched: tracker.reportMatchedCounts,
    onChunk: tracker.reportStoredChunk,
    parent: parent.chunks,
    parentTables: parent.map?.tables ?? [],
    young: findChunksUnderMinStorageDuration(parent.listing),
  });
}

/** An upper bound on the rows in a chunk, used to pack a chunk index and a row index into one number. */
const ROW_PLACES = 2 ** 20;

/** Encodes the position of a row in the parent's chunks as one number, for use instead of a file offset. */
export function encodeParentRowPosition(chunk: number, row: number): number {
  return chunk * ROW_PLACES + row;
}

/**
 * Stores the rows that follow those from the parent. It rewrites no chunk, because the parent's row data is
 * not available.
 *
 * @param rows the first `parentRowCount` rows have a {@link encodeParentRowPosition} as their location
 */
export async function storeIncrementalRows(
  options: StoreDecodedOptions,
  { rows, known: parentRowCount }: { readonly rows: RowSequence; readonly known: number },
  parent: { readonly chunks: readonly RowChunk[]; readonly tables: readonly { readonly size: number }[] },
): Promise<StoredRowsResult> {
  const tracker = createStoreProgressTracker(options);
  const newRowCount = rows.count - parentRowCount;
  tracker.reportMatchedCounts({ newRows: newRowCount, knownRows: parentRowCount, rowsToStore: newRowCount });
  const liveRowTrackers = createEmptyLiveRowTrackers(parent.chunks);
  const writer = new ChunkWriter({
    ...options,
    buildChunkJob: createRowsJobFactory(options),
    onChunk: tracker.reportStoredChunk,
  });
  const yieldIfDue = createEventLoopYielder(options.signal);
  let position = 0;
  for (const batch of rows.batches()) {
    await yieldIfDue();
    for (let i = 0; i < batch.count; i++, position++) {
      if (position < parentRowCount) {
        const rowLocation = batch.f64[i * ROW_F64 + LOCATION]!;
        markLive(
          liveRowTrackers[Math.floor(rowLocation / ROW_PLACES)]!,
          rowLocation % ROW_PLACES,
          batch.u32[i * ROW_U32 + LENGTH]!,
        );
        continue;
      }
      const backpressure = writer.add(batch, i);
      if (backpressure !== undefined) await backpressure;
    }
  }
  return {
    ...(await writer.finish()),
    kept: liveRowTrackers.filter((chunkUse) => chunkUse.rows > 0).map(withLiveMap),
    newRows: newRowCount,
    knownRows: parentRowCount,
    rewrittenRows: 0,
    comparedAllParentChunks: true,
    loadTable: createTableLoader(options.cluster, parent.tables),
  };
}

function createRowsJobFactory({
  cluster,
  intake: { spool },
}: Pick<StoreDecodedOptions, 'cluster' | 'intake'>): (cut: CutChunk) => ChunkJob {
  const target = buildEncryptionTarget(cluster);
  return ({ rows, locations }) => ({
    kind: 'rows',
    spool,
    locations: locations.slice(0, rows.count),
    lengths: rows.length.slice(0, rows.count),
    crcs: rows.crc.slice(0, rows.count),
    tombstones: rows.tombstone.slice(0, rows.count),
    target,
    level: CHUNK_LEVEL,
  });
}

function createStoreProgressTracker({ progress }: Observer): {
  readonly reportMatchedCounts: (matchedCounts: MatchedCounts) => void;
  readonly reportStoredChunk: (stored: { rows: number; bytes: number }) => void;
} {
  let counts: MatchedCounts = { newRows: 0, knownRows: 0, rowsToStore: 0 };
  const totals = { rows: 0, bytes: 0 };
  const emitProgress = (): void => progress?.({ stage: 'store', ...counts, ...totals });
  return {
    reportMatchedCounts(matchedCounts) {
      counts = matchedCounts;
      emitProgress();
    },
    reportStoredChunk({ rows, bytes }) {
      totals.rows += rows;
      totals.bytes += bytes;
      emitProgress();
    },
  };
}
