/*
 * Takes an extra base snapshot when a restore would have to replay too much of the change log.
 *
 * The decision is made from the store, so a scheduled backup or another follower's snapshot counts as a base. The follower's own count
 * of stored changes only determines when to check the store.
 */
import { describeError, isKlosetError } from '@etcd-kloset/errors';
import {
  type Cluster,
  findNewestSnapshot,
  computeMaxReplayCost,
  estimateReplayCost,
  MIN_REPLAY_LIMIT_BYTES,
  planReplay,
  readSegmentsAfterSnapshot,
  type SegmentDescription,
} from '@etcd-kloset/kloset';
import { unlessAborted } from '@etcd-kloset/timing';
import { type FollowOptions } from './follow-options.ts';

/**
 * The minimum time between extra base snapshots. A snapshot of Kubernetes holds up to ten minutes of history, so more
 * frequent snapshots would overlap.
 */
const MIN_INTERVAL_MS = 10 * 60_000;
/**
 * The follower checks the store again only after it has stored at least this fraction of the replay size limit. It also
 * delays each check by up to this fraction at random, so that two followers rarely take a snapshot together.
 */
const STEP_SHARE = 1 / 20;

type Origin = Pick<SegmentDescription, 'etcdCluster' | 'timeline' | 'to'>;

interface ReplaySize {
  readonly bytes: number;
  readonly limit: number;
}

export class ExtraBaseSnapshots {
  readonly #options: FollowOptions;
  /** All sizes are results of `estimateReplayCost`. */
  readonly #minLimitBytes: number;
  #storedBytes = 0;
  #nextCheckAtBytes: number;
  /** The earliest time for the next extra base snapshot, as a `performance.now()` value in milliseconds. */
  #nextSnapshotAllowedAtMs = -Infinity;
  #snapshotPromise: Promise<void> | undefined;
  readonly #fail: (error: unknown) => void;

  /** @param fail receives the errors that must end the follower */
  constructor(options: FollowOptions, fail: (error: unknown) => void) {
    this.#options = options;
    this.#fail = fail;
    this.#minLimitBytes = options.extraBases?.minReplayLimitBytes ?? MIN_REPLAY_LIMIT_BYTES;
    this.#nextCheckAtBytes = this.#minLimitBytes * STEP_SHARE;
  }

  /** Counts a stored segment. A snapshot runs in the background, so that it never delays the next segment. */
  recordSegmentAndSnapshotIfDue(
    { etcdCluster, timeline, after, to }: SegmentDescription,
    rowBytes: number,
  ): void {
    this.#storedBytes += estimateReplayCost([{ after, to, rowBytes }]);
    if (this.#storedBytes < this.#nextCheckAtBytes || performance.now() < this.#nextSnapshotAllowedAtMs)
      return;
    this.#snapshotPromise ??= this.#takeSnapshotIfNeeded({ etcdCluster, timeline, to })
      .catch(this.#fail)
      .finally(() => (this.#snapshotPromise = undefined));
  }

  /** Waits for a running snapshot, which the follower's signal aborts. */
  async waitUntilIdle(): Promise<void> {
    await this.#snapshotPromise;
  }

  async #takeSnapshotIfNeeded(origin: Origin): Promise<void> {
    const {
      extraBases: extraBaseOptions,
      withStoredCluster,
      limitConcurrency,
      note,
      warn,
      signal,
    } = this.#options;
    if (extraBaseOptions === undefined || signal.aborted) return;
    const { minIntervalMs = MIN_INTERVAL_MS, limitConcurrency: limitSnapshotConcurrency } = extraBaseOptions;
    const replayCostBytesAtStart = this.#storedBytes;
    const measureReplaySize = (): Promise<ReplaySize> =>
      withStoredCluster((cluster) => this.#measureReplaySinceLastBase(cluster, origin));
    const measureWithConcurrencyLimit = (): Promise<ReplaySize> =>
      limitConcurrency?.(measureReplaySize) ?? measureReplaySize();
    const takeSnapshotIfReplayTooLong = async (size: ReplaySize): Promise<ReplaySize> => {
      if (size.bytes <= size.limit) return size;
      note?.('taking an extra base snapshot, so that restores replay less of the change log');
      await extraBaseOptions.takeSnapshot(signal);
      this.#nextSnapshotAllowedAtMs = performance.now() + minIntervalMs;
      return { ...size, bytes: 0 };
    };
    try {
      const replaySize = await measureWithConcurrencyLimit();
      // Another snapshot may have been stored while this cluster waited for the concurrency limit, so the size is measured again.
      const { bytes: replayCostBytes, limit: maxReplayCostBytes } = await (limitSnapshotConcurrency ===
        undefined || replaySize.bytes <= replaySize.limit
        ? takeSnapshotIfReplayTooLong(replaySize)
        : unlessAborted(
            limitSnapshotConcurrency(() => measureWithConcurrencyLimit().then(takeSnapshotIfReplayTooLong)),
            signal,
          ));
      const checkIntervalBytes = maxReplayCostBytes * STEP_SHARE;
      this.#nextCheckAtBytes =
        replayCostBytesAtStart +
        Math.max(checkIntervalBytes, maxReplayCostBytes - replayCostBytes) +
        Math.random() * checkIntervalBytes;
    } catch (error) {
      if (this.#options.signal.aborted) return;
      if (!isKlosetError(error) || error.code === 'key.ended') throw error;
      this.#nextSnapshotAllowedAtMs = performance.now() + minIntervalMs;
      warn?.(
        `no extra base snapshot was taken, so point-in-time restores may be slower: ${describeError(error)}`,
      );
    }
  }

  async #measureReplaySinceLastBase(
    cluster: Cluster,
    { etcdCluster, timeline, to: storedRevision }: Origin,
  ): Promise<ReplaySize> {
    const { signal } = this.#options;
    signal.throwIfAborted();
    // A backup that found no link to the change log has started another timeline, and is no base for these segments.
    const base = await findNewestSnapshot(
      cluster,
      ({ etcd }) => etcd.clusterId === etcdCluster && (etcd.timeline ?? timeline) === timeline,
    );
    if (base === undefined) return { bytes: Infinity, limit: this.#minLimitBytes };
    const { segments, reachedRevision } = planReplay(
      base,
      Infinity,
      await readSegmentsAfterSnapshot(cluster, base, signal),
    );
    // If a rollback has undone the base, or a segment is lost, the newest changes need an older base or have none.
    // An opaque database is exempt, because another snapshot of it would be no base either.
    const isCutOff = base.encoding === 'rows' && reachedRevision < storedRevision;
    const bytes = isCutOff ? Infinity : estimateReplayCost(segments);
    return { bytes, limit: computeMaxReplayCost(base, this.#minLimitBytes) };
  }
}
