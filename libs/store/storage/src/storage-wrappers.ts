import { setTimeout as sleepFor } from 'node:timers/promises';
import { exponentialDelayMs, unlessAborted } from '@etcd-kloset/timing';
import {
  type ColdObjects,
  type ListOptions,
  type ObjectInfo,
  type ObjectLock,
  type ObjectVersions,
  type RequestOptions,
  type Storage,
} from './storage.ts';
import { isStorageError, StorageError } from './storage-error.ts';

/** Intercepts one request. It can choose the target storage, change the options, retry or count. */
type Interceptor = <T>(
  operation: Exclude<Operation, 'open'>,
  options: RequestOptions,
  send: (storage: Storage, options: RequestOptions) => Promise<T>,
) => Promise<T>;

/** The properties of a storage that a wrapper passes through. */
type StorageTraits = Pick<
  Storage,
  | 'url'
  | 'asOf'
  | 'capabilities'
  | 'server'
  | 'cold'
  | 'lock'
  | 'versions'
  | 'lifecycle'
  | 'removeEmptyFolder'
>;

/**
 * Builds a storage wrapper that routes every request through `intercept`.
 *
 * @param getTraits returns the current underlying storage, whose features may only be known after it is
 * opened
 * @param ownMethods methods that the wrapper implements itself. `list` is not a single request, and `close` differs
 * between wrappers.
 */
export function wrapStorage(
  getTraits: () => StorageTraits,
  intercept: Interceptor,
  ownMethods: Pick<Storage, 'list' | 'close'> & Partial<Pick<Storage, 'put' | 'get' | 'stat' | 'delete'>>,
): Storage {
  return {
    get url() {
      return getTraits().url;
    },
    get capabilities() {
      return getTraits().capabilities;
    },
    get asOf() {
      return getTraits().asOf;
    },
    get server() {
      return getTraits().server;
    },
    get cold() {
      const { cold: coldStorageApi } = getTraits();
      return coldStorageApi && interceptColdStorageRequests(coldStorageApi, intercept);
    },
    get lock() {
      const { lock } = getTraits();
      return lock && interceptLockRequests(lock, intercept);
    },
    get versions() {
      const { versions } = getTraits();
      return versions && interceptVersionRequests(versions, intercept);
    },
    get lifecycle() {
      return (
        getTraits().lifecycle && {
          readRules: (options = {}) =>
            intercept('stat', options, (targetStorage, requestOptions) =>
              targetStorage.lifecycle!.readRules(requestOptions),
            ),
        }
      );
    },
    get removeEmptyFolder(): Storage['removeEmptyFolder'] {
      return (
        getTraits().removeEmptyFolder &&
        ((prefix, options = {}) =>
          intercept('delete', options, async (targetStorage, requestOptions) =>
            targetStorage.removeEmptyFolder?.(prefix, requestOptions),
          ))
      );
    },
    put: (name, parts, options = {}) =>
      intercept('put', options, (targetStorage, requestOptions) =>
        targetStorage.put(name, parts, requestOptions),
      ),
    get: (name, range, options = {}) =>
      intercept('get', options, (targetStorage, requestOptions) =>
        targetStorage.get(name, range, { ...options, ...requestOptions }),
      ),
    stat: (name, options = {}) =>
      intercept('stat', options, (targetStorage, requestOptions) => targetStorage.stat(name, requestOptions)),
    folders: (prefix, options = {}) =>
      intercept('folders', options, (targetStorage, requestOptions) =>
        targetStorage.folders(prefix, requestOptions),
      ),
    delete: (name, options = {}) =>
      intercept('delete', options, (targetStorage, requestOptions) =>
        targetStorage.delete(name, { ...options, ...requestOptions }),
      ),
    now: () => intercept('now', {}, (targetStorage) => targetStorage.now()),
    ...ownMethods,
  };
}

function interceptColdStorageRequests(cold: ColdObjects, intercept: Interceptor): ColdObjects {
  return {
    chunkClass: cold.chunkClass,
    staysThawed: cold.staysThawed,
    isAlwaysReadableClass: (storageClass) => cold.isAlwaysReadableClass(storageClass),
    getRetrievalState: (name, options = {}) =>
      intercept('stat', options, (targetStorage, requestOptions) =>
        targetStorage.cold!.getRetrievalState(name, { ...options, ...requestOptions }),
      ),
    thaw: (name, parameters, options = {}) =>
      intercept('thaw', options, (targetStorage, requestOptions) =>
        targetStorage.cold!.thaw(name, parameters, { ...options, ...requestOptions }),
      ),
  };
}

function interceptLockRequests(lock: ObjectLock, intercept: Interceptor): ObjectLock {
  return {
    get requestedTerms() {
      return lock.requestedTerms;
    },
    requestTerms: (terms) => lock.requestTerms(terms),
    verifyEnforcement: (options = {}) =>
      intercept('lock', options, (targetStorage, requestOptions) =>
        targetStorage.lock!.verifyEnforcement(requestOptions),
      ),
    getLock: (name, options = {}) =>
      intercept('stat', options, (targetStorage, requestOptions) =>
        targetStorage.lock!.getLock(name, requestOptions),
      ),
    extend: (name, until, options = {}) =>
      intercept('lock', options, (targetStorage, requestOptions) =>
        targetStorage.lock!.extend(name, until, { ...options, ...requestOptions }),
      ),
  };
}

function interceptVersionRequests(
  { removed, history, putOver }: ObjectVersions,
  intercept: Interceptor,
): ObjectVersions {
  return {
    list: (name, options = {}) =>
      intercept('list', options, (targetStorage, requestOptions) =>
        targetStorage.versions!.list(name, requestOptions),
      ),
    get: (name, version, options = {}) =>
      intercept('get', options, (targetStorage, requestOptions) =>
        targetStorage.versions!.get(name, version, { ...options, ...requestOptions }),
      ),
    removed:
      removed &&
      ((prefix, options = {}) =>
        intercept('list', options, (targetStorage, requestOptions) =>
          targetStorage.versions!.removed!(prefix, { ...options, ...requestOptions }),
        )),
    history:
      history &&
      ((prefix, options = {}) =>
        intercept('list', options, (targetStorage, requestOptions) =>
          targetStorage.versions!.history!(prefix, { ...options, ...requestOptions }),
        )),
    putOver:
      putOver &&
      ((name, bytes, options = {}) =>
        intercept('put', options, (targetStorage, requestOptions) =>
          targetStorage.versions!.putOver!(name, bytes, requestOptions),
        )),
  };
}

/**
 * Wraps a storage so that retryable errors are retried with exponential back-off and full jitter, which keeps
 * clients that failed together from retrying together.
 *
 * The final error has the code of the last failure, and that failure as its cause. An interrupted listing
 * resumes after the last object it yielded.
 */
export function withRetry(storage: Storage, policy: RetryPolicy = {}): Storage {
  const runWithRetry = createRetryRunner(policy);

  return wrapStorage(
    () => storage,
    (operation, options, send) =>
      runWithRetry(operation, options, (requestOptions) => send(storage, requestOptions)),
    {
      async put(name, parts, options = {}) {
        let triesMade = 1;
        const outcome = await runWithRetry('put', options, (requestOptions, attempts) => {
          triesMade = attempts;
          return storage.put(name, parts, requestOptions);
        });
        if (outcome === 'created' || triesMade === 1) return outcome;
        // An earlier attempt may have stored the object and only lost the response. Compare the bytes to find
        // out.
        return (await storedObjectHasSameBytes(name, parts, options)) ? 'created' : 'exists';
      },
      list: (prefix, options = {}) => listWithRetry(prefix, options),
      close: () => storage.close(),
    },
  );

  async function storedObjectHasSameBytes(
    name: string,
    parts: Uint8Array | readonly Uint8Array[],
    options: RequestOptions,
  ): Promise<boolean> {
    const uploadedParts = parts instanceof Uint8Array ? [parts] : parts;
    const uploadedSizeBytes = uploadedParts.reduce((sum, part) => sum + part.byteLength, 0);
    const info = await runWithRetry('stat', options, (requestOptions) => storage.stat(name, requestOptions));
    if (info?.size !== uploadedSizeBytes) return false;
    const storedBytes = await runWithRetry('get', options, (requestOptions) =>
      storage.get(name, undefined, { ...requestOptions, maxBytes: uploadedSizeBytes }),
    ).catch((error: unknown) => {
      // An object in cold storage cannot be compared. "exists" is still a correct answer.
      if (isStorageError(error) && error.code === 'storage.frozen') return undefined;
      throw error;
    });
    if (storedBytes === undefined) return false;
    let offset = 0;
    return uploadedParts.every((part) => {
      const isSame = storedBytes.subarray(offset, offset + part.byteLength).equals(part);
      offset += part.byteLength;
      return isSame;
    });
  }

  async function* listWithRetry(prefix: string, options: ListOptions): AsyncGenerator<ObjectInfo> {
    let listingIterator: AsyncIterator<ObjectInfo> | undefined;
    let lastYieldedName: string | undefined;
    // Each object has its own retry loop, so progress resets the back-off and the retry timeout.
    const readNextObject = (): Promise<IteratorResult<ObjectInfo>> =>
      runWithRetry('list', options, async (requestOptions) => {
        listingIterator ??= storage
          .list(prefix, { ...options, ...requestOptions, after: lastYieldedName ?? options.after })
          [Symbol.asyncIterator]();
        try {
          return await listingIterator.next();
        } catch (error) {
          listingIterator = undefined;
          throw error;
        }
      });
    try {
      for (
        let iteratorResult = await readNextObject();
        iteratorResult.done !== true;
        iteratorResult = await readNextObject()
      ) {
        lastYieldedName = iteratorResult.value.name;
        yield iteratorResult.value;
      }
    } finally {
      await listingIterator?.return?.();
    }
  }
}

export const DEFAULT_RETRY_TIMEOUT_MS = 300_000;

export interface RetryPolicy {
  /** The upper bound of the first pause, in milliseconds. It doubles after each failure. Default: 200. */
  readonly firstPauseMs?: number;
  /** The maximum pause between attempts, in milliseconds. Default: 30,000. */
  readonly longestPauseMs?: number;
  /** The retry timeout in milliseconds: no attempt starts later than this after the first. Default: 300,000. */
  readonly giveUpAfterMs?: number;
  /** Aborts all requests and pauses, in addition to each request's own signal. */
  readonly signal?: AbortSignal;
  /** Called before each pause, for logging and for writers that reduce their rate. */
  readonly onRetry?: (failure: RetriedFailure) => void;
  /** Returns a random number between 0 and 1. Tests can replace it. Default: Math.random. */
  readonly random?: () => number;
  /** Returns a monotonic time in milliseconds. Tests can replace it. Default: performance.now. */
  readonly clock?: () => number;
  /** Waits between attempts. Tests can replace it. Default: a timer. */
  readonly sleep?: (ms: number, signal: AbortSignal | undefined) => Promise<void>;
}

export interface RetriedFailure {
  readonly operation: Operation;
  readonly error: StorageError;
  /** The number of attempts so far. */
  readonly tries: number;
  readonly pauseMs: number;
}

type Operation = 'open' | 'put' | 'get' | 'stat' | 'list' | 'folders' | 'delete' | 'now' | 'thaw' | 'lock';

/**
 * Repeats a request until it succeeds, fails permanently or reaches the retry timeout. The request receives
 * the combined signal and the attempt number, starting at 1.
 */
type Retrying = <T>(
  operation: Operation,
  options: RequestOptions,
  request: (options: RequestOptions, attempts: number) => Promise<T>,
) => Promise<T>;

export function createRetryRunner({
  firstPauseMs = 200,
  longestPauseMs = 30_000,
  giveUpAfterMs = DEFAULT_RETRY_TIMEOUT_MS,
  signal: policySignal,
  onRetry,
  random = Math.random,
  clock: getMonotonicMs = () => performance.now(),
  sleep = async (ms, signal) => sleepFor(ms, undefined, { signal }),
}: RetryPolicy): Retrying {
  return async (operation, options, request) => {
    const signal = combineSignals(policySignal, options.signal);
    const startedAt = getMonotonicMs();
    for (let attempts = 1; ; attempts += 1) {
      signal?.throwIfAborted();
      try {
        return await request({ signal }, attempts);
      } catch (error) {
        if (!isStorageError(error) || !error.retryable) throw error;
        const pauseMs = random() * exponentialDelayMs(firstPauseMs, longestPauseMs, attempts);
        if (getMonotonicMs() - startedAt + pauseMs > giveUpAfterMs)
          throw retriesExhaustedError(error, attempts);
        onRetry?.({ operation, error, tries: attempts, pauseMs });
        await abortableSleep(sleep, pauseMs, signal);
      }
    }
  };
}

/** Sleeps, and on abort throws the signal's reason instead of the timer's own AbortError. */
async function abortableSleep(
  sleep: NonNullable<RetryPolicy['sleep']>,
  ms: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  try {
    await sleep(ms, signal);
  } catch (error) {
    signal?.throwIfAborted();
    throw error;
  }
}

function retriesExhaustedError(error: StorageError, attempts: number): StorageError {
  if (attempts === 1) return error;
  return new StorageError(error.code, `${error.message} (Tried ${attempts} times.)`, {
    advice: error.advice,
    retryable: true,
    context: { ...error.context, tries: attempts },
    cause: error,
  });
}

function combineSignals(
  first: AbortSignal | undefined,
  second: AbortSignal | undefined,
): AbortSignal | undefined {
  if (first === undefined || first === second) return second;
  return second === undefined ? first : AbortSignal.any([first, second]);
}

/** Wraps a storage so that aborting `signal` rejects every request with the signal's reason. */
export function withSignal(storage: Storage, signal: AbortSignal): Storage {
  const withCombinedSignal = <T extends RequestOptions>(options: T): T => ({
    ...options,
    signal: combineSignals(signal, options.signal),
  });
  return wrapStorage(
    () => storage,
    (operation, options, send) => {
      const pendingSend = send(storage, withCombinedSignal(options));
      // `now` takes no signal, so stop waiting for it instead.
      return operation === 'now' ? unlessAborted(pendingSend, signal) : pendingSend;
    },
    {
      list: (prefix, options = {}) => storage.list(prefix, withCombinedSignal(options)),
      close: () => storage.close(),
    },
  );
}

/** Wraps a storage so that `close` waits for running operations and rejects new ones. */
export function withCloseGuard(storage: Storage): Storage {
  const runningRequests = new Set<Promise<unknown>>();
  let isClosed = false;
  const requireOpen = (): void => {
    if (isClosed)
      throw new StorageError('storage.closed', `${storage.url} is closed and accepts no further requests.`);
  };
  return wrapStorage(
    () => storage,
    async (_operation, options, send) => {
      requireOpen();
      const runningRequest = send(storage, options);
      runningRequests.add(runningRequest);
      try {
        return await runningRequest;
      } finally {
        runningRequests.delete(runningRequest);
      }
    },
    {
      async *list(prefix, options) {
        requireOpen();
        yield* storage.list(prefix, options);
      },
      async close() {
        isClosed = true;
        await Promise.allSettled(runningRequests);
        await storage.close();
      },
    },
  );
}
