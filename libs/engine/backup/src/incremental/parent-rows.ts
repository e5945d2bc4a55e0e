import { iterateLiveRows, type LoadTable, type RowChunk } from '@etcd-kloset/kloset';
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
  type RowLog,
  SUB,
} from '@etcd-kloset/mvcc';
import { createEventLoopYielder } from '@etcd-kloset/snapshot-io';
import { isRevisionBumpRow } from '../4-store/row-overlap.ts';
import { encodeParentRowPosition } from '../4-store/store-decoded-rows.ts';
import { FullSnapshotNeeded } from './fallback-errors.ts';

/**
 * The live keys whose rows are in the parent snapshot. Each takes eight bytes: its mod revision, and whether
 * it has been rewritten since.
 */
export class LiveKeyRevisions {
  #entries = new Float64Array(1 << 12);
  #count = 0;

  add(modRevision: number, isWrittenAgain: boolean): void {
    if (this.#count === this.#entries.length) {
      const grownArray = new Float64Array(this.#count * 2);
      grownArray.set(this.#entries);
      this.#entries = grownArray;
    }
    this.#entries[this.#count++] = modRevision * 2 + (isWrittenAgain ? 1 : 0);
  }

  /** Returns the entries in revision order. */
  sorted(): Float64Array {
    return this.#entries.subarray(0, this.#count).sort();
  }
}

/** The states that a row of the parent snapshot can now have in the cluster. */
export const GONE = 0;
export const SUPERSEDED = 1;
/** The current version of a live key. */
export const NEWEST = 2;

/** The rows of one transaction that do not all have the same state. Only their values can tell them apart. */
export interface MixedRows {
  /** The log position of the first row. */
  readonly from: number;
  readonly count: number;
}

interface ParentSnapshot {
  readonly id: string;
  readonly chunks: readonly RowChunk[];
  /** The number of rows. */
  readonly total: number;
}

export interface ParentRows {
  /** `GONE`, `SUPERSEDED` or `NEWEST`, in the order of the log. */
  readonly states: Uint8Array;
  /** The mixed transactions, by revision. */
  readonly mixedRowsByRevision: ReadonlyMap<number, MixedRows>;
}

/**
 * Determines which rows of the parent snapshot the cluster still has. No values are read: the revisions in
 * the parent's tables are matched with the mod revisions of the cluster's keys.
 * @param liveRevisions the result of {@link LiveKeyRevisions.sorted}
 * @param keepsSupersededRows whether superseded rows are kept, because etcd has not compacted them
 * @param rowLog receives the parent's rows
 * @throws FullSnapshotNeeded if the cluster has old keys that the parent lacks
 */
export async function loadAndClassifyParentRows(
  { id, chunks, total: parentRowCount }: ParentSnapshot,
  liveRevisions: Float64Array,
  keepsSupersededRows: boolean,
  rowLog: RowLog,
  loadTable: LoadTable,
  signal: AbortSignal | undefined,
): Promise<ParentRows> {
  const rowStates = new Uint8Array(parentRowCount);
  const partlyLiveTxnRowsByRevision = new Map<number, MixedRows>();
  const firstParentRowLogIndex = rowLog.count;
  let liveRevisionIndex = 0;
  /** The current revision, its first row, and the number of its rows that are not deletions. */
  let [mainRevision, firstRowIndex, putCount] = [0, 0, 0];
  const classifyRowsOfRevision = (endRowIndex: number): void => {
    let [liveKeyCount, rewrittenKeyCount] = [0, 0];
    for (
      ;
      liveRevisionIndex < liveRevisions.length && liveRevisions[liveRevisionIndex]! < mainRevision * 2 + 2;
      liveRevisionIndex++
    ) {
      if (liveRevisions[liveRevisionIndex]! < mainRevision * 2) throw keysNotInParentError(id);
      liveKeyCount++;
      rewrittenKeyCount += liveRevisions[liveRevisionIndex]! % 2;
    }
    if (liveKeyCount > putCount) throw keysNotInParentError(id);
    if (keepsSupersededRows) rowStates.fill(SUPERSEDED, firstRowIndex, endRowIndex);
    if (liveKeyCount === 0 || (keepsSupersededRows && rewrittenKeyCount === liveKeyCount)) return;
    if (liveKeyCount < putCount || (rewrittenKeyCount > 0 && rewrittenKeyCount < liveKeyCount)) {
      partlyLiveTxnRowsByRevision.set(mainRevision, {
        from: firstParentRowLogIndex + firstRowIndex,
        count: endRowIndex - firstRowIndex,
      });
      return;
    }
    const state = rewrittenKeyCount === 0 ? NEWEST : SUPERSEDED;
    if (putCount === endRowIndex - firstRowIndex) rowStates.fill(state, firstRowIndex, endRowIndex);
    else
      for (let rowIndex = firstRowIndex; rowIndex < endRowIndex; rowIndex++)
        if (!isTombstone(rowLog, firstParentRowLogIndex + rowIndex)) rowStates[rowIndex] = state;
  };
  const yieldIfDue = createEventLoopYielder(signal);
  let rowCount = 0;
  let lastBumpRowIndex: number | undefined;
  for await (const parentRowBatch of iterateLiveRows(chunks, loadTable)) {
    await yieldIfDue();
    if (rowCount + parentRowBatch.count > parentRowCount) break;
    for (let i = 0; i < parentRowBatch.count; i++, rowCount++) {
      if (parentRowBatch.main[i]! !== mainRevision) {
        classifyRowsOfRevision(rowCount);
        [mainRevision, firstRowIndex, putCount] = [parentRowBatch.main[i]!, rowCount, 0];
      }
      if (parentRowBatch.tombstone[i] === 0) putCount++;
      const { batch, index } = rowLog.appendEmptyRow();
      const u32Offset = index * ROW_U32;
      batch.f64[index * ROW_F64 + MAIN] = mainRevision;
      batch.f64[index * ROW_F64 + LOCATION] = encodeParentRowPosition(
        parentRowBatch.chunk[i]!,
        parentRowBatch.index[i]!,
      );
      batch.u32[u32Offset + SUB] = parentRowBatch.sub[i]!;
      batch.u32[u32Offset + LENGTH] = parentRowBatch.length[i]!;
      batch.u32[u32Offset + CRC] = parentRowBatch.crc[i]!;
      batch.u32[u32Offset + FLAGS] = parentRowBatch.tombstone[i]!;
      if (isRevisionBumpRow(batch.u32, index)) lastBumpRowIndex = rowCount;
      const hashOffset = (u32Offset + HASH) * 4;
      for (let hashByteIndex = 0; hashByteIndex < 16; hashByteIndex++)
        batch.bytes[hashOffset + hashByteIndex] = parentRowBatch.hash[i * 16 + hashByteIndex]!;
    }
  }
  classifyRowsOfRevision(rowCount);
  // etcd keeps the row of a revision bump as the live version of the empty key, which no listing can include.
  if (lastBumpRowIndex !== undefined) rowStates[lastBumpRowIndex] = NEWEST;
  if (rowCount !== parentRowCount) throw new FullSnapshotNeeded(`snapshot ${id} is missing rows`);
  if (liveRevisionIndex < liveRevisions.length) throw keysNotInParentError(id);
  return { states: rowStates, mixedRowsByRevision: partlyLiveTxnRowsByRevision };
}

function isTombstone(rowLog: RowLog, rowIndex: number): boolean {
  return (rowLog.read(rowIndex, 1).u32[FLAGS]! & FLAG_TOMBSTONE) !== 0;
}

export function keysNotInParentError(snapshot: string): FullSnapshotNeeded {
  return new FullSnapshotNeeded(
    `the cluster has older keys that are not in snapshot ${snapshot}, so it was probably restored`,
  );
}
