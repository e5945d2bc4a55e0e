/** The watch asks etcd for its revision this often, so a heartbeat cannot be more frequent. */
const MIN_DELAY_MS = 10_000;
const MAX_DELAY_MS = 5 * 60_000;
/** Extra time in the deadline for the next segment, which allows for the next request to etcd and for the upload. */
const SLACK_MS = 30_000;

/** Decides when the follower of an idle cluster stores a heartbeat: after one interval, and then at growing intervals. */
export class HeartbeatSchedule {
  readonly #everyMs: number;
  readonly #maxDelayMs: number;
  /** The time of the last change, in milliseconds. Like the other times in this class, it is a `performance.now()` value. */
  #lastChangeAt = 0;
  #lastSegmentAt = 0;

  constructor(everyMs: number, maxDelayMs = MAX_DELAY_MS) {
    this.#maxDelayMs = maxDelayMs;
    this.#everyMs = everyMs;
  }

  restart(): void {
    this.#lastChangeAt = this.#lastSegmentAt = performance.now();
  }

  get isDue(): boolean {
    return performance.now() - this.#lastSegmentAt >= this.#delayMs;
  }

  /** @returns within how many milliseconds the next segment will be stored */
  recordSegmentAndGetMaxDelayMs(hasChanges: boolean): number {
    this.#lastSegmentAt = performance.now();
    if (hasChanges) this.#lastChangeAt = this.#lastSegmentAt;
    return Math.ceil(this.#delayMs + this.#everyMs + SLACK_MS);
  }

  get #delayMs(): number {
    return Math.max(
      MIN_DELAY_MS,
      this.#everyMs,
      Math.min(this.#lastSegmentAt - this.#lastChangeAt, this.#maxDelayMs),
    );
  }
}
