import { JobsError } from '../errors.ts';
import { type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { orRedisError } from '../redis/redis-errors.ts';

/**
 * How long the cancel flag is kept in Redis, which is longer than any backup runs. It has no effect once the backup has
 * finished.
 */
const KEEP_MS = 7 * 24 * 3600 * 1000;

/**
 * Asks all workers of a backup to stop. They check the flag once a second, and the backup then fails with
 * `backup.cancelled`.
 */
export async function requestCancel(redis: RedisHandle, backupId: string): Promise<void> {
  await orRedisError(redis.client.set(keys.cancel(redis.prefix, backupId), '1', 'PX', KEEP_MS));
}

export async function isCancelled(redis: RedisHandle, backupId: string): Promise<boolean> {
  return (await orRedisError(redis.client.exists(keys.cancel(redis.prefix, backupId)))) === 1;
}

/**
 * Throws the non-retryable error `backup.cancelled` if cancellation was requested. That comes too late for a backup whose
 * `backup.committed` was emitted, even if its worker died before it completed the job.
 */
export async function assertNotCancelled(redis: RedisHandle, backupId: string): Promise<void> {
  if (!(await isCancelled(redis, backupId))) return;
  const committedKey = keys.emitted(redis.prefix, `${backupId}/committed`);
  if ((await orRedisError(redis.client.exists(committedKey))) === 0) throw cancelledError();
}

function cancelledError(): JobsError {
  return new JobsError('backup.cancelled', 'The backup was cancelled.');
}
