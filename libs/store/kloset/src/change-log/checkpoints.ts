/*
 * A checkpoint holds the row checksums that identify a revision. The revision number alone is not enough, because etcd
 * reuses it after a rollback.
 *
 * The first row of a transaction can be equal in two histories, for example if both delete the same key. The other rows are therefore
 * compared too, wherever both sides know them.
 */
import { crc32c } from '@etcd-kloset/mvcc';

export interface Checkpoint {
  /** The CRC-32C of the revision's first row. */
  readonly firstRow: number;
  /** See {@link checksumRowsAfterFirst}. Undefined if a compaction may have removed rows, or an earlier version did not record it. */
  readonly laterRows: number | undefined;
}

/** The checkpoints, keyed by revision. */
export type Checkpoints = ReadonlyMap<number, Checkpoint>;

/**
 * Returns the CRC-32C over the checksums of all rows but the first, or 0 for a single row.
 *
 * @param rowCrcs of all rows of one revision, in their order
 */
export function checksumRowsAfterFirst(rowCrcs: readonly number[]): number {
  if (rowCrcs.length < 2) return 0;
  const packedCrcs = Buffer.alloc(4 * (rowCrcs.length - 1));
  for (const [index, crc] of rowCrcs.slice(1).entries()) packedCrcs.writeUInt32LE(crc, 4 * index);
  return crc32c(packedCrcs);
}

/** @param isComplete whether these are certainly all rows of the revision */
export function createCheckpoint(rowCrcs: readonly number[], isComplete = true): Checkpoint {
  return { firstRow: rowCrcs[0]!, laterRows: isComplete ? checksumRowsAfterFirst(rowCrcs) : undefined };
}

/** Whether both checkpoints are known, and prove that the rows differ. */
export function checkpointsDiffer(a: Checkpoint | undefined, b: Checkpoint | undefined): boolean {
  if (a === undefined || b === undefined) return false;
  const areBothComplete = a.laterRows !== undefined && b.laterRows !== undefined;
  return a.firstRow !== b.firstRow || (areBothComplete && a.laterRows !== b.laterRows);
}

/** Whether both checkpoints are known, and agree. */
export function checkpointsMatch(a: Checkpoint | undefined, b: Checkpoint | undefined): boolean {
  return a !== undefined && b !== undefined && !checkpointsDiffer(a, b);
}

/** A later checkpoint replaces an earlier one, unless the two match and the later one has only the checksum of the first row. */
export function mergeCheckpoints(sets: readonly Checkpoints[]): Checkpoints {
  const mergedCheckpoints = new Map<number, Checkpoint>();
  for (const checkpoints of sets)
    for (const [revision, checkpoint] of checkpoints)
      if (
        checkpoint.laterRows !== undefined ||
        !checkpointsMatch(mergedCheckpoints.get(revision), checkpoint)
      )
        mergedCheckpoints.set(revision, checkpoint);
  return mergedCheckpoints;
}

/** How two sets of checkpoints relate. */
export interface Agreement {
  /** Whether a revision has different rows, which proves a rollback. */
  readonly hasDiverged: boolean;
  /** The highest revision that has the same rows in both, or 0. */
  readonly sharedRevision: number;
}

export function compareCheckpoints(leftCheckpoints: Checkpoints, rightCheckpoints: Checkpoints): Agreement {
  let [hasDiverged, highestMatchingRevision] = [false, 0];
  for (const [revision, checkpoint] of leftCheckpoints) {
    const otherCheckpoint = rightCheckpoints.get(revision);
    if (checkpointsDiffer(checkpoint, otherCheckpoint)) hasDiverged = true;
    else if (otherCheckpoint !== undefined)
      highestMatchingRevision = Math.max(highestMatchingRevision, revision);
  }
  return { hasDiverged, sharedRevision: highestMatchingRevision };
}
