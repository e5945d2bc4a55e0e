import { STORE_FILE } from '@etcd-kloset/kloset';
import { type Storage } from '@etcd-kloset/storage';
import { estimateStoreClockOffsetMs } from '@etcd-kloset/snapshot-io';

/**
 * A difference of this size counts as a clock jump, because the store's clock and the monotonic clock never drift this
 * far apart between two uploads.
 */
const JUMP_MS = 5000;

/**
 * The clock with which the follower dates writes.
 *
 * A write time is an upper bound. A clock that is ahead only loosens that bound, but a clock that is behind would let `--time T`
 * include writes made after T. This clock therefore shows the later of the host's time and the store's time.
 */
export class FollowerClock {
  /** The store's time minus the monotonic time of this process. */
  #storeOffsetMs: number | undefined;
  /** How long the store took to report its time. */
  #requestMs = 0;

  /** The store's time when it was last read. */
  #synchronizedAt = 0;
  /** Called if time has passed that this process did not see, because its machine was suspended or reverted to a saved state. */
  onJump: (lastCertainMs: number) => void = () => undefined;

  /** The store's time, which all writers share. It orders their observations. */
  getStoreTimeMs(): number {
    return Math.floor(
      this.#getStoreMinusHostTimeMs() === 0 ? Date.now() : this.#storeOffsetMs! + performance.now(),
    );
  }

  /** Milliseconds since 1970. */
  getLaterOfHostAndStoreMs(): number {
    return Date.now() + Math.max(0, this.#getStoreMinusHostTimeMs());
  }

  /** How far the two clocks disagree, or 0 if they agree. Either of them may be the wrong one. */
  getClockSkewMs(): number {
    return Math.abs(this.#getStoreMinusHostTimeMs());
  }

  /** The store's clock is extrapolated with the monotonic clock, so a jump of the host's clock shows at once. */
  #getStoreMinusHostTimeMs(): number {
    if (this.#storeOffsetMs === undefined) return 0;
    const hostTimeMs = Date.now();
    return estimateStoreClockOffsetMs(
      new Date(this.#storeOffsetMs + performance.now()),
      hostTimeMs - this.#requestMs,
      hostTimeMs,
    );
  }

  /** @throws StorageError */
  async synchronizeWithStore(storage: Pick<Storage, 'now' | 'stat'>): Promise<void> {
    const sentAt = performance.now();
    // Make a request first, because a storage backend may derive the time from its last response.
    await storage.stat(STORE_FILE);
    const storeTimeMs = (await storage.now()).getTime();
    const [storeMinusMonotonicMs, requestDurationMs] = [
      storeTimeMs - performance.now(),
      performance.now() - sentAt,
    ];
    const hasJumped =
      storeMinusMonotonicMs - (this.#storeOffsetMs ?? storeMinusMonotonicMs) > JUMP_MS + this.#requestMs;
    const previousSyncTimeMs = this.#synchronizedAt;
    [this.#storeOffsetMs, this.#requestMs, this.#synchronizedAt] = [
      storeMinusMonotonicMs,
      requestDurationMs,
      storeTimeMs,
    ];
    if (hasJumped) this.onJump(previousSyncTimeMs);
  }
}
