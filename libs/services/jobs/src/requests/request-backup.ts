import { randomUUID } from 'node:crypto';
import { withTimeout } from '@etcd-kloset/timing';
import { JobsError } from '../errors.ts';
import { type JobQueue, openQueue } from '../queues/open-queue.ts';
import { REQUESTS_QUEUE } from '../queues/queue-names.ts';
import { type RedisHandle } from '../redis/connect-redis.ts';
import { orRedisError } from '../redis/redis-errors.ts';

export type RequestsQueue = JobQueue<typeof REQUESTS_QUEUE>;

export interface BackupRequest {
  /** The cluster's name in the configuration or the API. */
  readonly cluster: string;
  /** Labels to store in the snapshot record. */
  readonly labels?: Readonly<Record<string, string>>;
  /** How long retention keeps the snapshot, within the limit of the cluster's policy. Default: a week. */
  readonly keepForSeconds?: number;
  /** The name of the requesting team or program, for display. */
  readonly requestedBy?: string;
  /** A UUID that makes the request idempotent. Default: a random one. */
  readonly request?: string;
}

/** Requests time out after this long, even on a handle that otherwise waits for Redis. */
const REQUEST_TIMEOUT_MS = 5000;

/**
 * Requests a backup and resolves once the request is in Redis. Use `followBackup` to learn whether it was
 * accepted and how the backup ends.
 *
 * Throws `job.invalid`, or `redis.unreachable` within seconds if Redis is unavailable. In the latter case the
 * request may still have arrived. Retry with the error's `context.request` as `request` to avoid a second
 * backup.
 */
export async function requestBackup(
  redis: RedisHandle,
  options: BackupRequest,
): Promise<{ readonly request: string }> {
  const { cluster, labels, keepForSeconds, requestedBy, request: requestId = randomUUID() } = options;
  const jobData = {
    version: 1,
    request: requestId,
    cluster,
    trigger: 'queue',
    labels,
    keepForSeconds,
    requestedBy,
  } as const;
  const queue = openQueue(redis, REQUESTS_QUEUE);
  try {
    await waitUntilQueued(
      orRedisError(
        queue.add('request', { ...jobData, labels: labels && { ...labels } }, { jobId: requestId }),
      ),
      requestId,
    );
    return { request: requestId };
  } finally {
    // Closing the temporary queue leaves the handle's connection open.
    void queue.close().catch(() => undefined);
  }
}

async function waitUntilQueued(pendingAdd: Promise<unknown>, requestId: string): Promise<void> {
  try {
    await withTimeout(pendingAdd, REQUEST_TIMEOUT_MS, () => unconfirmedRequestError(requestId));
  } catch (error) {
    if (error instanceof JobsError && error.code === 'redis.unreachable')
      throw unconfirmedRequestError(requestId, error);
    throw error;
  }
}

function unconfirmedRequestError(requestId: string, cause?: JobsError): JobsError {
  return new JobsError(
    'redis.unreachable',
    'Redis does not answer. The request may or may not have been queued.',
    {
      advice:
        'Check that Redis is running and that its address is correct, then retry with the same request id.',
      retryable: true,
      context: { request: requestId },
      cause,
    },
  );
}
