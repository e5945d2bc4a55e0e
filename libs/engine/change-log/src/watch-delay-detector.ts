const TICK_MS = 500;
/** A timer that is this late shows that the process was paused. */
export const PAUSED_MS = 2_000;
/** The watch asks for the cluster's revision every ten seconds. A longer silence shows that the network was cut. */
const CUT_MS = 13_000;

/** How long the messages that were buffered during a pause may take to read. */
const DRAIN_MS = 1_000;

/** Notices a pause or a long loss of contact, after which buffered messages may be from an etcd that has since been replaced. */
export class ContactMonitor {
  readonly #timer = setInterval(() => this.#detectContactLoss(), TICK_MS).unref();
  #lastTick = performance.now();
  #lastAnswer = performance.now();
  #wasLost = false;
  #drainedAt = -Infinity;
  #interruptions = 0;

  /** Records that etcd has just answered a request. */
  recordEtcdResponse(): void {
    this.#detectContactLoss();
    this.#lastAnswer = performance.now();
  }

  /** Whether contact was lost since the last call. */
  takeContactLoss(): boolean {
    this.#detectContactLoss();
    if (!this.#wasLost) return false;
    this.#wasLost = false;
    this.#lastAnswer = performance.now();
    return true;
  }

  /** Records that a new watch begins. An earlier loss of contact is cleared, because the watcher treats the backlog as late. */
  recordWatchStart(): void {
    this.#interruptions++;
    this.#wasLost = false;
    this.#lastAnswer = this.#lastTick = performance.now();
  }

  /** Returns a function that tells whether the watch has continued without a pause or a reconnection since this call. */
  createUninterruptedCheck(): () => boolean {
    const initialInterruptionCount = this.#interruptions;
    return () => {
      this.#detectContactLoss();
      return this.#interruptions === initialInterruptionCount;
    };
  }

  /**
   * Starts a short period in which messages count as buffered. After a pause, they may come from an etcd server that
   * has since been replaced, regardless of etcd's current revision.
   */
  beginBacklogDrainPeriod(): void {
    this.#drainedAt = performance.now() + DRAIN_MS;
  }

  get isDraining(): boolean {
    return performance.now() < this.#drainedAt;
  }

  stop(): void {
    this.#interruptions++;
    clearInterval(this.#timer);
  }

  #detectContactLoss(): void {
    const now = performance.now();
    if (now - this.#lastTick > PAUSED_MS) {
      this.#wasLost = true;
      this.#interruptions++;
    }
    if (now - this.#lastAnswer > CUT_MS) this.#wasLost = true;
    this.#lastTick = now;
  }
}
