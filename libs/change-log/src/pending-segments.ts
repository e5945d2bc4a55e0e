import { EventEmitter, once } from 'node:events';
import { type RecordedHash, type SegmentDescription } from '@etcd-kloset/kloset';
import { crc32c } from '@etcd-kloset/mvcc';
import { withTimeoutOr } from '@etcd-kloset/timing';
import { type LeaseAnswer } from './lease-ttls.ts';
import { type SharedMemoryBudget } from './memory-budget.ts';
import { type Arrival, type BaseTimeline, PendingSegment, type Position } from './pending-segment.ts';
import { type WatchedRow, type WatchedRows } from './watch-events-to-rows.ts';

/** A segment of this size is stored without waiting for the interval. */
const FULL_SEGMENT_BYTES = 8 * 1024 * 1024;
/** The follower stops reading from etcd while this much is buffered. */
const MAX_BUFFERED_BYTES = 64 * 1024 * 1024;
/** Hashes that take longer than this go into the next segment. */
const HASH_WAIT_MS = 2000;

/** The queue of received changes that are not stored yet. The last segment is open; the others are ready to be stored. */
export class PendingSegments {
  readonly #changes = new EventEmitter();
  readonly #budget: SharedMemoryBudget | undefined;
  #closed: PendingSegment[] = [];
  #open: PendingSegment | undefined;
  #expectedHashes: Promise<void> = Promise.resolve();

  constructor(budget?: SharedMemoryBudget) {
    this.#budget = budget;
    budget?.setUsage(this, 0);
  }

  /** Gives up this queue's share of the memory budget. */
  releaseBudget(): void {
    this.#budget?.leave(this);
  }

  /** Makes all waiting calls check their condition again. */
  wake(): void {
    this.#changes.emit('change');
  }

  /** Starts a new chain of segments after a position. */
  startChain(from: Position, timeline: BaseTimeline): void {
    this.closeOpenSegment();
    this.#open = new PendingSegment(from, timeline);
  }

  /** Records the first row of the revision after which the chain begins. */
  setPrecedingRow({ key, value }: WatchedRow): void {
    this.#open!.before = crc32c(Buffer.concat([key, value]));
  }

  recordCompaction(compacted: SegmentDescription['compacted']): void {
    this.#open!.compacted = compacted;
  }

  /** Keeps the open segment open briefly for requested hashes. On a quiet cluster, the next segment may be hours away. */
  expectHashes(recorded: Promise<void>): void {
    this.#expectedHashes = recorded;
  }

  recordHashes(hashes: readonly RecordedHash[]): void {
    this.#open!.hashes.push(...hashes);
  }

  add(revision: WatchedRows, arrival: Arrival, leases: readonly LeaseAnswer[] = []): void {
    // Late revisions get segments of their own. Readers recognise them by the missing write times.
    if (this.#open!.revisions.at(-1)?.isLate === !arrival.isLate) this.closeOpenSegment();
    const open = this.#open!;
    open.add(revision, arrival);
    open.leases.push(...leases);
    if (open.bytes >= FULL_SEGMENT_BYTES) this.closeOpenSegment();
    this.#updateBudgetAndWake();
  }

  /** Drops the buffered revisions that are greater than the given one. */
  discardAfter(revision: number): void {
    this.closeOpenSegment();
    for (const each of this.#closed)
      each.revisions = each.revisions.filter((row) => row.revision <= revision);
    this.#closed = this.#closed.filter(({ revisions }) => revisions.length > 0);
    this.#updateBudgetAndWake();
  }

  /** Makes the open segment ready to be stored. */
  closeOpenSegment(): void {
    const open = this.#open;
    if (open === undefined || open.revisions.length === 0) return;
    this.#closed.push(open);
    this.#open = open.createNextSegment();
    this.wake();
  }

  /** The oldest segment that is ready. It stays in the queue until `remove` is called. */
  oldestReadySegment(): PendingSegment | undefined {
    return this.#closed[0];
  }

  remove(segment: PendingSegment): void {
    this.#closed = this.#closed.filter((each) => each !== segment);
    this.#updateBudgetAndWake();
  }

  /** Waits until a segment should be stored: after the interval if anything is buffered, or earlier if a segment is full. */
  async waitUntilDue(intervalMs: number, signal: AbortSignal): Promise<void> {
    const time = new AbortController();
    const timer = setTimeout(() => time.abort(), intervalMs);
    await this.#waitUntil(() => this.#closed.length > 0, AbortSignal.any([signal, time.signal]));
    clearTimeout(timer);
    await this.#waitUntil(() => this.#bytes > 0, signal);
    if (this.#closed.length === 0 && !signal.aborted)
      await withTimeoutOr(this.#expectedHashes, HASH_WAIT_MS, () => undefined);
    // While the store is unavailable the open segment keeps growing, which avoids many small objects.
    if (this.#closed.length === 0) this.closeOpenSegment();
  }

  get isFull(): boolean {
    return this.#bytes >= MAX_BUFFERED_BYTES || this.#budget?.isFull(this.#bytes) === true;
  }

  /** Waits until more changes may be buffered, or the signal is aborted. */
  waitForSpace(signal: AbortSignal): Promise<void> {
    return this.#waitUntil(() => !this.isFull, signal);
  }

  /** Waits until everything is stored, or the signal is aborted. */
  flush(signal: AbortSignal): Promise<void> {
    this.closeOpenSegment();
    return this.#waitUntil(() => this.#bytes === 0, signal);
  }

  #updateBudgetAndWake(): void {
    this.#budget?.setUsage(this, this.#bytes);
    this.wake();
  }

  get #bytes(): number {
    return this.#closed.reduce((sum, { bytes }) => sum + bytes, this.#open?.bytes ?? 0);
  }

  async #waitUntil(condition: () => boolean, signal: AbortSignal): Promise<void> {
    while (!signal.aborted && !condition())
      await once(this.#changes, 'change', { signal }).catch(() => undefined);
  }
}
