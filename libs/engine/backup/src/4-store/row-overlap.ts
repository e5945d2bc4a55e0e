/* Compares the rows of a new snapshot with stored history by their checksums, which works across key rotations. */
import { findCheckpoints, type RowOverlap } from '@etcd-kloset/change-log';
import {
  checkpointsMatch,
  type Cluster,
  createTableLoader,
  ignoreObjectError,
  iterateLiveRows,
  listCheckpoints,
  mergeCheckpoints,
  readSegmentsAfterSnapshot,
  readSnapshotWithRepairs,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import {
  CRC,
  FLAGS,
  FLAG_TOMBSTONE,
  LENGTH,
  MAIN,
  REVISION_KEY_SIZE,
  ROW_F64,
  ROW_U32,
  type RowSequence,
  SUB,
} from '@etcd-kloset/mvcc';
import { createEventLoopYielder } from '@etcd-kloset/snapshot-io';
import { type Parent } from './parent-snapshot.ts';
import { type StoredRowsResult } from './store-rows.ts';

/** Returns undefined if the stored rows cannot be read. */
export type CompareRows = (snapshot: SnapshotSummary) => Promise<RowOverlap | undefined>;

/** @param rows undefined if the new database could not be decoded */
export function createRowComparison(
  cluster: Cluster,
  rows: RowSequence | undefined,
  parent: Parent,
  {
    knownRows: rowCountFoundInParent,
    comparedAllParentChunks,
  }: Pick<StoredRowsResult, 'knownRows' | 'comparedAllParentChunks'>,
  signal: AbortSignal | undefined,
): CompareRows {
  const overlapBySnapshotId = new Map<string, Promise<RowOverlap | undefined>>();
  const compareRows: CompareRows = async (snapshot) => {
    if (rows === undefined || snapshot.encoding !== 'rows') return undefined;
    const {
      count: rowCountUpToSnapshot,
      placeholders: bumpRowCount,
      last: lastRevisionUpToSnapshot,
    } = countRowsUpTo(rows, snapshot.revision);
    const baseOverlapFields = {
      storedRows: hasNoUserData(snapshot) ? 0 : snapshot.rows.total,
      storedRevision: snapshot.revision,
      olderRows: rowCountUpToSnapshot,
    };
    // Skip the comparison if deduplication has already found all of the older rows in the parent, which is nearly
    // always the case.
    if (
      rowCountUpToSnapshot === 0 ||
      (snapshot.id === parent.summary?.id &&
        comparedAllParentChunks &&
        rowCountFoundInParent === rowCountUpToSnapshot)
    )
      return {
        ...baseOverlapFields,
        olderRows: rowCountUpToSnapshot - bumpRowCount,
        sharedRows: rowCountUpToSnapshot - bumpRowCount,
        sharedRevision: lastRevisionUpToSnapshot,
        hasDiverged: false,
      };
    const measuredOverlap = await ignoreObjectError(
      measureOverlapWithSnapshot(cluster, snapshot, rows, parent, signal),
      signal,
    );
    return measuredOverlap && { ...baseOverlapFields, ...measuredOverlap };
  };
  return (snapshot) => {
    if (!overlapBySnapshotId.has(snapshot.id)) overlapBySnapshotId.set(snapshot.id, compareRows(snapshot));
    return overlapBySnapshotId.get(snapshot.id)!;
  };
}

/** A restore with a revision bump leaves a row without a value, even in an empty database. That row is not data. */
export function hasNoUserData({ rows, buckets }: SnapshotSummary): boolean {
  return (
    rows.total === 0 || buckets.find(({ name }) => name === 'key')?.bytes === rows.total * REVISION_KEY_SIZE
  );
}

/**
 * Whether a row is the one that a revision bump leaves. Any two databases that were bumped to the same revision have an
 * identical bump row.
 */
export function isRevisionBumpRow(rowFieldsU32: Uint32Array, rowIndex: number): boolean {
  return rowFieldsU32[rowIndex * ROW_U32 + LENGTH] === REVISION_KEY_SIZE;
}

export function countRowsUpTo(
  rows: RowSequence,
  revision: number,
): { readonly count: number; readonly placeholders: number; readonly last: number } {
  const rowCountsAndLastRevision = { count: 0, placeholders: 0, last: 0 };
  for (const { f64: rowFieldsF64, u32, count } of rows.batches()) {
    for (let rowIndex = 0; rowIndex < count; rowIndex++) {
      if (rowFieldsF64[rowIndex * ROW_F64 + MAIN]! > revision) return rowCountsAndLastRevision;
      rowCountsAndLastRevision.last = rowFieldsF64[rowIndex * ROW_F64 + MAIN]!;
      rowCountsAndLastRevision.count++;
      if (isRevisionBumpRow(u32, rowIndex)) rowCountsAndLastRevision.placeholders++;
    }
  }
  return rowCountsAndLastRevision;
}

/**
 * Tombstones and the rows that revision bumps leave do not count as shared, because unrelated histories can have the
 * same ones.
 */
async function measureOverlapWithSnapshot(
  cluster: Cluster,
  { id, revision, compactRevision }: SnapshotSummary,
  rows: RowSequence,
  { listing: { markers } }: Parent,
  signal: AbortSignal | undefined,
): Promise<
  Pick<RowOverlap, 'sharedRows' | 'sharedRevision' | 'olderRows' | 'hasDiverged' | 'divergedRevision'>
> {
  // The tables of an incomplete snapshot still describe its lost chunks.
  const { snapshotMap } = await readSnapshotWithRepairs({
    cluster,
    id,
    markers: { ...markers, incomplete: [] },
  });
  const storedRowBatchIterator = iterateLiveRows(
    snapshotMap.rowChunks,
    createTableLoader(cluster, snapshotMap.tables),
  );
  const yieldIfDue = createEventLoopYielder(signal);
  const overlap = {
    sharedRows: 0,
    sharedRevision: 0,
    olderRows: 0,
    hasDiverged: false,
    divergedRevision: Infinity,
  };
  const readNextStoredRowBatch = async () => {
    const iteratorResult = await storedRowBatchIterator.next();
    return iteratorResult.done === true ? undefined : iteratorResult.value;
  };
  let [storedRowBatch, storedRowIndex] = [await readNextStoredRowBatch(), 0];
  for (const { f64: rowFieldsF64, u32, count } of rows.batches()) {
    await yieldIfDue();
    for (let rowIndex = 0; rowIndex < count; rowIndex++) {
      const [mainRevision, subRevision] = [
        rowFieldsF64[rowIndex * ROW_F64 + MAIN]!,
        u32[rowIndex * ROW_U32 + SUB]!,
      ];
      if (mainRevision > revision) return overlap;
      if ((u32[rowIndex * ROW_U32 + FLAGS]! & FLAG_TOMBSTONE) === 0) overlap.olderRows++;
      const compareStoredRowRevision = (): number =>
        storedRowBatch
          ? storedRowBatch.main[storedRowIndex]! - mainRevision ||
            storedRowBatch.sub[storedRowIndex]! - subRevision
          : 1;
      while (storedRowBatch && (storedRowIndex >= storedRowBatch.count || compareStoredRowRevision() < 0))
        if (++storedRowIndex >= storedRowBatch.count)
          [storedRowBatch, storedRowIndex] = [await readNextStoredRowBatch(), 0];
      // A member may not have finished a compaction, so an additional old row proves nothing.
      if (!storedRowBatch || compareStoredRowRevision() > 0)
        overlap.hasDiverged ||= mainRevision > compactRevision;
      else if (storedRowBatch.crc[storedRowIndex] !== u32[rowIndex * ROW_U32 + CRC])
        overlap.hasDiverged = true;
      else if (storedRowBatch.tombstone[storedRowIndex] === 0) {
        overlap.sharedRevision = mainRevision;
        if (isRevisionBumpRow(u32, rowIndex)) overlap.olderRows--;
        else overlap.sharedRows++;
      }
      if (overlap.hasDiverged) overlap.divergedRevision = Math.min(overlap.divergedRevision, mainRevision);
    }
  }
  return overlap;
}

/** Like `compareRows`, but compares with the change log after the snapshot if the snapshot itself shares no row. */
export async function compareWithSnapshotAndChangeLog(
  cluster: Cluster,
  snapshot: SnapshotSummary,
  { rows, compactRevision }: { readonly rows: RowSequence; readonly compactRevision: number },
  compareRows: CompareRows,
  signal: AbortSignal | undefined,
): Promise<RowOverlap | undefined> {
  if (hasNoUserData(snapshot))
    return (
      (await compareWithChangeLog(cluster, snapshot, rows, compactRevision, signal)) ?? compareRows(snapshot)
    );
  const overlap = await compareRows(snapshot);
  if (overlap?.sharedRows !== 0) return overlap;
  return { ...overlap, sharedRows: await countWritesSharedWithChangeLog(cluster, snapshot, rows, signal) };
}

/**
 * Compares rows with the change log after the snapshot of an empty cluster, which has no rows of its own.
 *
 * @returns undefined if there are no changes
 */
async function compareWithChangeLog(
  cluster: Cluster,
  emptySnapshot: SnapshotSummary,
  rows: RowSequence,
  compactRevision: number,
  signal: AbortSignal | undefined,
): Promise<RowOverlap | undefined> {
  const segments = await readSegmentsAfterSnapshot(cluster, emptySnapshot, signal);
  const loggedCheckpointByRevision = mergeCheckpoints(segments.map(listCheckpoints));
  const lastChangeLogRevision = segments.reduce(
    (highest, { to: segmentEndRevision }) => Math.max(highest, segmentEndRevision),
    0,
  );
  const comparableCheckpoints = [
    ...findCheckpoints(rows, compactRevision, new Set(loggedCheckpointByRevision.keys())),
  ];
  const sharedCheckpoints = comparableCheckpoints.filter(([revision, checkpoint]) =>
    checkpointsMatch(loggedCheckpointByRevision.get(revision), checkpoint),
  );
  if (
    loggedCheckpointByRevision.size === 0 ||
    segments.every(
      ({ after: revisionBeforeSegment }) => revisionBeforeSegment > Math.max(1, emptySnapshot.revision),
    )
  )
    return undefined;
  return {
    storedRows: loggedCheckpointByRevision.size,
    storedRevision: lastChangeLogRevision,
    sharedRows: sharedCheckpoints.length,
    sharedRevision: sharedCheckpoints.at(-1)?.[0] ?? 0,
    olderRows: comparableCheckpoints.length,
    hasDiverged: sharedCheckpoints.length < comparableCheckpoints.length,
    divergedRevision: comparableCheckpoints.find((each, index) => each !== sharedCheckpoints[index])?.[0],
  };
}

/** Counts the writes that the rows share with the change log after a snapshot. etcd may have compacted all rows of the snapshot itself. */
async function countWritesSharedWithChangeLog(
  cluster: Cluster,
  snapshot: SnapshotSummary,
  rows: RowSequence,
  signal: AbortSignal | undefined,
): Promise<number> {
  const loggedCheckpointByRevision = mergeCheckpoints(
    (await readSegmentsAfterSnapshot(cluster, snapshot, signal)).map(listCheckpoints),
  );
  let sharedCount = 0;
  for (const { f64: rowFieldsF64, u32, count } of rows.batches())
    for (let rowIndex = 0; rowIndex < count; rowIndex++) {
      const isWrite = (u32[rowIndex * ROW_U32 + FLAGS]! & FLAG_TOMBSTONE) === 0;
      if (
        isWrite &&
        loggedCheckpointByRevision.get(rowFieldsF64[rowIndex * ROW_F64 + MAIN]!)?.firstRow ===
          u32[rowIndex * ROW_U32 + CRC]
      )
        sharedCount++;
    }
  return sharedCount;
}
