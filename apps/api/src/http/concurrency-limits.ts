import { type Release, Semaphore } from '@etcd-kloset/timing';
import { ApiError } from '../api-error.ts';

/** A concurrency limit that rejects instead of waiting. */
export interface RejectingLimiter {
  /**
   * Takes a slot. @returns a function that releases it. @throws the result of `full` if all slots are taken
   */
  take(full: () => ApiError): () => void;
}

export function createRejectingLimiter(most: number): RejectingLimiter {
  const places = new Semaphore(most);
  return {
    take(full) {
      const release = places.tryAcquire();
      if (release === undefined) throw full();
      return release;
    },
  };
}

/** A held slot of a concurrency limit. */
export interface Slot {
  /** Aborted when another request waits for a slot. The holder should then release it early if it can. */
  readonly wanted: AbortSignal;
  /** May be called twice. */
  readonly free: () => void;
}

export interface SlotPool {
  /**
   * Waits a few seconds for a slot, first come first served.
   *
   * @param gone cancels the wait
   * @throws the result of `full` after the timeout; the signal's reason
   */
  take(full: () => ApiError, gone?: AbortSignal): Promise<Slot>;
}

/** Shorter than the time that clients and proxies wait for a response to start. */
const TIMEOUT_MS = 10_000;

export function createSlotPool(most: number, timeoutMs = TIMEOUT_MS): SlotPool {
  const places = new Semaphore(most);
  const held = new Set<AbortController>();

  async function waitForSlot(full: () => ApiError, gone: AbortSignal | undefined): Promise<Release> {
    const late = new AbortController();
    const timer = setTimeout(() => late.abort(full()), timeoutMs);
    const acquiring = places.acquire({ signal: AbortSignal.any(gone ? [gone, late.signal] : [late.signal]) });
    for (const holder of held) holder.abort();
    try {
      return await acquiring;
    } finally {
      clearTimeout(timer);
    }
  }

  return {
    async take(full, gone) {
      gone?.throwIfAborted();
      const release = places.tryAcquire() ?? (await waitForSlot(full, gone));
      const wanted = new AbortController();
      held.add(wanted);
      if (places.waitingCount > 0) wanted.abort();
      return {
        wanted: wanted.signal,
        free: () => {
          held.delete(wanted);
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

export function createDiskBudget(most: number): DiskBudget {
  const room = new Semaphore(most);
  return { reserve: (bytes) => room.tryAcquire(bytes) };
}

/** The error for a request that exceeds a limit on reading snapshots. */
export function tooManyReadsError(): ApiError {
  return new ApiError('download.too-many', 'Too many snapshots are being read at the same time.', {
    advice: 'Try again in a few seconds.',
    retryAfterSeconds: 5,
    retryable: true,
  });
}
