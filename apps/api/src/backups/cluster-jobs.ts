/* The ids of each cluster's backup jobs, so that listing them reads no job of another cluster. */
import {
  type BackupJob,
  keys,
  orRedisError,
  QUEUE_POLICIES,
  type RedisHandle,
  addToJobSet,
} from '@etcd-kloset/jobs/internal';
import { type BackupsQueue } from '../queues/queues.ts';

export async function addClusterJob(
  redis: RedisHandle,
  queue: BackupsQueue,
  { backup, cluster }: Pick<BackupJob, 'backup' | 'cluster'>,
): Promise<void> {
  const { keepFailed, keepCompleted } = QUEUE_POLICIES.backups;
  const keepSeconds = Math.max(keepFailed.ageSeconds, keepCompleted.ageSeconds);
  await addToJobSet(redis, queue, { key: buildKey(redis, queue, cluster), keepSeconds }, backup);
}

/** Some of the jobs may have been removed. */
export function listClusterJobIds(
  redis: RedisHandle,
  queue: BackupsQueue,
  cluster: string,
): Promise<string[]> {
  return orRedisError(redis.client.smembers(buildKey(redis, queue, cluster)));
}

function buildKey({ prefix }: RedisHandle, { name }: BackupsQueue, cluster: string): string {
  return keys.schedule(prefix, `jobs/${name}/${cluster}`);
}
