/*
 * Continuous backup: a watcher reads every revision from etcd into a queue, and a writer stores the queue as segments.
 *
 * Invariants:
 * - A segment is stored only after a base snapshot of its timeline is stored.
 * - A segment holds consecutive revisions. After a gap or a rollback, the follower takes a new snapshot and starts a new chain.
 * - A recorded write time is never earlier than the write.
 * - A running follower stores its next segment by the deadline that its last segment records, even if nothing was written.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isKlosetError } from '@etcd-kloset/errors';
import { collectGarbageBeforeAllocation } from '@etcd-kloset/etcd';
import {
  type Cluster,
  findNewestSnapshot,
  recheckEpochBeforeCommit,
  SegmentWriter,
} from '@etcd-kloset/kloset';
import { KNOWN_PREFIXES, listKubernetesKeyPrefixes } from '@etcd-kloset/snapshot-io';
import { type FollowerState } from './chain-manager.ts';
import { ClusterWatcher } from './cluster-watcher.ts';
import { ExtraBaseSnapshots } from './extra-base-snapshots.ts';
import { type FollowOptions, RETRY_MS } from './follow-options.ts';
import { FollowerClock } from './follower-clock.ts';
import { PendingSegments } from './pending-segments.ts';
import { StoredTimes } from './stored-until-tracker.ts';

/** How often the writer checks that its key is still valid. */
const STORE_CHECK_MS = 10 * 60_000;
/**
 * The range of upload intervals for which segments are rolled up. Longer intervals keep the layout that earlier
 * releases read, and only tests use shorter intervals.
 */
const ROLLED_UP_INTERVALS_MS = { from: 1000, below: 10_000 };
const PROGRESS_NOTE_MS = 60 * 60_000;

/**
 * Stores every write to a cluster, resuming from the last stored revision, until the signal is aborted.
 *
 * @throws KlosetStoreError `key.ended`; any error of etcd or the store at start-up; any error of a full backup
 */
export async function followCluster(options: FollowOptions): Promise<void> {
  const { signal } = options;
  const clock = new FollowerClock();
  const pendingSegments = new PendingSegments(
    options.memoryBudget,
    clock,
    options.everyMs,
    options.maxHeartbeatMs,
  );
  const storedUntilTracker = new StoredTimes(options.onStored);
  const [failureController, watcherEndedController] = [new AbortController(), new AbortController()];
  const abortWithError = (error: unknown): void => {
    if (!signal.aborted) failureController.abort(error);
  };
  const watchOptions = { ...options, signal: AbortSignal.any([signal, failureController.signal]) };
  const extraSnapshotScheduler = new ExtraBaseSnapshots(watchOptions, abortWithError);
  const storeSegmentsPromise = storeSegments(
    { pendingSegments, storedUntilTracker, clock },
    extraSnapshotScheduler,
    watcherEndedController.signal,
    options,
  ).catch((error: unknown) => failureController.abort(error));
  const watcher = new ClusterWatcher(
    watchOptions,
    { pendingSegments, storedUntilTracker, clock },
    abortWithError,
  );
  // If the machine was reverted together with etcd, the watch is still open, but the store holds later revisions that
  // etcd no longer has.
  clock.onJump = (lastCertainMs) => {
    pendingSegments.invalidateBufferedWriteTimes(lastCertainMs);
    watcher.reconnect();
  };
  await watcher.run().catch(abortWithError);
  if (signal.aborted) pendingSegments.closeSegmentAtShutdown();
  watcherEndedController.abort();
  await storeSegmentsPromise;
  pendingSegments.releaseBudget();
  await Promise.all([extraSnapshotScheduler.waitUntilIdle(), watcher.waitUntilIdle()]);
  failureController.signal.throwIfAborted();
}

/** Stores queued segments until the watcher has ended. While the store is unavailable, they stay in the queue. */
async function storeSegments(
  { pendingSegments, storedUntilTracker, clock }: FollowerState,
  extraSnapshotScheduler: ExtraBaseSnapshots,
  watcherEndedSignal: AbortSignal,
  {
    withStoredCluster,
    everyMs: uploadIntervalMs,
    firstIntervalMs = uploadIntervalMs,
    note: logNote,
    warn,
    onPut: onSegmentStored,
    onRetry,
    memoryBudget,
    limitConcurrency,
  }: FollowOptions,
): Promise<void> {
  const startTime = new Date();
  let [keyEpochCheckedAtMs, progressLoggedAt] = [Date.now(), Date.now()];
  let isStoreUnavailable = false;
  let storedRevision: number | undefined;
  let kubernetesPrefixes: string[] | undefined;
  const budgetParticipant = { wake: () => undefined };
  const writer = new SegmentWriter({
    rollsUp:
      uploadIntervalMs >= ROLLED_UP_INTERVALS_MS.from && uploadIntervalMs < ROLLED_UP_INTERVALS_MS.below,
    holdMemory: (bytes) => {
      if (!watcherEndedSignal.aborted) memoryBudget?.setUsage(budgetParticipant, bytes);
      return memoryBudget?.isFullForParticipant(bytes) === true;
    },
    onPut: (cluster, id, description) => onSegmentStored?.(cluster, id, description?.activity),
    limitConcurrency,
    signal: watcherEndedSignal,
    warn,
  });
  watcherEndedSignal.addEventListener('abort', () => memoryBudget?.removeParticipant(budgetParticipant));
  const storeReadySegments = async (cluster: Cluster): Promise<void> => {
    for (
      let nextSegment = pendingSegments.oldestReadySegment();
      nextSegment !== undefined;
      nextSegment = pendingSegments.oldestReadySegment()
    ) {
      if ((await nextSegment.timeline) !== undefined)
        kubernetesPrefixes ??= await readKubernetesPrefixes(cluster);
      // The wait for a base snapshot can be long, so synchronize with the store's clock just before the upload.
      if ((await nextSegment.timeline) !== undefined) await clock.synchronizeWithStore(cluster.store.storage);
      const segmentHeader = await nextSegment.buildHeader(kubernetesPrefixes);
      // The watcher may have discarded revisions while the description was awaited.
      if (
        nextSegment !== pendingSegments.oldestReadySegment() ||
        segmentHeader.to !== nextSegment.endPosition.revision
      )
        continue;
      if (segmentHeader.timeline !== undefined) {
        const { rows, receivedAt } = nextSegment;
        if (Date.now() - keyEpochCheckedAtMs > STORE_CHECK_MS) {
          await recheckEpochBeforeCommit(cluster, {
            begun: startTime,
            now: new Date(),
            warn: (each) => warn?.(each),
          });
          keyEpochCheckedAtMs = Date.now();
        }
        collectGarbageBeforeAllocation(rows.bytes.length);
        nextSegment.chain.previous = await writer.put(
          cluster,
          { description: segmentHeader, rows },
          receivedAt,
        );
        extraSnapshotScheduler.recordSegmentAndSnapshotIfDue(segmentHeader, rows.bytes.length);
        storedRevision = segmentHeader.to;
        storedUntilTracker.recordStoredRevision(storedRevision);
        if (isStoreUnavailable || Date.now() - progressLoggedAt > PROGRESS_NOTE_MS) {
          logNote?.(
            `${isStoreUnavailable ? 'the store is available again; ' : ''}all changes up to revision ${storedRevision} are stored`,
          );
          progressLoggedAt = Date.now();
        }
        isStoreUnavailable = false;
      }
      pendingSegments.remove(nextSegment);
    }
  };
  for (let intervalMs = Math.min(firstIntervalMs, uploadIntervalMs); ; intervalMs = uploadIntervalMs) {
    await pendingSegments.waitUntilDueAndCloseSegment(intervalMs, watcherEndedSignal);
    if (pendingSegments.oldestReadySegment() === undefined) break;
    try {
      await withStoredCluster(async (cluster) => {
        while (pendingSegments.oldestReadySegment() !== undefined) {
          await storeReadySegments(cluster);
          await pendingSegments.waitUntilDueAndCloseSegment(uploadIntervalMs, watcherEndedSignal);
        }
        await writer.close(cluster);
      });
    } catch (error) {
      if (!isKlosetError(error) || error.code === 'key.ended') throw error;
      // The follower does not fail at shutdown if only its last heartbeat cannot be stored.
      if (watcherEndedSignal.aborted && pendingSegments.isEmpty) break;
      if (!isStoreUnavailable)
        warn?.(`the store is unavailable, so changes are buffered in memory: ${error.message}`);
      if (watcherEndedSignal.aborted) {
        warn?.(
          `stopped, but the changes after revision ${pendingSegments.oldestReadySegment()?.from.revision ?? storedRevision} are not stored. The next start reads them from etcd again, unless it has compacted them`,
        );
        throw error;
      }
      isStoreUnavailable = true;
      onRetry?.(error);
      await sleep(Math.min(uploadIntervalMs, RETRY_MS), undefined, { signal: watcherEndedSignal }).catch(
        () => undefined,
      );
    }
  }
  if (storedRevision !== undefined)
    logNote?.(`stopped; all changes up to revision ${storedRevision} are stored`);
}

/** A deletion has no value that would reveal the prefix of its API server, so the prefixes come from a snapshot. */
async function readKubernetesPrefixes(cluster: Cluster): Promise<string[]> {
  const summary = await findNewestSnapshot(cluster, ({ source }) => source === 'cluster');
  return [...new Set([...KNOWN_PREFIXES, ...listKubernetesKeyPrefixes(summary ?? {})])];
}
