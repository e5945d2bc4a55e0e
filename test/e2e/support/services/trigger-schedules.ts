import { randomUUID } from 'node:crypto';
import { openQueue, type RedisHandle } from '@etcd-kloset/jobs/internal';

/** Queues a backup of each cluster, with the trigger and the priority of a due schedule. */
export async function triggerSchedules(redis: RedisHandle, clusters: readonly string[]): Promise<void> {
  const requests = openQueue(redis, 'requests');
  for (const cluster of clusters)
    await requests.add('request', { version: 1, request: randomUUID(), cluster, trigger: 'schedule' });
  await requests.close();
}
