import { type Release, Semaphore } from '@etcd-kloset/timing';
import { ApiError } from '../api-error.ts';

/** A concurrency limit that rejects instead of waiting. */
export interface RejectingLimiter {
  /**
   * Takes a slot. @returns a function that releases it. @throws the result of `createFullError` if all slots are taken
   */
  acquireOrThrow(createFullError: () => ApiError): () => void;
}

export function createRejectingLimiter(maxSlots: number): RejectingLimiter {
  const semaphore = new Semaphore(maxSlots);
  return {
    acquireOrThrow(createFullError) {
      const release = semaphore.tryAcquire();
      if (release === undefined) throw createFullError();
      return release;
    },
  };
}

/** A held slot of a concurrency limit. */
export interface Slot {
  /** Aborted when another request waits for a slot. The holder should then release it early if it can. */
  readonly releaseRequest: AbortSignal;
  /** Releases the slot. It is safe to call twice. */
  readonly releaseSlot: () => void;
}

export interface SlotPool {
  /**
   * Waits a few seconds for a slot, first come first served.
   *
   * @param disconnection cancels the wait
   * @throws the result of `createFullError` after the timeout; the signal's reason
   */
  take(createFullError: () => ApiError, disconnection?: AbortSignal): Promise<Slot>;
}

/** How long a request waits for a slot. This is shorter than the time that clients and proxies wait for a response to start. */
const TIMEOUT_MS = 10_000;

export function createSlotPool(maxSlots: number, timeoutMs = TIMEOUT_MS): SlotPool {
  const semaphore = new Semaphore(maxSlots);
  const earlyReleaseControllers = new Set<AbortController>();

  async function waitForSlot(
    createFullError: () => ApiError,
    disconnection: AbortSignal | undefined,
  ): Promise<Release> {
    const timeoutController = new AbortController();
    const timer = setTimeout(() => timeoutController.abort(createFullError()), timeoutMs);
    const slotPromise = semaphore.acquire({
      signal: AbortSignal.any(
        disconnection ? [disconnection, timeoutController.signal] : [timeoutController.signal],
      ),
    });
    for (const holderReleaseController of earlyReleaseControllers) holderReleaseController.abort();
    try {
      return await slotPromise;
    } finally {
      clearTimeout(timer);
    }
  }

  return {
    async take(createFullError, disconnection) {
      disconnection?.throwIfAborted();
      const release = semaphore.tryAcquire() ?? (await waitForSlot(createFullError, disconnection));
      const earlyReleaseController = new AbortController();
      earlyReleaseControllers.add(earlyReleaseController);
      if (semaphore.waitingCount > 0) earlyReleaseController.abort();
      return {
        releaseRequest: earlyReleaseController.signal,
        releaseSlot: () => {
          earlyReleaseControllers.delete(earlyReleaseController);
          release();
        },
      };
    },
  };
}

/** A budget of disk space for temporary files. */
export interface DiskBudget {
  /** @returns a function that releases the bytes, or undefined if not enough are free */
  reserve(bytes: number): (() => void) | undefined;
}

export function createDiskBudget(maxBytes: number): DiskBudget {
  const byteSemaphore = new Semaphore(maxBytes);
  return { reserve: (bytes) => byteSemaphore.tryAcquire(bytes) };
}

/** The error for a request that exceeds a limit on reading snapshots. */
export function tooManyReadsError(): ApiError {
  return new ApiError('download.too-many', 'Too many snapshots are being read at the same time.', {
    advice: 'Try again in a few seconds.',
    retryAfterSeconds: 5,
    retryable: true,
  });
}
