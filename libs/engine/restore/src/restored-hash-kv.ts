import { randomBytes } from 'node:crypto';
import { tmpdir } from 'node:os';
import { iterateLiveRows, rowMismatchError, createTableLoader } from '@etcd-kloset/kloset';
import {
  CRC,
  crc32c,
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
  createEventLoopYielder,
  createChunkReader,
  runWithYields,
  type OpenedSnapshot,
  SnapshotOperationError,
  WorkerThreads,
  RowChunks,
} from '@etcd-kloset/snapshot-io';
import { computeBumpedRevision, buildBumpedRow, findRevisionBeforeBump } from './bump-revision.ts';

interface RestoredHashKV {
  readonly hash: number;
  /** The revision at which etcd starts, and for which the hash is computed. */
  readonly revision: number;
  /** 0 if nothing was ever compacted, in which case etcd reports -1. */
  readonly compactRevision: number;
}

/**
 * Computes the HashKV that etcd must return for its current revision (requested as revision 0) after it
 * starts on this snapshot and before any write. The result also holds while the initial compaction is still
 * running, because etcd excludes the rows that it is about to remove.
 *
 * It needs only the tables and the keys in the chunks. Values are not decrypted.
 *
 * @param bumpRevision the bump that was applied in the file or by `etcdutl`, or 0
 * @throws KlosetStoreError; SnapshotOperationError `restore.opaque`, `restore.bad-bump`; the signal's reason
 */
export async function computeExpectedHashKV(
  snapshot: OpenedSnapshot,
  bumpRevision: number,
  signal?: AbortSignal,
): Promise<RestoredHashKV> {
  const { summary } = snapshot;
  if (summary.encoding === 'opaque') throw opaqueSnapshotError(summary.id);
  const rowMetadataLog = new RowLog({ openSpillFile: () => openAnonymousTempFile(tmpdir()) });
  const threads = new WorkerThreads(2, 1);
  try {
    const keyHashSeed = randomBytes(16);
    const lastRowRevision = await appendSnapshotRowsToLog(
      snapshot,
      threads,
      keyHashSeed,
      rowMetadataLog,
      signal,
    );
    const revisionBeforeBump = findRevisionBeforeBump(snapshot, lastRowRevision);
    const revisionAfterBump =
      bumpRevision === 0 ? 0 : computeBumpedRevision(revisionBeforeBump, bumpRevision);
    if (revisionAfterBump !== 0 || revisionBeforeBump > lastRowRevision)
      appendRevisionBumpRow(rowMetadataLog, Math.max(revisionAfterBump, revisionBeforeBump), keyHashSeed);
    const rowRunsToHash = new RowRuns(rowMetadataLog);
    if (rowMetadataLog.count > 0) rowRunsToHash.add(0, rowMetadataLog.count);
    // An etcd that was never written to is at revision 1.
    const revision = Math.max(
      1,
      snapshot.loss === undefined ? summary.revision : lastRowRevision,
      revisionAfterBump,
    );
    const compactRevision = Math.max(summary.compactRevision, revisionAfterBump);
    const [hash] = await runWithYields(hashKVInSteps(rowRunsToHash, revision, [compactRevision]), signal);
    return { hash: hash!, revision, compactRevision };
  } finally {
    rowMetadataLog.close();
    await threads.close();
  }
}

/** @returns the main revision of the last row */
async function appendSnapshotRowsToLog(
  snapshot: OpenedSnapshot,
  threads: WorkerThreads,
  keyHashSeed: Uint8Array,
  rowMetadataLog: RowLog,
  signal: AbortSignal | undefined,
): Promise<number> {
  const { cluster, snapshotMap } = snapshot;
  const yieldIfDue = createEventLoopYielder(signal);
  const keyHashesByChunk = new RowChunks(
    snapshotMap.rowChunks,
    createChunkReader(snapshot, (chunk) => threads.hashKeys({ chunk, seed: keyHashSeed })),
    (openedChunk) => openedChunk.hashes,
  );
  let lastRowRevision = 0;
  for await (const liveRowBatch of iterateLiveRows(
    snapshotMap.rowChunks,
    createTableLoader(cluster, snapshotMap.tables),
  )) {
    await yieldIfDue();
    for (let i = 0; i < liveRowBatch.count; i++) {
      const chunkIndex = liveRowBatch.chunk[i]!;
      const keyHashesOfChunk =
        keyHashesByChunk.getIfDecoded(chunkIndex) ?? (await keyHashesByChunk.load(chunkIndex));
      if (liveRowBatch.index[i]! * 2 >= keyHashesOfChunk.length)
        throw rowMismatchError(snapshotMap.rowChunks[chunkIndex]!.digest, liveRowBatch.index[i]!);
      const { batch: rowLogBatch, index: rowIndexInBatch } = rowMetadataLog.appendEmptyRow();
      const u32Offset = rowIndexInBatch * ROW_U32;
      rowLogBatch.f64[rowIndexInBatch * ROW_F64 + MAIN] = lastRowRevision = liveRowBatch.main[i]!;
      rowLogBatch.u32[u32Offset + SUB] = liveRowBatch.sub[i]!;
      rowLogBatch.u32[u32Offset + LENGTH] = liveRowBatch.length[i]!;
      rowLogBatch.u32[u32Offset + CRC] = liveRowBatch.crc[i]!;
      rowLogBatch.u32[u32Offset + FLAGS] = liveRowBatch.tombstone[i]!;
      rowLogBatch.u32[u32Offset + KEY_LOW] = keyHashesOfChunk[liveRowBatch.index[i]! * 2]!;
      rowLogBatch.u32[u32Offset + KEY_HIGH] = keyHashesOfChunk[liveRowBatch.index[i]! * 2 + 1]!;
      keyHashesByChunk.markRowConsumed(chunkIndex);
    }
  }
  return lastRowRevision;
}

function appendRevisionBumpRow(rowMetadataLog: RowLog, revision: number, keyHashSeed: Uint8Array): void {
  const { key: bumpRevisionKey } = buildBumpedRow(revision);
  const hasher = createKeyHasher(keyHashSeed);
  hasher.hash(bumpRevisionKey, 0, 0);
  const { batch: rowLogBatch, index: rowIndexInBatch } = rowMetadataLog.appendEmptyRow();
  const u32Offset = rowIndexInBatch * ROW_U32;
  rowLogBatch.f64[rowIndexInBatch * ROW_F64 + MAIN] = revision;
  rowLogBatch.u32[u32Offset + SUB] = 0;
  rowLogBatch.u32[u32Offset + LENGTH] = bumpRevisionKey.length;
  rowLogBatch.u32[u32Offset + CRC] = crc32c(bumpRevisionKey);
  rowLogBatch.u32[u32Offset + FLAGS] = 0;
  rowLogBatch.u32[u32Offset + KEY_LOW] = hasher.low;
  rowLogBatch.u32[u32Offset + KEY_HIGH] = hasher.high;
}

function opaqueSnapshotError(snapshot: string): SnapshotOperationError {
  return new SnapshotOperationError(
    'restore.opaque',
    `the expected hash of an etcd restored from snapshot ${snapshot} is unknown: it is an opaque snapshot, stored without decoding`,
    {
      advice: 'Check some known keys with `etcdctl get`, and compare the members with each other.',
      context: { snapshot },
    },
  );
}
