import { failureToError, type RedisHandle, waitForStoredSnapshot } from '@etcd-kloset/jobs/internal';
import { type Cluster, type JournalObject, parseIdTime, DEFAULT_KEEP_FOR_MS } from '@etcd-kloset/kloset';
import { type RegisteredCluster } from '@etcd-kloset/platform';
import { answerBackupRequest, findOpenBackupRequest } from '@etcd-kloset/tasks';
import { assignRequestToBackup } from '../backups/assign-request-to-backup.ts';
import { type BackupsQueue } from '../queues/queues.ts';
import { buildScheduledRequestId } from '../schedules/start-due-backups.ts';

/**
 * Takes the backup that another installation has requested in the journal of one of this installation's clusters.
 * Replicas that see the same request share one backup.
 */
export async function answerStoreRequest(
  { redis, queue, signal }: { redis: RedisHandle; queue: BackupsQueue; signal: AbortSignal },
  definition: RegisteredCluster,
  cluster: Cluster,
  journal: readonly JournalObject[],
): Promise<void> {
  const request = await findOpenBackupRequest(cluster, journal);
  if (request === undefined) return;
  await answerBackupRequest(cluster, request, async () => {
    const requestId = buildScheduledRequestId(`${request.id} ${definition.name}`, parseIdTime(request.id));
    await assignRequestToBackup(redis, queue, definition, {
      version: 1,
      request: requestId,
      cluster: definition.name,
      trigger: 'queue',
      labels: request.labels,
      keepForSeconds:
        request.keepForMs === DEFAULT_KEEP_FOR_MS ? undefined : Math.ceil(request.keepForMs / 1000),
      // Any writer of the cluster can choose the actor's name, so it must not pass for a local API key.
      requestedBy: `store:${request.actor}`.slice(0, 100),
    });
    // The requester judges the snapshot.
    return waitForStoredSnapshot(redis, requestId, { signal }).catch((error: unknown) => {
      if (!signal.aborted) throw error;
      throw failureToError({
        code: 'job.interrupted',
        message: 'The API stopped before the backup had ended.',
      });
    });
  });
}
