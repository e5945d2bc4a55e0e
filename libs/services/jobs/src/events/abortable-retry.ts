import { setTimeout as sleep } from 'node:timers/promises';
import { unlessAborted } from '@etcd-kloset/timing';
import { toRedisError } from '../redis/redis-errors.ts';

const RETRY_MS = 250;
/** Errors that are temporary: Redis is unavailable or rejects writes. */
const TEMPORARY_CODES: readonly (string | undefined)[] = [
  'redis.unreachable',
  'redis.read-only',
  'redis.tls',
  'redis.full',
];

/**
 * Runs `work` and retries it while Redis is unavailable or full. Returns `undefined` if `signal` is aborted
 * before it succeeds.
 */
export async function retryUntilAborted<Result>(
  signal: AbortSignal,
  work: () => Promise<Result>,
): Promise<Result | undefined> {
  while (!signal.aborted) {
    try {
      return await work();
    } catch (error) {
      if (isAborted(signal)) return undefined;
      const redisError = toRedisError(error);
      if (!TEMPORARY_CODES.includes(redisError?.code)) throw redisError ?? error;
      await sleep(RETRY_MS, undefined, { signal }).catch(() => undefined);
    }
  }
  return undefined;
}

/**
 * Returns the result of `work`, or `undefined` as soon as `signal` is aborted. This is needed because a
 * command may never settle: ioredis drops it if the client is disconnected between two reconnection attempts.
 */
export async function undefinedOnAbort<Result>(
  signal: AbortSignal,
  work: Promise<Result>,
): Promise<Result | undefined> {
  try {
    return await unlessAborted(work, signal);
  } catch (error) {
    if (isAborted(signal)) return undefined;
    throw error;
  }
}

/** Reads the flag through a function, so that TypeScript does not narrow it across an `await`. */
function isAborted(signal: AbortSignal): boolean {
  return signal.aborted;
}
