/*
 * Decides, whenever the follower connects to etcd, whether it may continue its chain of segments.
 *
 * Invariant: a chain continues only after its last rows have been read from etcd again and found unchanged. The end of
 * the stored history is compared too, because a backup or another follower may have seen writes that a rollback has
 * since undone.
 */
import { isKlosetError } from '@etcd-kloset/errors';
import { type EtcdClient } from '@etcd-kloset/etcd';
import {
  type Cluster,
  compareCheckpoints,
  estimateReplayCost,
  planReplay,
  readSegmentsAfterSnapshot,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { SnapshotOperationError, requireClockInSyncWithStore } from '@etcd-kloset/snapshot-io';
import { withTimeoutOr } from '@etcd-kloset/timing';
import { requireAffordableCatchUp } from './backlog-size.ts';
import { type FollowOptions } from './follow-options.ts';
import { type FollowerClock } from './follower-clock.ts';
import { type HistoryTail } from './history-end.ts';
import { type BaseTimeline, type Position } from './pending-segment.ts';
import { type PendingSegments } from './pending-segments.ts';
import {
  compareHistoryTailWithEtcd,
  type HistoryBreak,
  readRecentRevisions,
  RecentRevisions,
} from './recent-revisions.ts';
import { findResumePoint, readLatestHistoryEnd, type ResumePoint } from './resume-point.ts';
import { type StoredTimes } from './stored-until-tracker.ts';

/**
 * A reconnection waits this long for the store. The follower then continues without comparing etcd with the store, and
 * readers of the change log compare its segments instead.
 */
const STORE_WAIT_MS = 10_000;

/** The state that the watcher shares with the writer of segments. */
export interface FollowerState {
  readonly pendingSegments: PendingSegments;
  readonly storedUntilTracker: StoredTimes;
  readonly clock: FollowerClock;
}

/** One unbroken chain of segments, from a base snapshot or a resume point on. */
export interface Chain {
  readonly etcdCluster: string;
  readonly timeline: BaseTimeline;
  /** Set once the base snapshot is stored. */
  timelineNumber?: number | undefined;
  readonly receivedRevisions: RecentRevisions;
}

export class ChainManager {
  readonly #options: FollowOptions;
  readonly #state: FollowerState;
  readonly #abortFollower: (error: unknown) => void;
  chain: Chain | undefined;
  /** Set when the chain cannot be continued. */
  break: HistoryBreak | undefined;

  constructor(options: FollowOptions, state: FollowerState, fail: (error: unknown) => void) {
    this.#options = options;
    this.#state = state;
    this.#abortFollower = fail;
  }

  /** Continues the current chain, resumes the one in the store, or starts a new one with a full snapshot. */
  async continueOrStartChain(client: EtcdClient): Promise<Chain> {
    const { note: logNote, onGap, signal } = this.#options;
    if (this.chain !== undefined && this.break === undefined && (await this.checkChainCanContinue(client)))
      return this.chain;
    await this.#state.pendingSegments.flush(signal);
    const { clusterId: etcdClusterId } = client;
    // Do not resume if the watch has omitted changes or refused a large revision, because a resumed watch would do so again.
    const resumePoint =
      this.break?.cause === 'omission' ? undefined : await this.#syncClockAndReadResumePoint(etcdClusterId);
    // A backlog that was too costly stays so, unless a later snapshot has shortened it.
    const hasSameBacklog =
      this.break?.cause === 'backlog' && (resumePoint?.revision ?? 0) <= this.break.after;
    const resumedRevisionsOrBreak =
      resumePoint === undefined || hasSameBacklog
        ? undefined
        : await this.#compareResumePointWithEtcd(client, resumePoint);
    if (resumedRevisionsOrBreak instanceof RecentRevisions) {
      if (this.break?.cause === 'rollback') onGap?.({ after: this.break.after, reason: this.break.reason });
      else if (resumePoint!.revisionBeforeGap !== undefined)
        onGap?.({
          after: resumePoint!.revisionBeforeGap,
          reason: `The change log ends at revision ${resumePoint!.revisionBeforeGap}, and the next snapshot lacks the changes that followed.`,
        });
      logNote?.(`resuming continuous backup after revision ${resumedRevisionsOrBreak.revision}`);
      return this.#startChain(
        etcdClusterId,
        resumedRevisionsOrBreak,
        Promise.resolve(resumePoint!.timeline),
        resumePoint!.previous,
      );
    }
    const revision = Number(await client.linearizableRevision());
    // The row of this revision links the first segment to the snapshot. The row may be unavailable, because the cluster
    // is empty or has been compacted.
    const recentRevisions = await readRecentRevisions(client, revision, signal);
    const {
      after: revisionBeforeBreak = 0,
      reason,
      cause,
    } = this.break ??
      resumedRevisionsOrBreak ?? { reason: 'The store has no usable base snapshot of this cluster.' };
    if (cause === 'rollback' || cause === 'compaction' || cause === 'backlog' || cause === 'omission')
      onGap?.({ after: revisionBeforeBreak, reason });
    logNote?.(`${reason} Taking a full snapshot, and storing all changes after revision ${revision}`);
    // The watch starts at once, because etcd may compact new writes before the backup is finished.
    return this.#startChain(
      etcdClusterId,
      recentRevisions,
      this.#takeBaseSnapshot({ etcdCluster: etcdClusterId, revision }),
      undefined,
    );
  }

  /** @returns whether the chain may continue. If not, `break` says why. */
  async checkChainCanContinue(client: EtcdClient): Promise<boolean> {
    this.break = await this.#findHistoryBreak(client, this.chain!);
    return this.break === undefined;
  }

  async #findHistoryBreak(
    client: EtcdClient,
    { etcdCluster, timelineNumber, receivedRevisions }: Chain,
  ): Promise<HistoryBreak | undefined> {
    const { revision: afterRevision } = receivedRevisions;
    if (client.clusterId !== etcdCluster)
      return {
        after: afterRevision,
        cause: 'rollback',
        reason:
          'The etcd cluster id has changed: the cluster has been restored or replaced, or has lost its data.',
      };
    // The backup of a base snapshot makes its own comparison with the store.
    const storedHistoryEnd =
      timelineNumber === undefined
        ? undefined
        : await this.#readIfStoreIsAvailable((cluster) => readLatestHistoryEnd(cluster, etcdCluster));
    if (
      storedHistoryEnd !== undefined &&
      compareCheckpoints(storedHistoryEnd.checkpoints, receivedRevisions.checkpoints).sharedRevision <
        storedHistoryEnd.revision
    ) {
      const storeComparison = await this.#compareTail(client, storedHistoryEnd, storedHistoryEnd.snapshot);
      if (!(storeComparison instanceof RecentRevisions) && storeComparison.cause === 'rollback')
        return { ...storeComparison, after: afterRevision };
    }
    const chainComparison = await this.#compareTail(client, receivedRevisions, storedHistoryEnd?.snapshot);
    if (!(chainComparison instanceof RecentRevisions)) return chainComparison;
    return storedHistoryEnd === undefined || storedHistoryEnd.timeline === timelineNumber
      ? undefined
      : {
          after: afterRevision,
          cause: 'new timeline',
          reason: `The store has continued with timeline ${storedHistoryEnd.timeline}.`,
        };
  }

  async #compareResumePointWithEtcd(
    client: EtcdClient,
    resume: ResumePoint,
  ): Promise<RecentRevisions | HistoryBreak> {
    const historyEndComparison =
      resume.beyond && (await this.#compareTail(client, resume.beyond, resume.snapshot));
    if (historyEndComparison !== undefined && !(historyEndComparison instanceof RecentRevisions))
      return historyEndComparison;
    return this.#compareTail(client, resume, resume.snapshot, resume.matchesHash);
  }

  /** @param snapshot the latest one, if the store is available */
  #compareTail(
    client: EtcdClient,
    tail: HistoryTail,
    snapshot: SnapshotSummary | undefined,
    matchesHash?: ResumePoint['matchesHash'],
  ): Promise<RecentRevisions | HistoryBreak> {
    return compareHistoryTailWithEtcd(client, tail, this.#options.signal, {
      matchesHash,
      requireAffordableWatch: async (revisions) => {
        if (snapshot !== undefined)
          await requireAffordableCatchUp(client, revisions, snapshot, () =>
            this.#measureBytesReceivedSince(snapshot),
          );
      },
    });
  }

  /** @returns Infinity if the store is unavailable */
  async #measureBytesReceivedSince(snapshot: SnapshotSummary): Promise<number> {
    const bufferedBytes = this.#state.pendingSegments.bytes;
    const segments = await this.#readIfStoreIsAvailable((cluster) =>
      readSegmentsAfterSnapshot(cluster, snapshot, this.#options.signal),
    );
    if (segments === undefined) return Infinity;
    return bufferedBytes + estimateReplayCost(planReplay(snapshot, Infinity, segments).segments);
  }

  /** @returns undefined if the store is unavailable */
  #readIfStoreIsAvailable<T>(read: (cluster: Cluster) => Promise<T>): Promise<T | undefined> {
    const resultPromise = this.#withStoredClusterLimited(read).catch((error: unknown) => {
      if (!isKlosetError(error) || error.code === 'key.ended') throw error;
      return undefined;
    });
    return withTimeoutOr(resultPromise, STORE_WAIT_MS, () => undefined);
  }

  #syncClockAndReadResumePoint(etcdClusterId: string): Promise<ResumePoint | undefined> {
    return this.#withStoredClusterLimited(async (cluster) => {
      await this.#state.clock.synchronizeWithStore(cluster.store.storage);
      await requireClockInSyncWithStore(cluster.store.storage, () => new Date());
      return findResumePoint(cluster, etcdClusterId, (sentence) => this.#options.warn?.(sentence));
    });
  }

  #withStoredClusterLimited<T>(work: (cluster: Cluster) => Promise<T>): Promise<T> {
    const {
      withStoredCluster,
      limitConcurrency = (task: () => Promise<T>) => task(),
      signal,
    } = this.#options;
    return limitConcurrency(() =>
      withStoredCluster((cluster) => {
        signal.throwIfAborted();
        return work(cluster);
      }),
    );
  }

  #startChain(
    etcdClusterId: string,
    received: RecentRevisions,
    timeline: BaseTimeline,
    previousSegmentId: string | undefined,
  ): Chain {
    const { revision, checkpoints } = received;
    const chain: Chain = { etcdCluster: etcdClusterId, timeline, receivedRevisions: received };
    this.break = undefined;
    this.#state.pendingSegments.startChain(
      { etcdCluster: etcdClusterId, revision },
      timeline,
      checkpoints.get(revision),
      previousSegmentId,
    );
    this.#state.storedUntilTracker.restartAt(
      revision,
      timeline.then((number) => (chain.timelineNumber = number) !== undefined),
    );
    return (this.chain = chain);
  }

  async #takeBaseSnapshot({ etcdCluster, revision }: Position): BaseTimeline {
    try {
      const { etcd, revision: snapshotRevision } = await this.#options.takeFullSnapshot(revision);
      // The snapshot of an empty cluster has revision 0.
      if (etcd.clusterId === etcdCluster && Math.max(1, snapshotRevision) >= revision)
        return etcd.timeline ?? 1;
      throw new SnapshotOperationError(
        'backup.behind',
        `the full snapshot has revision ${snapshotRevision}, but the cluster was already at revision ${revision}`,
        { retryable: true },
      );
    } catch (error) {
      this.#abortFollower(error);
      return undefined;
    }
  }
}
