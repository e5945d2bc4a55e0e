/*
 * Verifies the change log against the hashes that the follower collected from etcd.
 *
 * A hash at revision H with compaction revision C covers every row in (C, H], and the newest row of every key that exists at H. So
 * a matching hash verifies the state at H. If the state at C or later is verified as well, it verifies every revision up to H.
 */
import { tmpdir } from 'node:os';
import {
  lowestCompactRevision,
  planReplay,
  type RecordedHash,
  type SegmentOutline,
  type SnapshotSummary,
  createTableLoader,
} from '@etcd-kloset/kloset';
import {
  CRC,
  FLAGS,
  hashKVInSteps,
  KEY_HIGH,
  KEY_LOW,
  createKeyHasher,
  LENGTH,
  MAIN,
  openAnonymousTempFile,
  ROW_F64,
  ROW_U32,
  RowLog,
  RowRuns,
  SUB,
} from '@etcd-kloset/mvcc';
import {
  forEachKeyRow,
  type KeyRowVisitor,
  runWithYields,
  type OpenedSnapshot,
  SnapshotOperationError,
  type Verification,
} from '@etcd-kloset/snapshot-io';
import { replayChangeLog } from './replay.ts';

const NO_KEY = new Uint8Array(0);
/**
 * The changes between a restore point and the next recorded hash stay in memory up to this size. They usually span five
 * minutes.
 */
const MAX_HELD_BYTES = 8 * 1024 * 1024;

/**
 * Verifies a replayed state against the recorded HashKV values just before and just after its revision.
 *
 * @param replayedSnapshot as `replayChangeLog` returned it
 * @param segments of its timeline
 * @param visit receives each row of the state, in the pass that reads the keys for the hashes
 * @throws KlosetStoreError; the signal's reason
 */
export async function verifyReplayAgainstRecordedHashes(
  replayedSnapshot: OpenedSnapshot,
  segments: readonly SegmentOutline[],
  signal?: AbortSignal,
  visit?: KeyRowVisitor,
): Promise<Verification> {
  const baseSummary = (replayedSnapshot.baseSnapshot ?? replayedSnapshot).summary;
  const { revision } = replayedSnapshot.summary;
  const hashes = selectRecomputableHashes(baseSummary, segments);
  const previousHashRevision = hashes.findLast((each) => each.revision <= revision)?.revision;
  const previousVerifiableRevision =
    previousHashRevision ?? (baseSummary.proof === 'proven' ? baseSummary.revision : undefined);
  const nextHashRevision =
    previousVerifiableRevision === undefined || previousVerifiableRevision === revision
      ? undefined
      : hashes.find((each) => each.revision > revision && each.compactRevision <= previousVerifiableRevision)
          ?.revision;
  const snapshotAtNextHash =
    nextHashRevision === undefined
      ? undefined
      : await replayIfPossible(replayedSnapshot, nextHashRevision, segments, signal);
  const surroundingHashes = hashes.filter(
    (each) =>
      each.revision === previousHashRevision ||
      (snapshotAtNextHash !== undefined && each.revision === nextHashRevision),
  );
  // A replay appends its chunks to those of its base.
  const replayedSnapshotChunkCount = replayedSnapshot.snapshotMap.rowChunks.length;
  const visitRowsUpToRestorePoint: KeyRowVisitor | undefined =
    visit &&
    ((rows, row, chunk, columns, entry) => {
      if (chunk < replayedSnapshotChunkCount) visit(rows, row, chunk, columns, entry);
    });
  const result = await recomputeAndCompareHashes(
    snapshotAtNextHash ?? replayedSnapshot,
    baseSummary,
    surroundingHashes,
    signal,
    visitRowsUpToRestorePoint,
  );
  if (result.status === 'mismatch') return result;
  const verifiedUpToRevision = snapshotAtNextHash === undefined ? previousVerifiableRevision : revision;
  return {
    status: verifiedUpToRevision === revision ? 'verified' : 'unverified',
    verifiedUpTo: verifiedUpToRevision,
  };
}

/**
 * Verifies the change log after a snapshot.
 *
 * @param options.upTo the last revision of interest
 * @param options.onlyNewest compares only the newest hash, which still verifies every key at that revision
 * @returns `unverified` if no hash was recorded for these revisions
 * @throws KlosetStoreError; the signal's reason
 */
export async function verifyChangeLog(
  snapshot: OpenedSnapshot,
  segments: readonly SegmentOutline[],
  {
    upTo: upToRevision = Infinity,
    onlyNewest: comparesOnlyNewestHash = false,
    signal,
  }: {
    readonly upTo?: number | undefined;
    readonly onlyNewest?: boolean;
    readonly signal?: AbortSignal | undefined;
  },
): Promise<Verification> {
  const hashes = selectRecomputableHashes(snapshot.summary, segments).filter(
    ({ revision }) => revision <= upToRevision,
  );
  const lastHashRevision = hashes.at(-1)?.revision;
  const replayedSnapshot =
    lastHashRevision === undefined
      ? undefined
      : await replayIfPossible(snapshot, lastHashRevision, segments, signal);
  if (replayedSnapshot === undefined) return { status: 'unverified', verifiedUpTo: undefined };
  return recomputeAndCompareHashes(
    replayedSnapshot,
    snapshot.summary,
    hashes.filter(({ revision }) => !comparesOnlyNewestHash || revision === lastHashRevision),
    signal,
  );
}

/** The hashes that can be recomputed from a snapshot and the change log after it, sorted by revision. */
function selectRecomputableHashes(
  base: SnapshotSummary,
  segments: readonly SegmentOutline[],
): readonly RecordedHash[] {
  const { reachedRevision } = planReplay(base, Infinity, segments);
  return segments
    .flatMap(({ hashes = [] }) => hashes)
    .filter(
      ({ revision, compactRevision }) =>
        revision > base.revision &&
        revision <= reachedRevision &&
        compactRevision >= lowestCompactRevision(base),
    )
    .sort((a, b) => a.revision - b.revision);
}

/** @returns undefined if a segment on the way is corrupt */
async function replayIfPossible(
  from: OpenedSnapshot,
  revision: number,
  segments: readonly SegmentOutline[],
  signal: AbortSignal | undefined,
): Promise<OpenedSnapshot | undefined> {
  try {
    return (await replayChangeLog(from, revision, { segments, maxHeldBytes: MAX_HELD_BYTES, signal })).state;
  } catch (error) {
    if (error instanceof SnapshotOperationError && error.code === 'moment.ahead') return undefined;
    throw error;
  }
}

/** @param hashes sorted by revision */
async function recomputeAndCompareHashes(
  state: OpenedSnapshot,
  base: SnapshotSummary,
  hashes: readonly RecordedHash[],
  signal: AbortSignal | undefined,
  visit?: KeyRowVisitor,
): Promise<Verification> {
  let verifiedUpToRevision = base.proof === 'proven' ? base.revision : undefined;
  const visitKeyRows = (take: KeyRowVisitor): Promise<void> =>
    forEachKeyRow(state, createTableLoader(state.cluster, state.snapshotMap.tables), take, signal);
  if (hashes.length === 0) {
    if (visit !== undefined) await visitKeyRows(visit);
    return { status: 'unverified', verifiedUpTo: verifiedUpToRevision };
  }
  const rowLog = new RowLog({ openSpillFile: () => openAnonymousTempFile(tmpdir()) });
  try {
    await visitKeyRows(createHashKVRowCollector(rowLog, visit));
    const rows = new RowRuns(rowLog);
    if (rowLog.count > 0) rows.add(0, rowLog.count);
    for (const [revision, recordedHashes] of Map.groupBy(hashes, (each) => each.revision)) {
      const computedHashes = await runWithYields(
        hashKVInSteps(
          rows,
          revision,
          recordedHashes.map((each) => each.compactRevision),
        ),
        signal,
      );
      const differingMembers = recordedHashes
        .filter(({ hash }, index) => hash !== computedHashes[index])
        .flatMap(({ members }) => members);
      if (differingMembers.length > 0) {
        const reason = `the change log does not match the hash of etcd member ${differingMembers.join(', ')} at revision ${revision}`;
        return { status: 'mismatch', verifiedUpTo: verifiedUpToRevision, reason };
      }
      verifiedUpToRevision = revision;
    }
    return { status: 'verified', verifiedUpTo: verifiedUpToRevision };
  } finally {
    rowLog.close();
  }
}

/** Collects what HashKV needs: each row's checksum from the tables, and its key from the chunk's index. */
function createHashKVRowCollector(rowLog: RowLog, visit: KeyRowVisitor | undefined): KeyRowVisitor {
  const hasher = createKeyHasher();
  return (rows, row, chunk, columns, entry) => {
    const key = rows.userKey(row) ?? NO_KEY;
    hasher.hash(key, 0, key.length);
    const { batch, index: indexInBatch } = rowLog.appendEmptyRow();
    const u32Offset = indexInBatch * ROW_U32;
    batch.f64[indexInBatch * ROW_F64 + MAIN] = columns.main[entry]!;
    batch.u32[u32Offset + SUB] = columns.sub[entry]!;
    batch.u32[u32Offset + LENGTH] = columns.length[entry]!;
    batch.u32[u32Offset + CRC] = columns.crc[entry]!;
    batch.u32[u32Offset + FLAGS] = columns.tombstone[entry]!;
    batch.u32[u32Offset + KEY_LOW] = hasher.low;
    batch.u32[u32Offset + KEY_HIGH] = hasher.high;
    visit?.(rows, row, chunk, columns, entry);
  };
}
