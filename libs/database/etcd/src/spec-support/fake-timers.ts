import { jest } from '@jest/globals';

/**
 * Freezes `setTimeout` until `jest.useRealTimers()`, so that a busy machine cannot trigger the client's
 * timeouts. Sockets and Node's internal timers keep running.
 */
export function freezeTimers(): void {
  jest.useFakeTimers({
    doNotFake: [
      'Date',
      'hrtime',
      'nextTick',
      'queueMicrotask',
      'setImmediate',
      'clearImmediate',
      'setInterval',
      'clearInterval',
    ],
  });
}

/** Advances the frozen timers quickly until `work` settles. */
export async function fastForward<Result>(work: Promise<Result>): Promise<Result> {
  const clock = setInterval(() => jest.advanceTimersByTime(250), 5);
  try {
    return await work;
  } finally {
    clearInterval(clock);
  }
}
