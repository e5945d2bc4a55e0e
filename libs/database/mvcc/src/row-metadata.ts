import { closeSync } from 'node:fs';
import { readFully, writeFully } from './anonymous-temp-file.ts';

/**
 * The metadata that is kept for each row of the `key` bucket, 56 bytes per row:
 *
 * ```
 *  0 f64 main revision          24 u32 flags (bit 0: tombstone; from bit 8: for the caller)
 *  8 u32 sub revision           28 u32 user-key hash, high
 * 12 u32 length, key and value  32 16 bytes keyed hash of the row
 * 16 u32 CRC-32C of the row     48 f64 offset of the row in its source file
 * 20 u32 user-key hash, low
 * ```
 * Hot loops access the columns directly through `f64` and `u32`, at the indexes defined below.
 */
export const ROW_BYTES = 56;
export const ROW_F64 = ROW_BYTES / 8;
export const ROW_U32 = ROW_BYTES / 4;

export const MAIN = 0;
export const LOCATION = 6;
export const SUB = 2;
export const LENGTH = 3;
export const CRC = 4;
export const KEY_LOW = 5;
export const FLAGS = 6;
export const KEY_HIGH = 7;
export const HASH = 8;

export const FLAG_TOMBSTONE = 1;
/** The caller may use the upper 24 bits of the flags, for example as an index into a list of its own. */
export const FLAG_BITS = 8;

/** A range of rows. The columns of row `i` are at `f64[i * ROW_F64 + …]` and `u32[i * ROW_U32 + …]`. */
export interface RowBatch {
  readonly f64: Float64Array;
  readonly u32: Uint32Array;
  readonly bytes: Buffer;
  readonly count: number;
}

export function createRowBatch(buffer: ArrayBufferLike, offset: number, count: number): RowBatch {
  return {
    f64: new Float64Array(buffer, offset, count * ROW_F64),
    u32: new Uint32Array(buffer, offset, count * ROW_U32),
    bytes: Buffer.from(buffer as ArrayBuffer, offset, count * ROW_BYTES),
    count,
  };
}

/**
 * Rows in revision order that can be iterated repeatedly. A batch is valid until the next one is requested.
 */
export interface RowSequence {
  readonly count: number;
  batches(): Iterable<RowBatch>;
}

const BLOCK_ROWS = 16_384;

interface RowLogOptions {
  /** The number of rows that are kept in memory. Later rows go to the spill file. Default: 262,144 (14 MiB). */
  readonly memoryRows?: number;
  /** Opens the spill file when it is first needed. The log closes it. */
  readonly openSpillFile: () => number;
}

/** The state of a RowLog in a form that can be sent to another thread of the same process. */
export interface SharedRowLog {
  readonly blocks: readonly SharedArrayBuffer[];
  readonly tail: SharedArrayBuffer;
  readonly tailCount: number;
  readonly count: number;
  readonly spill: number | undefined;
}

/**
 * An append-only list of row metadata with random access, in bounded memory. Its blocks are shared memory, so
 * the thread that fills it can pass it to another thread without copying.
 */
export class RowLog {
  #count = 0;
  #blocks: RowBatch[] = [];
  #tail: RowBatch;
  #tailCount = 0;
  #spillFd: number | undefined;
  #isReadOnly = false;
  readonly #memoryBlocks: number;
  readonly #openSpill: () => number;

  constructor(options: RowLogOptions) {
    this.#memoryBlocks = Math.max(0, Math.floor((options.memoryRows ?? 16 * BLOCK_ROWS) / BLOCK_ROWS));
    this.#openSpill = options.openSpillFile;
    this.#tail = createBlock();
  }

  /**
   * Creates a read-only log from the result of `toShared`, in another thread. The thread that opened the spill
   * file still owns it and must outlive this log. Node closes a thread's files when the thread ends, so
   * closing the descriptor here as well could close an unrelated file that has reused its number.
   */
  static fromShared(shared: SharedRowLog): RowLog {
    const log = new RowLog({ openSpillFile: throwReadOnly });
    log.#isReadOnly = true;
    log.#blocks = shared.blocks.map((block) => createRowBatch(block, 0, BLOCK_ROWS));
    log.#tail = createRowBatch(shared.tail, 0, BLOCK_ROWS);
    log.#tailCount = shared.tailCount;
    log.#count = shared.count;
    log.#spillFd = shared.spill;
    return log;
  }

  toShared(): SharedRowLog {
    return {
      blocks: this.#blocks.map(({ f64 }) => f64.buffer as SharedArrayBuffer),
      tail: this.#tail.f64.buffer as SharedArrayBuffer,
      tailCount: this.#tailCount,
      count: this.#count,
      spill: this.#spillFd,
    };
  }

  get count(): number {
    return this.#count;
  }

  /** Appends a row. The caller must fill its columns, at `index` in `batch`, before the next call. */
  appendEmptyRow(): { batch: RowBatch; index: number } {
    if (this.#isReadOnly) throwReadOnly();
    if (this.#tailCount === BLOCK_ROWS) this.#storeFullTailBlock();
    const index = this.#tailCount++;
    this.#count++;
    return { batch: this.#tail, index };
  }

  /** Returns a copy of the rows `[start, start + count)`. */
  read(start: number, count: number): RowBatch {
    const output = new Uint8Array(count * ROW_BYTES);
    this.readInto(start, count, output, 0);
    return createRowBatch(output.buffer, 0, count);
  }

  /** Copies rows `[start, start + count)` to `offset` of `output`. */
  readInto(start: number, count: number, output: Uint8Array, offset: number): void {
    let nextRowIndex = start;
    let writeOffset = offset;
    while (nextRowIndex < start + count) {
      const blockIndex = Math.floor(nextRowIndex / BLOCK_ROWS);
      const rowInBlock = nextRowIndex - blockIndex * BLOCK_ROWS;
      const rowsToRead = Math.min(start + count - nextRowIndex, BLOCK_ROWS - rowInBlock);
      this.#copyRowsFromBlock(blockIndex, rowInBlock, rowsToRead, output, writeOffset);
      nextRowIndex += rowsToRead;
      writeOffset += rowsToRead * ROW_BYTES;
    }
  }

  close(): void {
    if (this.#spillFd !== undefined && !this.#isReadOnly) closeSync(this.#spillFd);
    this.#spillFd = undefined;
    this.#blocks = [];
  }

  #storeFullTailBlock(): void {
    const blockIndex = this.#count / BLOCK_ROWS - 1;
    if (this.#blocks.length < this.#memoryBlocks) {
      this.#blocks.push(this.#tail);
      this.#tail = createBlock();
    } else {
      this.#spillFd ??= this.#openSpill();
      const spillFileOffset = (blockIndex - this.#blocks.length) * BLOCK_ROWS * ROW_BYTES;
      writeFully(this.#spillFd, this.#tail.bytes, spillFileOffset);
    }
    this.#tailCount = 0;
  }

  #copyRowsFromBlock(
    blockIndex: number,
    rowInBlock: number,
    count: number,
    output: Uint8Array,
    offset: number,
  ): void {
    const startOffset = rowInBlock * ROW_BYTES;
    const size = count * ROW_BYTES;
    const inMemoryBlock =
      this.#blocks[blockIndex] ??
      (blockIndex * BLOCK_ROWS === this.#count - this.#tailCount ? this.#tail : undefined);
    if (inMemoryBlock !== undefined) {
      output.set(inMemoryBlock.bytes.subarray(startOffset, startOffset + size), offset);
      return;
    }
    const spillFileOffset = (blockIndex - this.#blocks.length) * BLOCK_ROWS * ROW_BYTES + startOffset;
    readFully(this.#spillFd!, output.subarray(offset, offset + size), spillFileOffset);
  }
}

function throwReadOnly(): never {
  throw new Error('a shared row log is read-only');
}

function createBlock(): RowBatch {
  return createRowBatch(new SharedArrayBuffer(BLOCK_ROWS * ROW_BYTES), 0, BLOCK_ROWS);
}

export interface SharedRowRuns {
  readonly starts: Uint32Array;
  readonly counts: Uint32Array;
  readonly rows: number;
}

/**
 * A sequence of rows that consists of ranges (runs) of a RowLog. Adding the rows of each leaf page in key
 * order gives all rows in revision order.
 */
export class RowRuns implements RowSequence {
  #starts: Uint32Array = new Uint32Array(1024);
  #counts: Uint32Array = new Uint32Array(1024);
  #runCount = 0;
  #rowCount = 0;
  readonly #log: RowLog;

  constructor(log: RowLog) {
    this.#log = log;
  }

  get count(): number {
    return this.#rowCount;
  }

  /** The runs as plain arrays, for another thread. */
  toShared(): SharedRowRuns {
    return {
      starts: this.#starts.slice(0, this.#runCount),
      counts: this.#counts.slice(0, this.#runCount),
      rows: this.#rowCount,
    };
  }

  static fromShared(log: RowLog, shared: SharedRowRuns): RowRuns {
    const runs = new RowRuns(log);
    runs.#starts = shared.starts;
    runs.#counts = shared.counts;
    runs.#runCount = shared.starts.length;
    runs.#rowCount = shared.rows;
    return runs;
  }

  add(start: number, count: number): void {
    const lastRunIndex = this.#runCount - 1;
    this.#rowCount += count;
    if (lastRunIndex >= 0 && this.#starts[lastRunIndex]! + this.#counts[lastRunIndex]! === start) {
      this.#counts[lastRunIndex]! += count;
      return;
    }
    if (this.#runCount === this.#starts.length) this.#grow();
    this.#starts[this.#runCount] = start;
    this.#counts[this.#runCount] = count;
    this.#runCount++;
  }

  *batches(): Generator<RowBatch> {
    const buffer = new ArrayBuffer(BLOCK_ROWS * ROW_BYTES);
    const batchBufferView = new Uint8Array(buffer);
    let filledRows = 0;
    for (let runIndex = 0; runIndex < this.#runCount; runIndex++) {
      let nextLogRowIndex = this.#starts[runIndex]!;
      let rowsLeft = this.#counts[runIndex]!;
      while (rowsLeft > 0) {
        const rowsToRead = Math.min(rowsLeft, BLOCK_ROWS - filledRows);
        this.#log.readInto(nextLogRowIndex, rowsToRead, batchBufferView, filledRows * ROW_BYTES);
        filledRows += rowsToRead;
        nextLogRowIndex += rowsToRead;
        rowsLeft -= rowsToRead;
        if (filledRows === BLOCK_ROWS) {
          yield createRowBatch(buffer, 0, filledRows);
          filledRows = 0;
        }
      }
    }
    if (filledRows > 0) yield createRowBatch(buffer, 0, filledRows);
  }

  #grow(): void {
    const grownStarts = new Uint32Array(Math.max(16, this.#starts.length * 2));
    const grownCounts = new Uint32Array(Math.max(16, this.#starts.length * 2));
    grownStarts.set(this.#starts);
    grownCounts.set(this.#counts);
    this.#starts = grownStarts;
    this.#counts = grownCounts;
  }
}
