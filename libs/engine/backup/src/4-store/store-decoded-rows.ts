import {
  createEmptyLiveRowTrackers,
  type Cluster,
  markRowLive,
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
  const progressTracker = createStoreProgressTracker(options);
  return storeRows({
    ...options,
    rows,
    buildChunkJob: createRowsJobFactory(options),
    onMatched: progressTracker.reportMatchedCounts,
    onChunk: progressTracker.reportStoredChunk,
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
  const progressTracker = createStoreProgressTracker(options);
  const newRowCount = rows.count - parentRowCount;
  progressTracker.reportMatchedCounts({
    newRows: newRowCount,
    knownRows: parentRowCount,
    rowsToStore: newRowCount,
  });
  const liveRowTrackers = createEmptyLiveRowTrackers(parent.chunks);
  const writer = new ChunkWriter({
    ...options,
    buildChunkJob: createRowsJobFactory(options),
    onChunk: progressTracker.reportStoredChunk,
  });
  const yieldIfDue = createEventLoopYielder(options.signal);
  let overallRowIndex = 0;
  for (const batch of rows.batches()) {
    await yieldIfDue();
    for (let i = 0; i < batch.count; i++, overallRowIndex++) {
      if (overallRowIndex < parentRowCount) {
        const encodedParentRowPosition = batch.f64[i * ROW_F64 + LOCATION]!;
        markRowLive(
          liveRowTrackers[Math.floor(encodedParentRowPosition / ROW_PLACES)]!,
          encodedParentRowPosition % ROW_PLACES,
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
  const encryptionTarget = buildEncryptionTarget(cluster);
  return ({ rows, locations: spoolOffsets }) => ({
    kind: 'rows',
    spool,
    locations: spoolOffsets.slice(0, rows.count),
    lengths: rows.length.slice(0, rows.count),
    crcs: rows.crc.slice(0, rows.count),
    tombstones: rows.tombstone.slice(0, rows.count),
    target: encryptionTarget,
    level: CHUNK_LEVEL,
  });
}

function createStoreProgressTracker({ progress }: Observer): {
  readonly reportMatchedCounts: (matchedCounts: MatchedCounts) => void;
  readonly reportStoredChunk: (stored: { rows: number; bytes: number }) => void;
} {
  let parentMatchCounts: MatchedCounts = { newRows: 0, knownRows: 0, rowsToStore: 0 };
  const storedTotals = { rows: 0, bytes: 0 };
  const emitProgress = (): void => progress?.({ stage: 'store', ...parentMatchCounts, ...storedTotals });
  return {
    reportMatchedCounts(matchedCounts) {
      parentMatchCounts = matchedCounts;
      emitProgress();
    },
    reportStoredChunk({ rows, bytes }) {
      storedTotals.rows += rows;
      storedTotals.bytes += bytes;
      emitProgress();
    },
  };
}
