/*
 * Verifies the change log against the hashes that the follower collected from etcd.
 *
 * A hash at revision H with compaction revision C covers every row in (C, H], and the newest row of every key that exists at H. So
 * a matching hash verifies the state at H. If the state at C or later is verified as well, it verifies every revision up to H.
 */
import { tmpdir } from 'node:os';
import {
  decodeRowsPayload,
  iterateLiveRows,
  planReplay,
  readKeySection,
  type RecordedHash,
  rowMismatchError,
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
  openPrivateFile,
  ROW_F64,
  ROW_U32,
  RowLog,
  RowRuns,
  SUB,
} from '@etcd-kloset/mvcc';
import {
  createEventLoopYielder,
  runWithYields,
  type OpenedSnapshot,
  SnapshotOperationError,
  RowChunks,
  type Verification,
} from '@etcd-kloset/snapshot-io';
import { replayChangeLog } from './replay.ts';

const NO_KEY = new Uint8Array(0);

/**
 * Verifies a replayed state with the two hashes around it.
 *
 * @param state as `replayChangeLog` returned it
 * @param segments of its timeline
 * @throws KlosetStoreError; the signal's reason
 */
export async function verifyReplayAgainstRecordedHashes(
  state: OpenedSnapshot,
  segments: readonly SegmentOutline[],
  signal?: AbortSignal,
): Promise<Verification> {
  const base = (state.whole ?? state).summary;
  const { revision } = state.summary;
  const hashes = selectRecomputableHashes(base, segments);
  const before = hashes.findLast((each) => each.revision <= revision)?.revision;
  const known = before ?? (base.proof === 'proven' ? base.revision : undefined);
  const after =
    known === undefined || known === revision
      ? undefined
      : hashes.find((each) => each.revision > revision && each.compactRevision <= known)?.revision;
  const extended = after === undefined ? undefined : await replayIfPossible(state, after, segments, signal);
  const surroundingHashes = hashes.filter(
    (each) => each.revision === before || (extended !== undefined && each.revision === after),
  );
  const result = await compareHashes(extended ?? state, base, surroundingHashes, signal);
  if (result.status === 'mismatch') return result;
  const verifiedUpTo = extended === undefined ? known : revision;
  return { status: verifiedUpTo === revision ? 'verified' : 'unverified', verifiedUpTo };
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
    upTo = Infinity,
    onlyNewest = false,
    signal,
  }: {
    readonly upTo?: number | undefined;
    readonly onlyNewest?: boolean;
    readonly signal?: AbortSignal | undefined;
  },
): Promise<Verification> {
  const hashes = selectRecomputableHashes(snapshot.summary, segments).filter(
    ({ revision }) => revision <= upTo,
  );
  const last = hashes.at(-1)?.revision;
  const state = last === undefined ? undefined : await replayIfPossible(snapshot, last, segments, signal);
  if (state === undefined) return { status: 'unverified', verifiedUpTo: undefined };
  return compareHashes(
    state,
    snapshot.summary,
    hashes.filter(({ revision }) => !onlyNewest || revision === last),
    signal,
  );
}

/** The hashes that can be recomputed from a snapshot and the change log after it, by revision. */
function selectRecomputableHashes(
  base: SnapshotSummary,
  segments: readonly SegmentOutline[],
): readonly RecordedHash[] {
  const { reached } = planReplay(base, Infinity, segments);
  return segments
    .flatMap(({ hashes = [] }) => hashes)
    .filter(
      ({ revision, compactRevision }) =>
        revision > base.revision && revision <= reached && compactRevision >= base.compactRevision,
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
    return (await replayChangeLog(from, revision, { segments, signal })).state;
  } catch (error) {
    if (error instanceof SnapshotOperationError && error.code === 'moment.ahead') return undefined;
    throw error;
  }
}

/** @param hashes by revision */
async function compareHashes(
  state: OpenedSnapshot,
  base: SnapshotSummary,
  hashes: readonly RecordedHash[],
  signal: AbortSignal | undefined,
): Promise<Verification> {
  let verifiedUpTo = base.proof === 'proven' ? base.revision : undefined;
  if (hashes.length === 0) return { status: 'unverified', verifiedUpTo };
  const log = new RowLog({ openSpill: () => openPrivateFile(tmpdir()) });
  try {
    await readRowChecksumsAndKeys(state, log, signal);
    const rows = new RowRuns(log);
    if (log.count > 0) rows.add(0, log.count);
    for (const [revision, answers] of Map.groupBy(hashes, (each) => each.revision)) {
      const ours = await runWithYields(
        hashKVInSteps(
          rows,
          revision,
          answers.map((each) => each.compactRevision),
        ),
        signal,
      );
      const differing = answers
        .filter(({ hash }, index) => hash !== ours[index])
        .flatMap(({ members }) => members);
      if (differing.length > 0) {
        const reason = `the change log does not match the hash of etcd member ${differing.join(', ')} at revision ${revision}`;
        return { status: 'mismatch', verifiedUpTo, reason };
      }
      verifiedUpTo = revision;
    }
    return { status: 'verified', verifiedUpTo };
  } finally {
    log.close();
  }
}

/** Reads what HashKV needs: each row's checksum from the tables, and its key from the chunk's index. No value is decrypted. */
async function readRowChecksumsAndKeys(
  { cluster, map: { rowChunks, tables }, held }: OpenedSnapshot,
  log: RowLog,
  signal: AbortSignal | undefined,
): Promise<void> {
  const byDigest = new Map(rowChunks.map((chunk) => [chunk.digest, chunk]));
  const chunks = new RowChunks(
    rowChunks,
    (digest) => readKeySection(cluster, byDigest.get(digest)!, signal),
    (index) => decodeRowsPayload(index, undefined),
    undefined,
    held,
  );
  const hasher = createKeyHasher();
  const yieldIfDue = createEventLoopYielder(signal);
  for await (const block of iterateLiveRows(rowChunks, createTableLoader(cluster, tables))) {
    await yieldIfDue();
    for (let i = 0; i < block.count; i++) {
      const [chunk, row] = [block.chunk[i]!, block.index[i]!];
      const rows = chunks.getIfDecoded(chunk) ?? (await chunks.load(chunk));
      if (row >= rows.count) throw rowMismatchError(rowChunks[chunk]!.digest, row);
      const key = rows.userKey(row) ?? NO_KEY;
      hasher.hash(key, 0, key.length);
      const { batch, index } = log.append();
      const at = index * ROW_U32;
      batch.f64[index * ROW_F64 + MAIN] = block.main[i]!;
      batch.u32[at + SUB] = block.sub[i]!;
      batch.u32[at + LENGTH] = block.length[i]!;
      batch.u32[at + CRC] = block.crc[i]!;
      batch.u32[at + FLAGS] = block.tombstone[i]!;
      batch.u32[at + KEY_LOW] = hasher.low;
      batch.u32[at + KEY_HIGH] = hasher.high;
      chunks.markRowConsumed(chunk);
    }
  }
}
