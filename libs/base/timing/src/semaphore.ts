/** Gives the acquired capacity back to the semaphore. A second call does nothing. */
export type Release = () => void;

export interface AcquireOptions {
  /** How much of the capacity to take, such as a number of bytes. Default: 1. */
  readonly weight?: number;
  /** Ends the wait with the signal's reason. It has no effect once the capacity has been acquired. */
  readonly signal?: AbortSignal | undefined;
}

interface Waiter {
  readonly weight: number;
  readonly admit: (release: Release) => void;
}

/**
 * Limits concurrent operations or bytes. Waiters are admitted in their order of arrival, so small requests cannot starve
 * a large one. A waiter that needs more than the whole capacity runs alone.
 */
export class Semaphore {
  #capacity: number;
  #usedAmount = 0;
  readonly #waiters = new Set<Waiter>();

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  get capacity(): number {
    return this.#capacity;
  }

  /** Lowering the capacity does not interrupt current holders. */
  set capacity(capacity: number) {
    this.#capacity = capacity;
    this.#admitWaiters();
  }

  get waitingCount(): number {
    return this.#waiters.size;
  }

  get isIdle(): boolean {
    return this.#usedAmount === 0 && this.#waiters.size === 0;
  }

  /** Acquires without waiting. Returns undefined if the weight does not fit, or if others are waiting. */
  tryAcquire(weight = 1): Release | undefined {
    return this.#waiters.size === 0 && this.#usedAmount + weight <= this.#capacity
      ? this.#acquireWeight(weight)
      : undefined;
  }

  async acquire({ weight = 1, signal }: AcquireOptions = {}): Promise<Release> {
    signal?.throwIfAborted();
    const { promise: admissionPromise, resolve, reject } = Promise.withResolvers<Release>();
    const waiter = { weight, admit: resolve };
    const cancelWaiting = (): void => {
      if (!this.#waiters.delete(waiter)) return;
      reject(signal!.reason);
      this.#admitWaiters();
    };
    signal?.addEventListener('abort', cancelWaiting);
    this.#waiters.add(waiter);
    this.#admitWaiters();
    try {
      return await admissionPromise;
    } finally {
      signal?.removeEventListener('abort', cancelWaiting);
    }
  }

  /** Holds the capacity while `work` runs. If there is free capacity, `work` starts synchronously. */
  async run<T>(work: () => Promise<T>, options: AcquireOptions = {}): Promise<T> {
    options.signal?.throwIfAborted();
    const release = this.tryAcquire(options.weight) ?? (await this.acquire(options));
    try {
      return await work();
    } finally {
      release();
    }
  }

  #acquireWeight(weight: number): Release {
    this.#usedAmount += weight;
    let isHeld = true;
    return () => {
      if (!isHeld) return;
      isHeld = false;
      this.#usedAmount -= weight;
      this.#admitWaiters();
    };
  }

  #admitWaiters(): void {
    for (const waiter of this.#waiters) {
      if (this.#usedAmount > 0 && this.#usedAmount + waiter.weight > this.#capacity) return;
      this.#waiters.delete(waiter);
      waiter.admit(this.#acquireWeight(waiter.weight));
    }
  }
}
