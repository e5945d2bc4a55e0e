import { type RedisHandle } from '@etcd-kloset/jobs/internal';
import { BOOT, type Boot } from '@etcd-kloset/platform';
import { DAY_MS } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { type RateLimiterAbstract, RateLimiterMemory, RateLimiterRedis } from 'rate-limiter-flexible';
import { ApiError } from '../api-error.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';

const BYTES_PER_WRITE = 10 * 1024;

export interface Write {
  /** Each kind has its own quota, so that a script that floods one of them does not block the others. */
  readonly kind: 'audit entries' | 'backup requests' | 'changes' | 'new clusters';
  /** The name of the API key or user. */
  readonly caller: string;
  /** Undefined for `new clusters`. */
  readonly cluster?: string | undefined;
  /** How many writes it counts as. Default: 1. */
  readonly cost?: number | undefined;
}

/**
 * Limits what a caller adds to the stores and to Redis in a day. Replicas share their counters in Redis, and count
 * locally while it is unavailable.
 */
@Injectable()
export class WriteQuotaService {
  readonly #writesPerDay: number;
  readonly #getLimiter: () => RateLimiterAbstract;

  constructor(
    @Inject(BOOT) { config }: Boot,
    @Inject(REDIS) { client, prefix }: RedisHandle,
    @Inject(RedisMonitor) redisMonitor: RedisMonitor,
  ) {
    this.#writesPerDay = config.api.quotas.writesPerDay;
    const options = { points: this.#writesPerDay, duration: DAY_MS / 1000 };
    const local = new RateLimiterMemory(options);
    const keyPrefix = `${prefix}:rate-limit:writes`;
    const shared = new RateLimiterRedis({
      ...options,
      storeClient: client,
      keyPrefix,
      insuranceLimiter: local,
    });
    this.#getLimiter = () => (redisMonitor.isAvailable() ? shared : local);
  }

  /** Runs a write that the quota allows. One that fails costs nothing. @throws ApiError `auth.over-quota` */
  spend<Result>(write: Write, work: () => Promise<Result>): Promise<Result> {
    return this.spendOrElse(write, work, (renewsAt) => Promise.reject(this.#overQuotaError(write, renewsAt)));
  }

  async spendOrElse<Result>(
    { kind, caller, cluster, cost = 1 }: Write,
    work: () => Promise<Result>,
    onOverQuota: (renewsAt: Date) => Promise<Result>,
  ): Promise<Result> {
    const limiter = this.#getLimiter();
    const key = JSON.stringify([kind, caller, cluster]);
    const { consumedPoints, msBeforeNext } = await limiter.penalty(key, cost);
    if (consumedPoints > this.#writesPerDay) {
      await limiter.reward(key, cost);
      return onOverQuota(new Date(Date.now() + msBeforeNext));
    }
    try {
      return await work();
    } catch (error) {
      // The error may be an outage of Redis, whose answer must not wait for another command.
      void this.#getLimiter()
        .reward(key, cost)
        .catch(() => undefined);
      throw error;
    }
  }

  #overQuotaError({ kind, cluster, cost = 1 }: Write, renewsAt: Date): ApiError {
    const scope = cluster === undefined ? '' : ` for the cluster ${JSON.stringify(cluster)}`;
    return new ApiError(
      'auth.over-quota',
      `This request would exceed your key's quota of ${this.#writesPerDay} ${kind} a day${scope}.${cost === 1 ? '' : ` It counts as ${cost}.`}`,
      {
        advice: `Use another key, or wait until ${renewsAt.toISOString()}. The platform team can raise api.quotas.writesPerDay.`,
      },
    );
  }
}

/** Returns the {@link Write.cost} of storing some content as JSON, together with `extraBytes`. */
export function computeWriteCost(content: object, extraBytes = 0): number {
  return Math.ceil((Buffer.byteLength(JSON.stringify(content)) + extraBytes) / BYTES_PER_WRITE);
}
