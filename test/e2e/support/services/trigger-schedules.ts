import { openQueue, type RedisHandle } from '@etcd-kloset/jobs/internal';

/**
 * Makes the schedules of these clusters due now, by queueing the job that the first release used for a due
 * schedule.
 */
export async function triggerSchedules(redis: RedisHandle, clusters: readonly string[]): Promise<void> {
  const requests = openQueue(redis, 'requests');
  const request = '00000000-0000-4000-8000-000000000000';
  const now = { prevMillis: Date.now() };
  for (const cluster of clusters)
    await requests.add('request', { version: 1, request, cluster, trigger: 'schedule' }, now);
  await requests.close();
}
