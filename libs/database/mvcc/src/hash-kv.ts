import { combineCrc32c, crc32c } from './crc32c.ts';
import {
  CRC,
  FLAG_TOMBSTONE,
  FLAGS,
  KEY_HIGH,
  KEY_LOW,
  LENGTH,
  MAIN,
  ROW_F64,
  ROW_U32,
  type RowSequence,
} from './row-metadata.ts';

const SEED = crc32c(new TextEncoder().encode('key'));
/**
 * The maximum size of the hash table of keys, at 12 bytes per slot. If the rows could fill more than half of
 * it, several passes are made.
 */
const MAX_SLOTS = 1 << 20;

/**
 * Computes from the rows what an etcd member returns for HashKV (etcd server/storage/mvcc/hash.go).
 * The checksum covers the bucket name `key` and then every row up to `revision`, in revision order. Up to the
 * member's compaction revision, it skips the rows that compaction removes: rows that are not the newest
 * version of a key that is live at `revision`, and tombstones at exactly the compaction revision. The stored
 * CRCs of the rows are combined, so no row data is read. Superseded rows are determined once for all
 * `compactRevisions`.
 * @returns one hash for each of `compactRevisions`, in the same order
 */
export function hashKV(rows: RowSequence, revision: number, compactRevisions: readonly number[]): number[] {
  return runToCompletion(hashKVInSteps(rows, revision, compactRevisions));
}

/**
 * Like {@link hashKV}, but yields regularly so that the caller can keep the event loop responsive. Tens of
 * millions of rows take half a minute.
 * @param knownPositions the rows that are the newest version of a key that is live at `revision`, if the caller
 * already knows them. By default they are determined from the key hashes.
 */
export function* hashKVInSteps(
  rows: RowSequence,
  revision: number,
  compactRevisions: readonly number[],
  knownPositions?: PositionSet,
): Steps<number[]> {
  const newestLivePositions = knownPositions ?? (yield* findNewestLiveRows(rows, revision));
  const crcPerCompactRevision = compactRevisions.map(() => SEED);
  let rowPosition = 0;
  for (const batch of rows.batches()) {
    yield;
    const { f64, u32 } = batch;
    for (let i = 0; i < batch.count; i++, rowPosition++) {
      const mainRevision = f64[i * ROW_F64 + MAIN]!;
      if (mainRevision > revision) return crcPerCompactRevision;
      const u32Offset = i * ROW_U32;
      for (let compactionIndex = 0; compactionIndex < crcPerCompactRevision.length; compactionIndex++) {
        const compactRevision = compactRevisions[compactionIndex]!;
        if (mainRevision <= compactRevision) {
          if (newestLivePositions.count > 0 && !newestLivePositions.has(rowPosition)) continue;
          if (mainRevision === compactRevision && u32[u32Offset + FLAGS]! & FLAG_TOMBSTONE) continue;
        }
        crcPerCompactRevision[compactionIndex] = combineCrc32c(
          crcPerCompactRevision[compactionIndex]!,
          u32[u32Offset + CRC]!,
          u32[u32Offset + LENGTH]!,
        );
      }
    }
  }
  return crcPerCompactRevision;
}

/** Work that can be interrupted at every `yield`. */
type Steps<Result> = Generator<undefined, Result, undefined>;

export function runToCompletion<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** A set of zero-based row positions in a sequence. */
export interface PositionSet {
  readonly count: number;
  has(rowPosition: number): boolean;
}

/**
 * Finds the positions of the rows that are the newest version of their key at `revision` and are not
 * tombstones.
 */
export function* findNewestLiveRows(
  rows: RowSequence,
  revision: number,
  maxSlots = MAX_SLOTS,
): Steps<PositionSet> {
  const liveRowBitmap = new Uint8Array(Math.ceil(rows.count / 8) || 1);
  const slotCount = Math.min(maxSlots, 2 ** Math.ceil(Math.log2(Math.max(16, rows.count * 2))));
  const passCount = 2 ** Math.max(0, Math.ceil(Math.log2((rows.count * 2) / slotCount)));
  let liveRowCount = 0;
  for (let pass = 0; pass < passCount; pass++)
    liveRowCount += yield* markNewestRows(rows, revision, liveRowBitmap, slotCount, pass, passCount);
  return {
    count: liveRowCount,
    has: (rowPosition) => (liveRowBitmap[rowPosition >>> 3]! & (1 << (rowPosition & 7))) !== 0,
  };
}

function* markNewestRows(
  rows: RowSequence,
  revision: number,
  liveRowBitmap: Uint8Array,
  slotCount: number,
  pass: number,
  passCount: number,
): Steps<number> {
  const lowHashes = new Uint32Array(slotCount);
  const highHashes = new Uint32Array(slotCount);
  const newestRowNumberBySlot = new Uint32Array(slotCount); // position + 1; 0 is a free slot
  const slotMask = slotCount - 1;
  let liveRowCount = 0;
  let rowPosition = -1;
  for (const batch of rows.batches()) {
    yield;
    const { f64, u32 } = batch;
    for (let i = 0; i < batch.count; i++) {
      rowPosition++;
      if (f64[i * ROW_F64 + MAIN]! > revision) return liveRowCount;
      const keyHashLow = u32[i * ROW_U32 + KEY_LOW]!;
      const keyHashHigh = u32[i * ROW_U32 + KEY_HIGH]!;
      if (passCount > 1 && keyHashHigh % passCount !== pass) continue;
      let slot = keyHashLow & slotMask;
      while (
        newestRowNumberBySlot[slot] !== 0 &&
        (lowHashes[slot] !== keyHashLow || highHashes[slot] !== keyHashHigh)
      )
        slot = (slot + 1) & slotMask;
      const olderPosition = newestRowNumberBySlot[slot]! - 1;
      if (olderPosition >= 0 && liveRowBitmap[olderPosition >>> 3]! & (1 << (olderPosition & 7))) {
        liveRowBitmap[olderPosition >>> 3]! &= ~(1 << (olderPosition & 7));
        liveRowCount--;
      }
      lowHashes[slot] = keyHashLow;
      highHashes[slot] = keyHashHigh;
      newestRowNumberBySlot[slot] = rowPosition + 1;
      if (!(u32[i * ROW_U32 + FLAGS]! & FLAG_TOMBSTONE)) {
        liveRowBitmap[rowPosition >>> 3]! |= 1 << (rowPosition & 7);
        liveRowCount++;
      }
    }
  }
  return liveRowCount;
}
