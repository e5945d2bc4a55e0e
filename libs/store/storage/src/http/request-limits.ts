import { HttpError } from '@etcd-kloset/http';
import { Semaphore } from '@etcd-kloset/timing';
import { StorageError } from '../storage-error.ts';
import { toStorageError } from './storage-client.ts';

/** Concurrency limits and timeouts for requests to an object storage server. */
export interface HttpLimits {
  /**
   * The maximum number of concurrent requests and connections. Chunks are megabytes in size, so more would
   * only share the same bandwidth.
   */
  readonly requestsAtOnce: number;
  readonly connectMs: number;
  /** A connection that is idle for this long during a request counts as dead. */
  readonly idleMs: number;
  /** The base timeout of a request. It grows with the bytes transferred, at `slowestBytesPerSecond`. */
  readonly baseMs: number;
  readonly slowestBytesPerSecond: number;
  /** The minimum interval between two writes to one name, for servers that allow one per second. */
  readonly sameNameMs: number;
  /**
   * The size limit for responses other than objects. A listing of 1,000 names of maximum length takes 1.7 MB.
   */
  readonly maxResponseBytes: number;
  /** The page size of listings. Default: the server's choice for S3, and 1,000 for Azure. */
  readonly namesPerPage?: number;
}

export const LIMITS: HttpLimits = {
  requestsAtOnce: 16,
  connectMs: 10_000,
  idleMs: 30_000,
  baseMs: 60_000,
  slowestBytesPerSecond: 16 * 1024,
  sameNameMs: 1100,
  maxResponseBytes: 4 * 1024 * 1024,
};

/**
 * Runs one request within the concurrency limit and timeout.
 *
 * @param operation the operation, worded to follow "could not"
 * @param bytes the size of the request body; received bytes extend the timeout through `extendForBytes`
 * @throws StorageError, or the signal's reason
 */
export type Request = <T>(
  operation: string,
  signal: AbortSignal | undefined,
  bytes: number,
  work: (signal: AbortSignal, allow: (bytes: number) => void) => Promise<T>,
) => Promise<T>;

/**
 * @param describeLocation describes the bucket or container in messages
 * @param translate converts a backend error into a storage error
 */
export function createBoundedRequestRunner(
  limits: HttpLimits,
  describeLocation: () => string,
  translate: (error: unknown, operation: string) => unknown,
): Request {
  const limiter = createAdaptiveLimiter(limits.requestsAtOnce, isThrottlingOrTimeoutError);
  return (operation, signal, bytes, work) =>
    limiter.run(async () => {
      signal?.throwIfAborted();
      const deadline = startDeadline(limits, bytes);
      const combinedSignal =
        signal === undefined ? deadline.signal : AbortSignal.any([signal, deadline.signal]);
      try {
        return await work(combinedSignal, deadline.extendForBytes);
      } catch (error) {
        signal?.throwIfAborted();
        if (error instanceof HttpError)
          throw toStorageError(error, `Could not ${operation} in ${describeLocation()}`);
        throw deadline.signal.aborted
          ? timeoutError(operation, describeLocation(), deadline.signal.reason)
          : translate(error, operation);
      } finally {
        deadline.clear();
      }
    }, signal);
}

/** The error names of a client-side and a server-side timeout. */
const TIMEOUT_NAMES: readonly unknown[] = ['TimeoutError', 'RequestTimeout'];

/**
 * Whether the error calls for lower concurrency. Besides explicit throttling, timeouts count: on a slow link,
 * concurrent requests share the bandwidth and would all time out on every retry.
 */
function isThrottlingOrTimeoutError(error: unknown): boolean {
  if (!(error instanceof StorageError)) return false;
  return (
    error.code === 'storage.throttled' || TIMEOUT_NAMES.includes((error.cause as Error | undefined)?.name)
  );
}

function timeoutError(operation: string, place: string, cause: unknown): StorageError {
  return new StorageError('storage.unreachable', `Could not ${operation} in ${place}: it took too long.`, {
    advice: 'Check that the server is up and the network is not overloaded.',
    retryable: true,
    cause,
  });
}

/** A request timeout that is extended as bytes are transferred. */
interface Deadline {
  readonly signal: AbortSignal;
  /**
   * Extends the timeout for this many bytes. Count bytes when they arrive, not when they are announced, or a
   * server could announce a huge body and stall the request indefinitely.
   */
  readonly extendForBytes: (bytes: number) => void;
  clear(): void;
}

function startDeadline(
  { baseMs: baseTimeoutMs, slowestBytesPerSecond }: HttpLimits,
  bytes: number,
): Deadline {
  const controller = new AbortController();
  let expiresAtMs = performance.now() + baseTimeoutMs;
  let timer: NodeJS.Timeout | undefined;
  function extendDeadline(extraBytes: number): void {
    expiresAtMs += (extraBytes / slowestBytesPerSecond) * 1000;
    clearTimeout(timer);
    timer = setTimeout(
      () => controller.abort(new DOMException('it took too long', 'TimeoutError')),
      expiresAtMs - performance.now(),
    );
  }
  extendDeadline(bytes);
  return { signal: controller.signal, extendForBytes: extendDeadline, clear: () => clearTimeout(timer) };
}

/**
 * A concurrency limit with additive increase and multiplicative decrease, as in TCP. It halves when the
 * server throttles, and grows by one after as many successes as the current limit.
 */
interface AdaptiveSlots {
  /**
   * Runs `work` when a slot is free.
   *
   * @throws the signal's reason if it is aborted while waiting, or the error of `work`
   */
  run<T>(work: () => Promise<T>, signal: AbortSignal | undefined): Promise<T>;
  /** The current limit. */
  readonly most: number;
}

/** @param asksToSlowDown whether an error should lower the limit */
export function createAdaptiveLimiter(
  maxRequests: number,
  asksToSlowDown: (error: unknown) => boolean,
): AdaptiveSlots {
  const requestSemaphore = new Semaphore(maxRequests);
  let successesSinceLimitChange = 0;
  /**
   * Counts how often the concurrency limit was reduced. Requests that started before the latest reduction do not affect
   * the limit again.
   */
  let limitReductionCount = 0;

  return {
    async run(work, signal) {
      const releaseSlot = await requestSemaphore.acquire({ signal });
      const reductionCountAtStart = limitReductionCount;
      try {
        const result = await work();
        if (reductionCountAtStart === limitReductionCount) successesSinceLimitChange += 1;
        if (
          requestSemaphore.capacity < maxRequests &&
          successesSinceLimitChange >= requestSemaphore.capacity
        ) {
          requestSemaphore.capacity += 1;
          successesSinceLimitChange = 0;
        }
        return result;
      } catch (error) {
        if (reductionCountAtStart === limitReductionCount && asksToSlowDown(error)) {
          limitReductionCount += 1;
          requestSemaphore.capacity = Math.max(1, Math.floor(requestSemaphore.capacity / 2));
          successesSinceLimitChange = 0;
        }
        throw error;
      } finally {
        releaseSlot();
      }
    },
    get most() {
      return requestSemaphore.capacity;
    },
  };
}

/** The server's clock, estimated from the `Date` headers of its responses. */
export interface ServerClock {
  /** Updates the estimate from a `Date` header. */
  updateFromDateHeader(date: string | undefined): void;
  /**
   * Server time minus local time in milliseconds. It is undefined before the first response, and between a jump of the local
   * clock and the next response.
   */
  readonly offset: number | undefined;
  /** The server's current time, by which locks expire. This is the local time until the first response. */
  now(): number;
}

/**
 * `Date` headers are truncated to whole seconds, so the largest observed offset is the most accurate. A much
 * smaller offset means that one of the clocks was adjusted.
 */
export function createServerClock(): ServerClock {
  let serverAheadMs: number | undefined;
  let wallMinusMonotonicMs = 0;
  const hasJumped = (): boolean => Math.abs(Date.now() - performance.now() - wallMinusMonotonicMs) > 1000;
  return {
    updateFromDateHeader(date) {
      const measuredServerAheadMs = Date.parse(date ?? '') - Date.now();
      if (Number.isNaN(measuredServerAheadMs)) return;
      if (hasJumped()) serverAheadMs = undefined;
      wallMinusMonotonicMs = Date.now() - performance.now();
      if (
        serverAheadMs === undefined ||
        measuredServerAheadMs > serverAheadMs ||
        measuredServerAheadMs < serverAheadMs - 2000
      )
        serverAheadMs = measuredServerAheadMs;
    },
    get offset() {
      return hasJumped() ? undefined : serverAheadMs;
    },
    now: () => Date.now() + (serverAheadMs ?? 0),
  };
}

/** @param sendAnyRequest gets a response with a `Date` header from the server. It is called only if `clock.offset` is undefined. */
export async function readServerTime(
  clock: ServerClock,
  sendAnyRequest: () => Promise<unknown>,
): Promise<Date> {
  if (clock.offset === undefined) await sendAnyRequest();
  if (clock.offset !== undefined) return new Date(clock.now());
  throw new StorageError('storage.bad-answer', 'The server does not report its time.', {
    advice: 'Check that the endpoint is correct.',
  });
}
