import { type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type Principal, BOOT, type Boot } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { type Request, type Response } from 'express';
import { RateLimiterMemory, RateLimiterRedis, RateLimiterRes } from 'rate-limiter-flexible';
import { ApiError } from '../api-error.ts';
import { RedisMonitor, REDIS } from '../redis/redis-monitor.ts';

const MINUTE_S = 60;

/**
 * Limits requests per minute. Replicas share their counters in Redis, and count locally while it is
 * unavailable.
 */
@Injectable()
export class RateLimitService {
  readonly #requestsPerMinute: number;
  readonly #consumeForCaller: ReturnType<typeof createLimiter>;
  readonly #consumeForAddress: ReturnType<typeof createLimiter>;

  constructor(
    @Inject(BOOT) { config }: Boot,
    @Inject(REDIS) redis: RedisHandle,
    @Inject(RedisMonitor) redisMonitor: RedisMonitor,
  ) {
    const { requestsPerMinute, unauthenticatedPerMinute } = config.api.rateLimit;
    this.#requestsPerMinute = requestsPerMinute;
    this.#consumeForCaller = createLimiter('key', requestsPerMinute, redis, redisMonitor);
    this.#consumeForAddress = createLimiter('address', unauthenticatedPerMinute, redis, redisMonitor);
  }

  /** Counts an unauthenticated request against its address. @throws ApiError `http.too-many` */
  async chargeAddress(request: Request): Promise<void> {
    await this.#consumeForAddress(request.ip ?? 'unknown');
  }

  /**
   * Counts a request against its caller, and sets the `RateLimit-*` headers. @throws ApiError `http.too-many`
   */
  async chargeCaller({ name }: Pick<Principal, 'name'>, response: Response): Promise<void> {
    const { remainingPoints, msBeforeNext } = await this.#consumeForCaller(name);
    response.set({
      'RateLimit-Limit': String(this.#requestsPerMinute),
      'RateLimit-Remaining': String(remainingPoints),
      'RateLimit-Reset': String(Math.ceil(msBeforeNext / 1000)),
    });
  }
}

function createLimiter(kind: string, points: number, redis: RedisHandle, redisMonitor: RedisMonitor) {
  const limiterOptions = { points, duration: MINUTE_S };
  const localLimiter = new RateLimiterMemory(limiterOptions);
  const sharedLimiter = new RateLimiterRedis({
    ...limiterOptions,
    storeClient: redis.client,
    keyPrefix: `${redis.prefix}:rate-limit:${kind}`,
    // Callers over the limit are rejected without a Redis command.
    inMemoryBlockOnConsumed: points,
    insuranceLimiter: localLimiter,
  });
  return async (callerOrAddress: string): Promise<RateLimiterRes> => {
    try {
      return await (redisMonitor.isAvailable() ? sharedLimiter : localLimiter).consume(callerOrAddress);
    } catch (error) {
      if (error instanceof RateLimiterRes) throw rateLimitError(points, Math.ceil(error.msBeforeNext / 1000));
      throw error;
    }
  };
}

function rateLimitError(points: number, retryAfterSeconds: number): ApiError {
  return new ApiError('http.too-many', `Rate limit exceeded: more than ${points} requests per minute.`, {
    advice: 'Wait for the time in Retry-After. To watch a backup without polling, use GET /v1/events.',
    retryAfterSeconds: Math.max(1, retryAfterSeconds),
  });
}
