import { JobsError, orRedisError, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { withTimeout } from '@etcd-kloset/timing';
import { Inject, Injectable, type OnApplicationShutdown } from '@nestjs/common';

/** Injection token for the Redis connection that HTTP requests use. Its commands fail within seconds while Redis is unavailable. */
export const REDIS = Symbol('REDIS');

const PING_INTERVAL_MS = 1000;
/** Redis counts as unavailable after this many missed pings. A slow disk alone can cause one or two. */
const MAX_MISSED_PINGS = 3;

/** Pings Redis in the background, so that requests fail at once while it is unavailable instead of waiting for a timeout. */
@Injectable()
export class RedisMonitor implements OnApplicationShutdown {
  readonly #client: RedisHandle['client'];
  readonly #timer: NodeJS.Timeout;
  readonly #onReady = (): void => void this.#ping();
  /**
   * How long Redis has left pings unanswered. It counts intervals instead of elapsed time, so that a pause of this
   * process is not blamed on Redis.
   */
  #missedPingCount = 0;
  #wasReady = false;
  #isPinging = false;

  constructor(@Inject(REDIS) { client }: RedisHandle) {
    this.#client = client;
    this.#timer = setInterval(() => {
      this.#missedPingCount++;
      void this.#ping();
    }, PING_INTERVAL_MS);
    client.on('ready', this.#onReady);
  }

  /** Whether Redis is connected and answered a recent ping. */
  isAvailable(): boolean {
    return this.#client.status === 'ready' && this.#missedPingCount < MAX_MISSED_PINGS;
  }

  /** Runs work that needs Redis. @throws JobsError `redis.unreachable`, immediately if Redis is known to be unavailable */
  runIfAvailable<Result>(work: () => Promise<Result>): Promise<Result> {
    // Requests can arrive before the first connection is established.
    const isAwaitingFirstConnection = !this.#wasReady && this.#missedPingCount < MAX_MISSED_PINGS;
    return this.isAvailable() || isAwaitingFirstConnection
      ? orRedisError(work())
      : Promise.reject(redisUnavailableError());
  }

  onApplicationShutdown(): void {
    clearInterval(this.#timer);
    this.#client.off('ready', this.#onReady);
  }

  async #ping(): Promise<void> {
    if (this.#isPinging || this.#client.status !== 'ready') return;
    this.#isPinging = true;
    try {
      await this.#client.ping();
      this.#missedPingCount = 0;
      this.#wasReady = true;
    } catch {
      // The connection logs its own errors.
    } finally {
      this.#isPinging = false;
    }
  }
}

export function redisUnavailableError(): JobsError {
  return new JobsError('redis.unreachable', 'Redis is unavailable.', {
    advice: 'Try again soon. Check that Redis runs and that its address is right.',
    retryable: true,
  });
}

const TIMEOUT_MS = 6000;

/**
 * Puts a timeout on work whose connection would otherwise wait for Redis indefinitely. @throws JobsError
 * `redis.unreachable`
 */
export async function withRedisTimeout<Result>(
  work: Promise<Result>,
  timeoutMs = TIMEOUT_MS,
): Promise<Result> {
  return withTimeout(work, timeoutMs, redisUnavailableError);
}
