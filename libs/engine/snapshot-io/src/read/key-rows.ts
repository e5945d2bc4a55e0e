import {
  decodeRowsPayload,
  iterateLiveRows,
  type LoadTable,
  readChunkIndexSection,
  rowMismatchError,
} from '@etcd-kloset/kloset';
import { createEventLoopYielder } from '../abortable.ts';
import { RowChunks } from './chunk-opener.ts';
import { type KeyRowVisitor, type OpenedSnapshot } from './opened-snapshot.ts';

/** An estimate of the memory that a row takes without its value. */
const KEY_BYTES_PER_ROW = 128;

/**
 * Visits every row of a snapshot in revision order, with its key but not its value. Only a few chunks are in
 * memory at a time.
 *
 * @throws KlosetStoreError
 */
export async function forEachKeyRow(
  {
    cluster,
    snapshotMap: { rowChunks },
    decodedChunks,
  }: Pick<OpenedSnapshot, 'cluster' | 'snapshotMap' | 'decodedChunks'>,
  loadTable: LoadTable,
  visit: KeyRowVisitor,
  signal?: AbortSignal,
): Promise<void> {
  const chunksByDigest = new Map(rowChunks.map((chunk) => [chunk.digest, chunk]));
  const chunkLoader = new RowChunks(
    rowChunks,
    (digest) => readChunkIndexSection(cluster, chunksByDigest.get(digest)!, signal),
    (indexSection) => decodeRowsPayload(indexSection, undefined),
    undefined,
    decodedChunks,
    ({ rows }) => rows * KEY_BYTES_PER_ROW,
  );
  const yieldIfDue = createEventLoopYielder(signal);
  for await (const liveRowBatch of iterateLiveRows(rowChunks, loadTable)) {
    await yieldIfDue();
    for (let i = 0; i < liveRowBatch.count; i++) {
      const chunkIndex = liveRowBatch.chunk[i]!;
      const rowIndexInChunk = liveRowBatch.index[i]!;
      const decodedChunk = chunkLoader.getIfDecoded(chunkIndex) ?? (await chunkLoader.load(chunkIndex));
      if (rowIndexInChunk >= decodedChunk.count)
        throw rowMismatchError(rowChunks[chunkIndex]!.digest, rowIndexInChunk);
      visit(decodedChunk, rowIndexInChunk, chunkIndex, liveRowBatch, i);
      chunkLoader.markRowConsumed(chunkIndex);
    }
  }
}
