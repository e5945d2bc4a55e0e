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
  const blocks = parent[Symbol.asyncIterator]();
  let block: StoredRows | undefined;
  let hashes: Uint32Array = new Uint32Array(0);
  let indexInBlock = 0;
  const readNextBlock = async (): Promise<void> => {
    const iteratorResult = await blocks.next();
    indexInBlock = 0;
    if (iteratorResult.done === true) {
      block = undefined;
      return;
    }
    block = iteratorResult.value;
    hashes = new Uint32Array(block.hash.buffer, block.hash.byteOffset, block.hash.length / 4);
  };
  await readNextBlock();

  let chunk = new Int32Array(0);
  let index = new Uint32Array(0);
  for (const batch of rows.batches()) {
    const { f64, u32 } = batch;
    if (chunk.length < batch.count) {
      chunk = new Int32Array(batch.count);
      index = new Uint32Array(batch.count);
    }
    for (let i = 0; i < batch.count; i++) {
      const mainRevision = f64[i * ROW_F64 + MAIN]!;
      const rowOffset = i * ROW_U32;
      const subRevision = u32[rowOffset + SUB]!;
      while (block !== undefined) {
        if (indexInBlock === block.count) await readNextBlock();
        else if (
          block.main[indexInBlock]! < mainRevision ||
          (block.main[indexInBlock] === mainRevision && block.sub[indexInBlock]! < subRevision)
        )
          indexInBlock++;
        else break;
      }
      const isInParent =
        block?.main[indexInBlock] === mainRevision &&
        block.sub[indexInBlock] === subRevision &&
        isSameRow(u32, rowOffset, block, hashes, indexInBlock);
      chunk[i] = isInParent ? block!.chunk[indexInBlock]! : -1;
      index[i] = isInParent ? block!.index[indexInBlock]! : 0;
    }
    yield { batch, chunk, index };
  }
  await blocks.return?.(undefined);
}

function isSameRow(
  u32: Uint32Array,
  rowOffset: number,
  block: StoredRows,
  hashes: Uint32Array,
  blockRowIndex: number,
): boolean {
  const hashOffset = blockRowIndex * 4;
  return (
    block.length[blockRowIndex] === u32[rowOffset + LENGTH] &&
    block.crc[blockRowIndex] === u32[rowOffset + CRC] &&
    block.tombstone[blockRowIndex] === (u32[rowOffset + FLAGS]! & FLAG_TOMBSTONE) &&
    hashes[hashOffset] === u32[rowOffset + HASH] &&
    hashes[hashOffset + 1] === u32[rowOffset + HASH + 1] &&
    hashes[hashOffset + 2] === u32[rowOffset + HASH + 2] &&
    hashes[hashOffset + 3] === u32[rowOffset + HASH + 3]
  );
}

/** An empty parent: every row is new. */
export async function* iterateNoRows(): AsyncGenerator<StoredRows> {}
