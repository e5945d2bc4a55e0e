import {
  decodeRowsPayload,
  type DecodedRows,
  iterateLiveRows,
  type LoadTable,
  readKeySection,
  rowMismatchError,
} from '@etcd-kloset/kloset';
import { createEventLoopYielder } from '../abortable.ts';
import { RowChunks } from './chunk-opener.ts';
import { type OpenedSnapshot } from './opened-snapshot.ts';

/**
 * Visits every row of a snapshot in revision order, with its key but not its value. Only a few chunks are in
 * memory at a time.
 *
 * @param take receives the decoded chunk, the row's index in it, and the chunk's index in the map
 * @throws KlosetStoreError
 */
export async function forEachKeyRow(
  { cluster, map: { rowChunks }, held }: Pick<OpenedSnapshot, 'cluster' | 'map' | 'held'>,
  loadTable: LoadTable,
  take: (rows: DecodedRows, row: number, chunk: number) => void,
  signal?: AbortSignal,
): Promise<void> {
  const byDigest = new Map(rowChunks.map((chunk) => [chunk.digest, chunk]));
  const chunks = new RowChunks(
    rowChunks,
    (digest) => readKeySection(cluster, byDigest.get(digest)!, signal),
    (index) => decodeRowsPayload(index, undefined),
    undefined,
    held,
  );
  const yieldIfDue = createEventLoopYielder(signal);
  for await (const block of iterateLiveRows(rowChunks, loadTable)) {
    await yieldIfDue();
    for (let i = 0; i < block.count; i++) {
      const chunk = block.chunk[i]!;
      const row = block.index[i]!;
      const rows = chunks.getIfDecoded(chunk) ?? (await chunks.load(chunk));
      if (row >= rows.count) throw rowMismatchError(rowChunks[chunk]!.digest, row);
      take(rows, row, chunk);
      chunks.markRowConsumed(chunk);
    }
  }
}
