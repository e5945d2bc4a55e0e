/*
 * Verifies header indexes and checkpoints against the objects that they describe, so that a wrong one cannot affect the restored data.
 *
 * Invariant: every object whose name dates it between the base snapshot and the restore point has been read itself, and so has every
 * segment that is replayed or that holds the hashes around the restore point.
 */
import { isStorageError } from '@etcd-kloset/storage';
import { HOUR_MS, mapConcurrently } from '@etcd-kloset/timing';
import { type Cluster, readSummary } from '../cluster/cluster-folder.ts';
import { ignoreObjectError } from '../errors.ts';
import { changeLogObjectName, isMergedObjectId, parseIdTime } from '../format/object-names.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { MAX_HELD_OBJECT_BYTES, type ReadMemo, readObjectIntoMemo } from '../store/read-memo.ts';
import { type Store } from '../store/store.ts';
import { planReplay } from '../change-log/replay-plan.ts';
import { readSegmentOutlines, type SegmentOutline, SKEW_MS } from '../change-log/segment-header-summaries.ts';
import { readSegmentChunkIfIntact } from '../change-log/segment-rows.ts';
import { readSegmentsAfterSnapshot } from '../change-log/timelines.ts';

/** How long before a snapshot the change log is searched for leases that ended before the snapshot was taken. */
export const LEASE_LOOKBACK_MS = 2 * 60 * 60_000;
const READS_AT_ONCE = 32;
/** The rows of a larger merged object are read during the replay, which saves memory. */
const MAX_PREFETCHED_MERGED_BYTES = 256 * 1024;

interface ChosenPoint {
  readonly cluster: Cluster;
  /** The id of the base snapshot. */
  readonly snapshot: string;
  readonly revision: number | undefined;
}

/**
 * Chooses a restore point with the help of indexes, and verifies them where the choice depends on them. If an index
 * differs from the objects, or `choose` rejects the request, it chooses again without indexes. It also chooses again if
 * a roll-up is corrupt, so that its recent segments take its place.
 *
 * @param store from `withReadMemo`. `choose` must read through it.
 * @param time the requested time, if there is one
 */
export async function chooseAndConfirmRestorePoint<Point extends ChosenPoint>(
  store: Store,
  time: Date | 'now' | undefined,
  choose: () => Promise<Point>,
  signal: AbortSignal | undefined,
): Promise<Point> {
  const memo = store.memo!;
  for (;;) {
    const initialCorruptCount = memo.corruptDigests.size;
    const mayHaveCorruptRollUp = (): boolean =>
      memo.hasSeenRecentSegments && memo.corruptDigests.size > initialCorruptCount;
    try {
      const point = await choose();
      const doIndexesMatchObjects = await verifyIndexesForRestorePoint(memo, point, time, signal);
      if (doIndexesMatchObjects && !mayHaveCorruptRollUp()) return point;
      if (doIndexesMatchObjects) continue;
    } catch (error) {
      if (signal?.aborted === true || isStorageError(error)) throw error;
      if (memo.unverifiedIndexEntries.size === 0 && !mayHaveCorruptRollUp()) throw error;
    }
    memo.stopUsingCopies();
  }
}

async function verifyIndexesForRestorePoint(
  memo: ReadMemo,
  { cluster, snapshot, revision }: ChosenPoint,
  time: Date | 'now' | undefined,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const baseSnapshot = await ignoreObjectError(readSummary(cluster, snapshot), signal);
  if (baseSnapshot === undefined) return memo.unverifiedIndexEntries.size === 0;
  const timesToCoverMs = [Date.parse(baseSnapshot.time), +parseIdTime(snapshot)];
  if (time !== undefined) timesToCoverMs.push(time === 'now' ? Infinity : +time);
  if (revision !== undefined && revision < baseSnapshot.revision) {
    const leaseLookbackStart = new Date(Math.max(1, Date.parse(baseSnapshot.time) - LEASE_LOOKBACK_MS));
    await readSegmentOutlines(cluster, leaseLookbackStart, signal);
    timesToCoverMs.push(+leaseLookbackStart);
  }
  if (revision !== undefined && revision > baseSnapshot.revision) {
    const { replayedSegments, segmentsWithHashes } = findNeededSegments(
      baseSnapshot,
      revision,
      await readSegmentsAfterSnapshot(cluster, baseSnapshot, signal),
    );
    // The replay needs these objects anyway, so one request per object serves both the verification and the replay.
    if (memo.unverifiedIndexEntries.size > 0 || memo.hasSeenRecentSegments)
      await prefetchSegments(cluster, replayedSegments, signal);
    for (const { chunkLocation } of [...replayedSegments, ...segmentsWithHashes])
      timesToCoverMs.push(+parseIdTime(chunkLocation.object));
  }
  const fromMs = timesToCoverMs.reduce((a, b) => Math.min(a, b)) - SKEW_MS;
  const untilMs = timesToCoverMs.reduce((a, b) => Math.max(a, b)) + SKEW_MS;
  // Compare the start of a merged object's hour with `untilMs`, because the object's own time is that of its last segment.
  return verifyIndexEntries(
    memo,
    (name, timeMs) => fromMs <= timeMs && timeMs - (isMergedObjectId(name) ? timeMs % HOUR_MS : 0) <= untilMs,
  );
}

/** Finds the segments that are needed to verify a restore point. The verification replays the change log up to the next hash. */
function findNeededSegments(
  base: SnapshotSummary,
  revision: number,
  segments: readonly SegmentOutline[],
): {
  readonly replayedSegments: readonly SegmentOutline[];
  readonly segmentsWithHashes: readonly SegmentOutline[];
} {
  const laterHashRevisions = segments
    .flatMap(({ hashes = [] }) => hashes.map((hash) => hash.revision))
    .filter((each) => each > revision);
  const endRevision =
    laterHashRevisions.length === 0 ? revision : laterHashRevisions.reduce((a, b) => Math.min(a, b));
  return {
    replayedSegments: planReplay(base, endRevision, segments).segments,
    segmentsWithHashes: segments.filter(({ hashes }) =>
      hashes?.some((hash) => base.revision < hash.revision && hash.revision <= endRevision),
    ),
  };
}

async function prefetchSegments(
  cluster: Cluster,
  segments: readonly SegmentOutline[],
  signal: AbortSignal | undefined,
): Promise<void> {
  const { store } = cluster;
  const mergedIds = new Set(
    segments.map(({ chunkLocation }) => chunkLocation.object).filter(isMergedObjectId),
  );
  await mapConcurrently(mergedIds, READS_AT_ONCE, async (id) => {
    const object = store.memo!.mirror.find(changeLogObjectName(cluster.id, id));
    if (object === undefined || object.size > MAX_PREFETCHED_MERGED_BYTES) return;
    const pendingBytes = readObjectIntoMemo(store, object.name, object.size, signal);
    if (pendingBytes !== undefined) await ignoreObjectError(pendingBytes, signal);
  });
  let cumulativeBytes = 0;
  const segmentsWithinBudget = segments.filter(
    ({ chunkLocation }) =>
      !isMergedObjectId(chunkLocation.object) &&
      (cumulativeBytes += chunkLocation.offset + chunkLocation.size) <= MAX_HELD_OBJECT_BYTES,
  );
  await mapConcurrently(segmentsWithinBudget, READS_AT_ONCE, (segment) =>
    readSegmentChunkIfIntact(cluster, segment, signal),
  );
}

async function verifyIndexEntries(
  { unverifiedIndexEntries }: ReadMemo,
  isNeeded: (name: string, timeMs: number) => boolean,
): Promise<boolean> {
  const indexEntriesToVerify = [...unverifiedIndexEntries].filter(([name, { timeMs }]) =>
    isNeeded(name, timeMs),
  );
  const entryMatchResults = await mapConcurrently(indexEntriesToVerify, READS_AT_ONCE, ([, indexEntry]) =>
    indexEntry.matchesStoredObject(),
  );
  for (const [name] of indexEntriesToVerify) unverifiedIndexEntries.delete(name);
  return entryMatchResults.every(Boolean);
}
