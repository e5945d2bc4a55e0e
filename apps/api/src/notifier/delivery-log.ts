import {
  toJobFailure,
  formatFailure,
  type JobFailure,
  keys,
  orRedisError,
  parseFailedReason,
  type RedisHandle,
} from '@etcd-kloset/jobs/internal';
import { type Channel } from '@etcd-kloset/notify';

export interface DeliveryStatus {
  readonly lastSuccessAt: string | undefined;
  /** Present if the most recent attempt failed. */
  readonly error: (JobFailure & { readonly at: string }) | undefined;
}

const KEEP_MS = 90 * 24 * 3_600_000;

/** The result of the most recent delivery to each webhook, shared by all replicas. */
export class DeliveryLog {
  readonly #redis: RedisHandle;

  constructor(redis: RedisHandle) {
    this.#redis = redis;
  }

  /**
   * Makes the attempt and records its result. A warning of the channel is recorded like a failure, so that it opens a problem.
   * Nothing is recorded if `signal` aborts the attempt.
   */
  async runAndRecord(
    webhook: string,
    channel: Channel,
    attempt: () => Promise<void>,
    signal?: AbortSignal,
  ): Promise<void> {
    try {
      await attempt();
    } catch (error) {
      if (signal?.aborted !== true) this.record(webhook, { error });
      throw error;
    }
    this.record(webhook, channel.warning && { error: channel.warning });
  }

  /** Records the result of an attempt. */
  record(webhook: string, failure: { readonly error: unknown } | undefined): void {
    const now = new Date().toISOString();
    this.#writeStatusIgnoringErrors(
      webhook,
      failure === undefined
        ? { lastSuccessAt: now, reason: '' }
        : { failedAt: now, reason: formatFailure(toJobFailure(failure.error)) },
    );
  }

  async readStatus(webhook: string): Promise<DeliveryStatus> {
    const {
      lastSuccessAt,
      failedAt,
      reason: serializedFailure,
    } = await orRedisError(this.#redis.client.hgetall(this.#buildKey(webhook)));
    return {
      lastSuccessAt,
      error: serializedFailure ? { ...parseFailedReason(serializedFailure), at: failedAt! } : undefined,
    };
  }

  /** Errors of Redis are not thrown, because the caller would then send a delivered message again. */
  #writeStatusIgnoringErrors(webhook: string, fields: Readonly<Record<string, string>>): void {
    const key = this.#buildKey(webhook);
    this.#redis.client
      .pipeline()
      .hset(key, fields)
      .pexpire(key, KEEP_MS)
      .exec()
      .catch(() => undefined);
  }

  #buildKey(webhook: string): string {
    return keys.webhookState(this.#redis.prefix, webhook, 'status');
  }
}
