import { hash } from 'node:crypto';
import { type RedisHandle, keys, orRedisError } from '@etcd-kloset/jobs/internal';
import { type Principal } from '@etcd-kloset/platform';
import { DAY_MS } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import * as z from 'zod';
import { ApiError } from '../api-error.ts';
import { REDIS } from '../redis/redis-monitor.ts';

/** The claim on a key expires after this time if the replica that holds it dies. */
const CLAIM_MS = 60_000;

const storedResponseSchema = z.object({ request: z.string(), answer: z.unknown().optional() });

/** Implements the `Idempotency-Key` header. */
@Injectable()
export class IdempotencyService {
  @Inject(REDIS) private readonly redis!: RedisHandle;

  /**
   * Runs `work` once per `Idempotency-Key`. For a day, repeating the request returns the first response. Keys
   * are scoped to the caller.
   *
   * @param request the parts of the request that a repetition must match
   * @throws ApiError `idempotency.other-request`, `idempotency.under-way`
   */
  async runOnce<Result>(
    principal: Principal,
    key: string | undefined,
    request: unknown,
    work: () => Promise<Result>,
  ): Promise<Result> {
    if (key === undefined) return work();
    const { client, prefix } = this.redis;
    const redisKey = keys.idempotency(prefix, hashJson([principal.name, key]));
    const requestHash = hashJson(request);
    const inProgressEntryJson = JSON.stringify({ request: requestHash });
    const claimReply = await orRedisError(client.set(redisKey, inProgressEntryJson, 'PX', CLAIM_MS, 'NX'));
    if (claimReply !== 'OK')
      return requireReplayableResponse(await orRedisError(client.get(redisKey)), requestHash) as Result;
    try {
      const workResult = await work();
      await orRedisError(
        client.set(redisKey, JSON.stringify({ request: requestHash, answer: workResult }), 'PX', DAY_MS),
      );
      return workResult;
    } catch (error) {
      // Release the key so that a retry does the work. If Redis is unavailable, the key expires by itself.
      await client.del(redisKey).catch(() => undefined);
      throw error;
    }
  }
}

function requireReplayableResponse(storedJson: string | null, requestHash: string): unknown {
  const firstResponse = storedResponseSchema.parse(JSON.parse(storedJson ?? '{"request":""}'));
  if (storedJson !== null && firstResponse.request !== requestHash) {
    throw new ApiError(
      'idempotency.other-request',
      'This Idempotency-Key was already used for a different request.',
      {
        advice: 'Use a new Idempotency-Key for each request. Reuse one only to retry the same request.',
      },
    );
  }
  if (firstResponse.answer === undefined) {
    throw new ApiError(
      'idempotency.under-way',
      'The first request with this Idempotency-Key is still being processed.',
      {
        advice: 'Retry the request in a few seconds.',
        retryable: true,
      },
    );
  }
  return firstResponse.answer;
}

function hashJson(value: unknown): string {
  return hash('sha256', JSON.stringify(value), 'hex');
}
