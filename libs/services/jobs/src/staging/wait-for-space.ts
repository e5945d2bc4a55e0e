import { setTimeout as sleep } from 'node:timers/promises';
import { isJobsError } from '../errors.ts';

const SHORTEST_MS = 5;
const LONGEST_MS = 100;

/**
 * Calls `tryReserve` until it returns true, at growing intervals of up to 100 ms. On abort, even while Redis is
 * unresponsive, it calls `leaveWaitingLists` and throws the signal's reason.
 *
 * @param fullRedisTimeoutMs how long to wait for a full Redis; giving up means that etcd is read again
 */
export async function waitForSpace(
  tryReserve: () => Promise<boolean>,
  leaveWaitingLists: () => Promise<unknown>,
  signal: AbortSignal,
  fullRedisTimeoutMs: number,
): Promise<void> {
  signal.throwIfAborted();
  const { promise: abortPromise, reject } = Promise.withResolvers<never>();
  const onAbort = (): void => reject(signal.reason as Error);
  signal.addEventListener('abort', onAbort, { once: true });
  // Prevent an unhandled rejection if the abort comes while nothing awaits this promise.
  abortPromise.catch(() => undefined);
  let redisFullSince: number | undefined;
  try {
    for (let delayMs = SHORTEST_MS; ; delayMs = Math.min(LONGEST_MS, delayMs * 1.5)) {
      try {
        if (await Promise.race([tryReserve(), abortPromise])) return;
        redisFullSince = undefined;
      } catch (error) {
        if (signal.aborted || !isJobsError(error) || error.code !== 'redis.full') throw error;
        redisFullSince ??= Date.now();
        if (Date.now() - redisFullSince > fullRedisTimeoutMs) throw error;
      }
      await Promise.race([sleep(delayMs * (0.5 + Math.random() / 2)), abortPromise]);
    }
  } catch (error) {
    // A failure is harmless, because the writer's place in the waiting list expires after a few seconds anyway.
    if (signal.aborted) leaveWaitingLists().catch(() => undefined);
    throw error;
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
}
