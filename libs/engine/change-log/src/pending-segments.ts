import { EventEmitter, once } from 'node:events';
import { type WatchedRevision } from '@etcd-kloset/etcd';
import { type Checkpoint, type RecordedHash, type SegmentDescription } from '@etcd-kloset/kloset';
import { withTimeoutOr } from '@etcd-kloset/timing';
import { FollowerClock } from './follower-clock.ts';
import { HeartbeatSchedule } from './heartbeat-schedule.ts';
import { type DeletedLeases } from './ended-leases.ts';
import { type LeaseAnswer } from './lease-ttls.ts';
import { type SharedMemoryBudget } from './memory-budget.ts';
import {
  type Arrival,
  type BaseTimeline,
  type Liveness,
  PendingSegment,
  type Position,
} from './pending-segment.ts';

/** A segment of this size is stored without waiting for the interval. */
const FULL_SEGMENT_BYTES = 8 * 1024 * 1024;
/** The follower stops reading from etcd while this much is buffered. */
const MAX_BUFFERED_BYTES = 64 * 1024 * 1024;
/**
 * How long a segment waits for requested hashes. Hashes that take longer than this, or than `HASH_WAIT_SHARE` of the
 * upload interval, go into a later segment.
 */
const HASH_WAIT_MS = 2000;
const HASH_WAIT_SHARE = 0.2;
/** A separate segment for late revisions costs up to two uploads, so it needs this many intervals without lateness before it. */
const TIMELY_INTERVALS = 2;

/** The queue of received changes that are not stored yet. The last segment is open; the others are ready to be stored. */
export class PendingSegments {
  readonly #wakeEmitter = new EventEmitter();
  readonly #budget: SharedMemoryBudget | undefined;
  #closedSegments: PendingSegment[] = [];
  #openSegment: PendingSegment | undefined;
  #expectedHashes: Promise<void> = Promise.resolve();
  readonly #clock: FollowerClock;
  readonly #heartbeats: HeartbeatSchedule;
  /** When the watch began, and when it last confirmed that the open segment is part of etcd's history. Both use the store's clock. */
  #contact: Pick<Liveness, 'connectedAt' | 'seenAt'> = {};
  /** The newest revision that etcd is known to have had, and when. */
  #newestClusterRevision: { readonly revision: number; readonly atMs: number } | undefined;
  /** The last time at which a closed segment says that the follower was up to date. */
  #recordedUpToDateAt = 0;
  /** The `performance.now()` at which the last segment was closed. The next interval begins then, so it includes the upload. */
  #closedAt = performance.now();
  readonly #everyMs: number;
  /** The `performance.now()` at which the last late revision arrived. */
  #lastLateAt = -Infinity;
  #separatesLateRevisions = false;
  #missesUsers: true | undefined;

  /** @param everyMs how often buffered changes are stored */
  constructor(
    budget?: SharedMemoryBudget,
    clock = new FollowerClock(),
    everyMs = 0,
    maxHeartbeatMs?: number,
  ) {
    this.#clock = clock;
    this.#everyMs = everyMs;
    this.#heartbeats = new HeartbeatSchedule(everyMs, maxHeartbeatMs);
    this.#budget = budget;
    budget?.setUsage(this, 0);
  }

  /** Gives up this queue's share of the memory budget. */
  releaseBudget(): void {
    this.#budget?.removeParticipant(this);
  }

  /** Makes all waiting calls check their condition again. */
  wake(): void {
    this.#wakeEmitter.emit('change');
  }

  /**
   * Starts a new chain of segments after a position.
   *
   * @param before identifies the revision at `from`
   * @param previousSegmentId the id of the stored segment that ends there
   */
  startChain(from: Position, timeline: BaseTimeline, before?: Checkpoint, previousSegmentId?: string): void {
    this.closeOpenSegment();
    this.#openSegment = new PendingSegment(from, timeline, before, { previous: previousSegmentId });
    this.#newestClusterRevision = undefined;
    this.#heartbeats.restart();
  }

  /**
   * Records that a watch begins. A segment never spans two watches, because etcd may have been rolled back and forth in
   * between.
   */
  recordWatchStart(connectedAt: number, revision: number, askedAt: number): void {
    this.#closeSegmentAtWatchEnd();
    this.#contact = { connectedAt, seenAt: askedAt };
    this.#newestClusterRevision = undefined;
    this.recordClusterRevision(revision, askedAt);
  }

  /** Records that etcd had no later revision at a time. On an idle cluster, that leads to a heartbeat. */
  recordClusterRevision(revision: number, atMs: number): void {
    this.#newestClusterRevision = { revision, atMs };
    const openSegment = this.#openSegment!;
    if (revision !== openSegment.endPosition.revision) return;
    this.#contact = { ...this.#contact, seenAt: atMs };
    openSegment.liveness.upToDateAt = atMs;
    if (this.bytes === 0 && this.#closedSegments.length === 0 && this.#heartbeats.isDue)
      this.#closeSegment(openSegment);
  }

  /** Records that the endpoints began to lead to another etcd at some time after `movedAfter`. */
  recordEndpointMove(movedAfter: number): void {
    if (this.#openSegment === undefined || this.#contact.connectedAt === undefined) return;
    this.#openSegment.liveness.movedAfter = movedAfter;
    this.#closeSegment(this.#openSegment);
  }

  /** Records whether changes of users may be missing from the backups. A change is stored at once, for the monitors. */
  recordUserBackupState(missesUsers: boolean): void {
    if (missesUsers === (this.#missesUsers ?? false)) return;
    this.#missesUsers = missesUsers || undefined;
    if (this.#openSegment !== undefined && this.#contact.connectedAt !== undefined)
      this.#closeSegment(this.#openSegment);
  }

  /** Closes the last segment of a follower that was asked to stop. */
  closeSegmentAtShutdown(): void {
    if (this.#openSegment === undefined || this.#contact.connectedAt === undefined) return;
    this.#closeSegment(this.#openSegment);
    this.#closedSegments.at(-1)!.liveness.nextRecordBy = undefined;
  }

  /**
   * Invalidates the timestamps of all changes that are not stored yet, because they were measured with a clock that had
   * stood still.
   */
  invalidateBufferedWriteTimes(lastCertainMs: number): void {
    this.closeOpenSegment();
    const [writeTimeUpperBoundMs, connectedAt] = [
      this.#clock.getLaterOfHostAndStoreMs(),
      this.#clock.getStoreTimeMs(),
    ];
    this.#contact = { connectedAt, seenAt: lastCertainMs };
    this.#newestClusterRevision = undefined;
    if (this.#openSegment !== undefined) this.#openSegment.liveness = {};
    this.#closedSegments = this.#closedSegments.filter(({ revisions }) => revisions.length > 0);
    for (const closedSegment of this.#closedSegments) {
      closedSegment.revisions = closedSegment.revisions.map((revision) => ({
        ...revision,
        atMs: writeTimeUpperBoundMs,
        isLate: true,
        notBeforeMs: undefined,
        clockErrorMs: 0,
      }));
      closedSegment.liveness = {
        connectedAt,
        seenAt: Math.min(lastCertainMs, closedSegment.liveness.seenAt ?? Infinity),
      };
    }
  }

  recordCompaction(compacted: SegmentDescription['compacted']): void {
    this.#openSegment!.compacted = compacted;
  }

  /** Keeps the open segment open briefly for requested hashes. On a quiet cluster, the next segment may be stored much later. */
  keepSegmentOpenForHashes(recorded: Promise<void>): void {
    this.#expectedHashes = recorded;
  }

  recordHashes(hashes: readonly RecordedHash[]): void {
    this.#openSegment!.hashes.push(...hashes);
  }

  addRevision(
    revision: WatchedRevision,
    arrival: Arrival,
    leases: readonly LeaseAnswer[] = [],
    deletedLeases?: Promise<DeletedLeases>,
  ): void {
    this.#separateLateRevisions(arrival.isLate);
    // A revision that fills a segment alone gets its own, which is then stored without another copy.
    if (revision.rows.bytes.length >= FULL_SEGMENT_BYTES) this.closeOpenSegment();
    const openSegment = this.#openSegment!;
    openSegment.addRevision(revision, arrival, deletedLeases);
    openSegment.leases.push(...leases);
    openSegment.liveness.upToDateAt =
      this.#newestClusterRevision?.revision === openSegment.endPosition.revision
        ? this.#newestClusterRevision.atMs
        : undefined;
    if (openSegment.bytes >= FULL_SEGMENT_BYTES) this.closeOpenSegment();
    this.#budget?.setUsage(this, this.bytes);
    // The writer waits only for the first change and for closed segments, and waking it for every write is expensive.
    if (openSegment.revisions.length === 1) this.wake();
  }

  /**
   * A segment with a late revision has no write times, so an isolated run of late revisions gets a segment of its own.
   * A follower that is late again and again lacks CPU time. It gives up the write times, and keeps to its interval.
   */
  #separateLateRevisions(isLate: boolean): void {
    const now = performance.now();
    if (now - this.#lastLateAt >= TIMELY_INTERVALS * this.#everyMs) this.#separatesLateRevisions = true;
    if (this.#separatesLateRevisions && this.#openSegment!.revisions.at(-1)?.isLate === !isLate)
      this.closeOpenSegment();
    if (isLate) this.#lastLateAt = now;
    else this.#separatesLateRevisions = false;
  }

  /** Drops the buffered revisions that are greater than the given one. */
  discardAfter(revision: number): void {
    this.closeOpenSegment();
    for (const closedSegment of this.#closedSegments.filter(
      ({ endPosition }) => endPosition.revision > revision,
    )) {
      closedSegment.revisions = closedSegment.revisions.filter(
        (bufferedRevision) => bufferedRevision.revision <= revision,
      );
      closedSegment.liveness.upToDateAt = undefined;
    }
    this.#openSegment!.liveness = {};
    this.#contact = {};
    this.#closedSegments = this.#closedSegments.filter(({ revisions }) => revisions.length > 0);
    this.#updateBudgetAndWake();
  }

  /** Makes the open segment ready to be stored. */
  closeOpenSegment(): void {
    const openSegment = this.#openSegment;
    if (openSegment !== undefined && openSegment.revisions.length > 0) this.#closeSegment(openSegment);
  }

  /**
   * Closes the open segment after a watch has ended. An empty segment is closed too, if it is needed to record when the
   * watch was last up to date.
   */
  #closeSegmentAtWatchEnd(): void {
    const openSegment = this.#openSegment;
    const hasUnrecordedUpToDateTime =
      (openSegment?.liveness.upToDateAt ?? 0) > this.#recordedUpToDateAt && this.#closedSegments.length === 0;
    if (hasUnrecordedUpToDateTime) this.#closeSegment(openSegment!);
    else this.closeOpenSegment();
    if (this.#openSegment !== undefined) this.#openSegment.liveness = {};
  }

  #closeSegment(open: PendingSegment): void {
    const nowMs = this.#clock.getStoreTimeMs();
    // The watch may have begun while the store's clock was ahead. Readers distrust a segment with a time in the future.
    if ((this.#contact.connectedAt ?? 0) > nowMs) this.#contact = { ...this.#contact, connectedAt: nowMs };
    const nextSegmentDeadlineMs =
      nowMs + this.#heartbeats.recordSegmentAndGetMaxDelayMs(open.revisions.length > 0);
    open.liveness = {
      ...open.liveness,
      ...this.#contact,
      missesUsers: this.#missesUsers,
      nextRecordBy: nextSegmentDeadlineMs,
    };
    open.closedAtMs = this.#clock.getLaterOfHostAndStoreMs();
    this.#closedAt = performance.now();
    this.#recordedUpToDateAt = open.liveness.upToDateAt ?? this.#recordedUpToDateAt;
    this.#closedSegments.push(open);
    this.#openSegment = open.createNextSegment();
    this.wake();
  }

  /** The oldest segment that is ready. It stays in the queue until `remove` is called. */
  oldestReadySegment(): PendingSegment | undefined {
    return this.#closedSegments[0];
  }

  remove(segment: PendingSegment): void {
    this.#closedSegments = this.#closedSegments.filter((each) => each !== segment);
    this.#updateBudgetAndWake();
  }

  /** Waits until a segment should be stored: after the interval if anything is buffered, or earlier if a segment is full. */
  async waitUntilDueAndCloseSegment(intervalMs: number, signal: AbortSignal): Promise<void> {
    const timeoutController = new AbortController();
    const timer = setTimeout(
      () => timeoutController.abort(),
      Math.max(0, this.#closedAt + intervalMs - performance.now()),
    );
    await this.#waitUntil(
      () => this.#closedSegments.length > 0,
      AbortSignal.any([signal, timeoutController.signal]),
    );
    clearTimeout(timer);
    await this.#waitUntil(() => this.bytes > 0 || this.#closedSegments.length > 0, signal);
    if (this.#closedSegments.length === 0 && !signal.aborted)
      await withTimeoutOr(
        this.#expectedHashes,
        Math.min(HASH_WAIT_MS, HASH_WAIT_SHARE * intervalMs),
        () => undefined,
      );
    // While the store is unavailable the open segment keeps growing, which avoids many small objects.
    if (this.#closedSegments.length === 0) this.closeOpenSegment();
  }

  /** Whether no change is waiting to be stored. */
  get isEmpty(): boolean {
    return this.bytes === 0;
  }

  get isFull(): boolean {
    return this.bytes >= MAX_BUFFERED_BYTES || this.#budget?.isFullForParticipant(this.bytes) === true;
  }

  /** Waits until more changes may be buffered, or the signal is aborted. */
  waitForSpace(signal: AbortSignal): Promise<void> {
    return this.#waitUntil(() => !this.isFull, signal);
  }

  /** Waits until everything is stored, or the signal is aborted. */
  flush(signal: AbortSignal): Promise<void> {
    this.#closeSegmentAtWatchEnd();
    return this.#waitUntil(() => this.bytes === 0, signal);
  }

  #updateBudgetAndWake(): void {
    this.#budget?.setUsage(this, this.bytes);
    this.wake();
  }

  /** The memory that the buffered changes take. */
  get bytes(): number {
    return this.#closedSegments.reduce((sum, { bytes }) => sum + bytes, this.#openSegment?.bytes ?? 0);
  }

  async #waitUntil(condition: () => boolean, signal: AbortSignal): Promise<void> {
    while (!signal.aborted && !condition())
      await once(this.#wakeEmitter, 'change', { signal }).catch(() => undefined);
  }
}
