import { setTimeout as sleep } from 'node:timers/promises';
import { toRedisError } from '@etcd-kloset/jobs/internal';
import { type Logger } from '../logs/logger.ts';

/** A background task. */
export interface Background {
  /** Resolves when the task has released its resources. */
  stop(): Promise<void>;
}

interface BackgroundOptions {
  /** The loop's name in log messages. */
  readonly name: string;
  readonly log: Logger;
  /** The pause between the end of one round and the start of the next. */
  readonly everyMs: number;
}

const MIN_PAUSE_AFTER_ERROR_MS = 1000;

export interface Rounds extends Background {
  /** Starts the next round now, or right after the current one. */
  wake(): void;
}

/**
 * Runs `work` repeatedly, never concurrently. An error ends only the current round, and is logged once while
 * it stays the same.
 */
export function startBackgroundLoop(
  { name, log, everyMs }: BackgroundOptions,
  work: (signal: AbortSignal) => Promise<void>,
): Rounds {
  const stopController = new AbortController();
  const { signal } = stopController;
  let isWoken = false;
  let pauseController = new AbortController();
  const runLoop = async (): Promise<void> => {
    let lastErrorMessage: string | undefined;
    while (!signal.aborted) {
      let pauseMs = everyMs;
      try {
        await work(signal);
        if (lastErrorMessage !== undefined) log.info('A background task has recovered.', { task: name });
        lastErrorMessage = undefined;
      } catch (caughtError) {
        if (isStopped(signal)) return;
        const error = toRedisError(caughtError) ?? caughtError;
        const message = error instanceof Error ? error.message : String(error);
        if (message !== lastErrorMessage)
          log.warn('A background task failed and will be retried.', { task: name, error });
        lastErrorMessage = message;
        pauseMs = Math.max(everyMs, MIN_PAUSE_AFTER_ERROR_MS);
      }
      if (!isWoken)
        await sleep(pauseMs, undefined, { signal: pauseController.signal }).catch(() => undefined);
      isWoken = false;
      pauseController = new AbortController();
    }
  };
  const runningLoop = runLoop();
  return {
    wake() {
      isWoken = true;
      pauseController.abort();
    },
    async stop() {
      stopController.abort();
      pauseController.abort();
      await runningLoop;
    },
  };
}

/** A function call stops TypeScript from narrowing `aborted` across an await. */
function isStopped(signal: AbortSignal): boolean {
  return signal.aborted;
}

const CHECK_INTERVAL_MS = 1000;

/**
 * Runs work that can be cancelled from outside. `check` runs before it and then once a second. If `check`
 * throws, the work's signal is aborted and that error is thrown.
 *
 * @param signal the job's own signal, for a lost lock or a shutdown
 */
export async function runWithCancellationCheck<Result>(
  check: () => Promise<void>,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  signal.throwIfAborted();
  await check();
  const cancelController = new AbortController();
  let isPolling = false;
  const pollForCancellation = async (): Promise<void> => {
    // Skip this poll if the previous one is still running, so that checks do not pile up while Redis is unavailable.
    if (isPolling) return;
    isPolling = true;
    try {
      await check();
    } catch (error) {
      if (toRedisError(error) === undefined) cancelController.abort(error);
    } finally {
      isPolling = false;
    }
  };
  const timer = setInterval(() => void pollForCancellation(), CHECK_INTERVAL_MS);
  const combinedSignal = AbortSignal.any([signal, cancelController.signal]);
  try {
    return await work(combinedSignal);
  } catch (error) {
    // An aborted client wraps the reason in its own error, so unwrap it.
    throw combinedSignal.aborted && error instanceof Error && error.cause === combinedSignal.reason
      ? combinedSignal.reason
      : error;
  } finally {
    clearInterval(timer);
  }
}
