import {
  CRC,
  FLAG_TOMBSTONE,
  FLAGS,
  HASH,
  LENGTH,
  MAIN,
  ROW_F64,
  ROW_U32,
  SUB,
  type RowBatch,
  type RowSequence,
} from '@etcd-kloset/mvcc';
import { type StoredRows } from './live-rows.ts';

/**
 * A batch of rows with each row's location in the parent. It is valid only until the next batch is yielded.
 */
interface MatchedRows {
  readonly batch: RowBatch;
  /** Index into the parent's row chunks; -1 for a row that the parent does not have. */
  readonly chunk: Int32Array;
  /** The row's index in the parent's chunk that `chunk` identifies. */
  readonly index: Uint32Array;
}

/**
 * Deduplicates rows against the parent snapshot in one streaming merge. Both sides must be in revision order.
 *
 * A row matches only if its revision, keyed hash, CRC, length and kind all agree. The revision alone is not
 * enough, because etcd reuses revisions after a restore.
 */
export async function* matchRowsAgainstParent(
  rows: RowSequence,
  parent: AsyncIterable<StoredRows>,
): AsyncGenerator<MatchedRows> {
  const parentBlockIterator = parent[Symbol.asyncIterator]();
  let parentRowBlock: StoredRows | undefined;
  let parentHashWords: Uint32Array = new Uint32Array(0);
  let indexInBlock = 0;
  const readNextBlock = async (): Promise<void> => {
    const iteratorResult = await parentBlockIterator.next();
    indexInBlock = 0;
    if (iteratorResult.done === true) {
      parentRowBlock = undefined;
      return;
    }
    parentRowBlock = iteratorResult.value;
    parentHashWords = new Uint32Array(
      parentRowBlock.hash.buffer,
      parentRowBlock.hash.byteOffset,
      parentRowBlock.hash.length / 4,
    );
  };
  await readNextBlock();

  let parentChunkIndexes = new Int32Array(0);
  let parentRowIndexes = new Uint32Array(0);
  for (const batch of rows.batches()) {
    const { f64, u32 } = batch;
    if (parentChunkIndexes.length < batch.count) {
      parentChunkIndexes = new Int32Array(batch.count);
      parentRowIndexes = new Uint32Array(batch.count);
    }
    for (let i = 0; i < batch.count; i++) {
      const mainRevision = f64[i * ROW_F64 + MAIN]!;
      const rowOffset = i * ROW_U32;
      const subRevision = u32[rowOffset + SUB]!;
      while (parentRowBlock !== undefined) {
        if (indexInBlock === parentRowBlock.count) await readNextBlock();
        else if (
          parentRowBlock.main[indexInBlock]! < mainRevision ||
          (parentRowBlock.main[indexInBlock] === mainRevision &&
            parentRowBlock.sub[indexInBlock]! < subRevision)
        )
          indexInBlock++;
        else break;
      }
      const isInParent =
        parentRowBlock?.main[indexInBlock] === mainRevision &&
        parentRowBlock.sub[indexInBlock] === subRevision &&
        isSameRow(u32, rowOffset, parentRowBlock, parentHashWords, indexInBlock);
      parentChunkIndexes[i] = isInParent ? parentRowBlock!.chunk[indexInBlock]! : -1;
      parentRowIndexes[i] = isInParent ? parentRowBlock!.index[indexInBlock]! : 0;
    }
    yield { batch, chunk: parentChunkIndexes, index: parentRowIndexes };
  }
  await parentBlockIterator.return?.(undefined);
}

function isSameRow(
  u32: Uint32Array,
  rowOffset: number,
  parentRowBlock: StoredRows,
  parentHashWords: Uint32Array,
  blockRowIndex: number,
): boolean {
  const hashOffset = blockRowIndex * 4;
  return (
    parentRowBlock.length[blockRowIndex] === u32[rowOffset + LENGTH] &&
    parentRowBlock.crc[blockRowIndex] === u32[rowOffset + CRC] &&
    parentRowBlock.tombstone[blockRowIndex] === (u32[rowOffset + FLAGS]! & FLAG_TOMBSTONE) &&
    parentHashWords[hashOffset] === u32[rowOffset + HASH] &&
    parentHashWords[hashOffset + 1] === u32[rowOffset + HASH + 1] &&
    parentHashWords[hashOffset + 2] === u32[rowOffset + HASH + 2] &&
    parentHashWords[hashOffset + 3] === u32[rowOffset + HASH + 3]
  );
}

/** An empty parent: every row is new. */
export async function* iterateNoRows(): AsyncGenerator<StoredRows> {}
