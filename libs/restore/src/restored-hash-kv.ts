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
import { computeBumpedRevision, buildBumpedRow } from './bump-revision.ts';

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
  const log = new RowLog({ openSpillFile: () => openAnonymousTempFile(tmpdir()) });
  const threads = new WorkerThreads(2, 1);
  try {
    const seed = randomBytes(16);
    const lastRowRevision = await appendSnapshotRowsToLog(snapshot, threads, seed, log, signal);
    const revisionBeforeBump =
      snapshot.keySubset === undefined ? lastRowRevision : Math.max(lastRowRevision, summary.revision);
    const revisionAfterBump =
      bumpRevision === 0 ? 0 : computeBumpedRevision(revisionBeforeBump, bumpRevision);
    if (revisionAfterBump !== 0 || revisionBeforeBump > lastRowRevision)
      appendRevisionBumpRow(log, Math.max(revisionAfterBump, revisionBeforeBump), seed);
    const rows = new RowRuns(log);
    if (log.count > 0) rows.add(0, log.count);
    // An etcd that was never written to is at revision 1.
    const revision = Math.max(
      1,
      snapshot.loss === undefined ? summary.revision : lastRowRevision,
      revisionAfterBump,
    );
    const compactRevision = Math.max(summary.compactRevision, revisionAfterBump);
    const [hash] = await runWithYields(hashKVInSteps(rows, revision, [compactRevision]), signal);
    return { hash: hash!, revision, compactRevision };
  } finally {
    log.close();
    await threads.close();
  }
}

/** @returns the main revision of the last row */
async function appendSnapshotRowsToLog(
  snapshot: OpenedSnapshot,
  threads: WorkerThreads,
  seed: Uint8Array,
  log: RowLog,
  signal: AbortSignal | undefined,
): Promise<number> {
  const { cluster, map } = snapshot;
  const yieldIfDue = createEventLoopYielder(signal);
  const keyHashesByChunk = new RowChunks(
    map.rowChunks,
    createChunkReader(snapshot, (chunk) => threads.hashKeys({ chunk, seed })),
    (openedChunk) => openedChunk.hashes,
  );
  let lastRowRevision = 0;
  for await (const block of iterateLiveRows(map.rowChunks, createTableLoader(cluster, map.tables))) {
    await yieldIfDue();
    for (let i = 0; i < block.count; i++) {
      const chunk = block.chunk[i]!;
      const chunkHashes = keyHashesByChunk.getIfDecoded(chunk) ?? (await keyHashesByChunk.load(chunk));
      if (block.index[i]! * 2 >= chunkHashes.length)
        throw rowMismatchError(map.rowChunks[chunk]!.digest, block.index[i]!);
      const { batch, index } = log.append();
      const u32Offset = index * ROW_U32;
      batch.f64[index * ROW_F64 + MAIN] = lastRowRevision = block.main[i]!;
      batch.u32[u32Offset + SUB] = block.sub[i]!;
      batch.u32[u32Offset + LENGTH] = block.length[i]!;
      batch.u32[u32Offset + CRC] = block.crc[i]!;
      batch.u32[u32Offset + FLAGS] = block.tombstone[i]!;
      batch.u32[u32Offset + KEY_LOW] = chunkHashes[block.index[i]! * 2]!;
      batch.u32[u32Offset + KEY_HIGH] = chunkHashes[block.index[i]! * 2 + 1]!;
      keyHashesByChunk.markRowConsumed(chunk);
    }
  }
  return lastRowRevision;
}

function appendRevisionBumpRow(log: RowLog, revision: number, seed: Uint8Array): void {
  const { key } = buildBumpedRow(revision);
  const hasher = createKeyHasher(seed);
  hasher.hash(key, 0, 0);
  const { batch, index } = log.append();
  const u32Offset = index * ROW_U32;
  batch.f64[index * ROW_F64 + MAIN] = revision;
  batch.u32[u32Offset + SUB] = 0;
  batch.u32[u32Offset + LENGTH] = key.length;
  batch.u32[u32Offset + CRC] = crc32c(key);
  batch.u32[u32Offset + FLAGS] = 0;
  batch.u32[u32Offset + KEY_LOW] = hasher.low;
  batch.u32[u32Offset + KEY_HIGH] = hasher.high;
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
