/*
 * These functions stop waiting for an operation, but do not stop the operation. The caller must cancel it if necessary.
 * If it fails later, that failure is ignored.
 */

/** Returns the result of `work`, or throws the signal's reason as soon as the signal is aborted. */
export async function unlessAborted<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return work;
  work.catch(() => undefined);
  signal.throwIfAborted();
  const abortDeferred = Promise.withResolvers<never>();
  const onAbort = (): void => {
    abortDeferred.reject(signal.reason);
  };
  signal.addEventListener('abort', onAbort, { once: true });
  try {
    return await Promise.race([work, abortDeferred.promise]);
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
}

/** Returns the result of `work`, or throws the error from `createTimeoutError` after `ms` milliseconds. */
export async function withTimeout<T>(
  work: Promise<T>,
  ms: number,
  createTimeoutError: (ms: number) => Error,
): Promise<T> {
  return withTimeoutOr(work, ms, () => {
    throw createTimeoutError(ms);
  });
}

/** Returns the result of `work`, or the result of `fallback` after `ms` milliseconds. */
export async function withTimeoutOr<T, Other>(
  work: Promise<T>,
  ms: number,
  fallback: () => Other,
): Promise<T | Other> {
  work.catch(() => undefined);
  const timeoutDeferred = Promise.withResolvers<typeof TIMED_OUT>();
  const timer = setTimeout(() => timeoutDeferred.resolve(TIMED_OUT), ms);
  try {
    const raceResult = await Promise.race([work, timeoutDeferred.promise]);
    return raceResult === TIMED_OUT ? fallback() : raceResult;
  } finally {
    clearTimeout(timer);
  }
}
const TIMED_OUT = Symbol('late');
