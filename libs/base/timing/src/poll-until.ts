import { unlessAborted } from './timeouts.ts';

const DEFAULT_INTERVAL_MS = 100;

/** Returns `false` or `undefined` while the condition does not hold. Any other value is the result. */
export type Probe<Result> = () => Promise<Result | false | undefined> | Result | false | undefined;

export interface PollOptions {
  /** The pause between two probes, in milliseconds. Default: 100. */
  readonly intervalMs?: number;
  /** Ends the wait with the signal's reason. A running probe is not interrupted. */
  readonly signal?: AbortSignal | undefined;
}

export interface PollTimeout<Fallback> {
  readonly timeoutMs: number;
  /** Throws the caller's error, or returns the result for a timeout. */
  readonly onTimeout: () => Fallback | Promise<Fallback>;
}

/**
 * Calls `probe` at once, and again after each pause, until it has a result. An error of the probe ends the wait.
 *
 * The last probe starts after the timeout has passed, so a slow probe or a paused process cannot cause a timeout
 * for a condition that came true in time.
 */
export function pollUntil<Result, Fallback = never>(
  probe: Probe<Result>,
  options: PollOptions & PollTimeout<Fallback>,
): Promise<Result | Fallback>;
export function pollUntil<Result>(
  probe: Probe<Result>,
  options?: PollOptions & { readonly timeoutMs?: never },
): Promise<Result>;
export async function pollUntil(
  probe: Probe<unknown>,
  options: PollOptions & Partial<PollTimeout<unknown>> = {},
): Promise<unknown> {
  const { intervalMs = DEFAULT_INTERVAL_MS, timeoutMs = Infinity, signal, onTimeout } = options;
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    signal?.throwIfAborted();
    const isLastProbe = performance.now() >= deadlineMs;
    const result = await probe();
    if (result !== false && result !== undefined) return result;
    if (isLastProbe) return onTimeout?.();
    await sleepUnlessAborted(Math.max(0, Math.min(intervalMs, deadlineMs - performance.now())), signal);
  }
}

/** The web console imports this library, so it cannot use Node's `timers/promises`. */
async function sleepUnlessAborted(ms: number, signal: AbortSignal | undefined): Promise<void> {
  const pauseEndDeferred = Promise.withResolvers<undefined>();
  const timer = setTimeout(() => pauseEndDeferred.resolve(undefined), ms);
  try {
    await unlessAborted(pauseEndDeferred.promise, signal);
  } finally {
    clearTimeout(timer);
  }
}
