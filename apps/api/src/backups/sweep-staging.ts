import { type RedisHandle, type Staging, isUnfinished, keys, orRedisError } from '@etcd-kloset/jobs/internal';
import { type Background, type Boot, startBackgroundLoop } from '@etcd-kloset/platform';
import { MINUTE_MS } from '@etcd-kloset/timing';
import { type Queues } from '../queues/queues.ts';

/**
 * Frees staged chunks that have expired or whose backup is no longer running. A paused worker can leave such
 * chunks behind when it resumes a backup that another worker has finished.
 */
export function sweepStagingPeriodically(
  { log, redis }: Pick<Boot, 'log' | 'redis'>,
  staging: Pick<Staging, 'sweep' | 'usage' | 'endBackup'>,
  queues: Pick<Queues, 'backups'>,
): Background {
  return startBackgroundLoop({ name: 'staging', log, everyMs: MINUTE_MS }, async (signal) => {
    const { ended: expiredChunkCount } = await staging.sweep();
    if (expiredChunkCount > 0)
      log.warn('Removed expired chunks from the staging area.', { chunks: expiredChunkCount });
    for (const [backupId, stagedBytes] of Object.entries((await staging.usage()).byBackup)) {
      signal.throwIfAborted();
      const store = await readAttemptStoreName(redis, backupId);
      // Skip backups of unknown stores. During a rollout, other replicas may know those stores, and they sweep their backups.
      if (store !== null && !queues.backups.has(store)) continue;
      if (await isUnfinishedInAnyQueue(queues, backupId)) continue;
      await staging.endBackup(backupId);
      log.warn('Removed staged chunks of a backup that is no longer running.', {
        backup: backupId,
        bytes: stagedBytes,
      });
    }
  });
}

/** The store of the backup's current attempt, or null if it has no current attempt. */
async function readAttemptStoreName(
  { client, prefix }: RedisHandle,
  backupId: string,
): Promise<string | null> {
  return orRedisError(client.hget(keys.staging(prefix, 'backup', backupId), 'store'));
}

async function isUnfinishedInAnyQueue(
  { backups }: Pick<Queues, 'backups'>,
  backupId: string,
): Promise<boolean> {
  const unfinishedFlags = await Promise.all(
    Array.from(backups.values(), async (queue) => isUnfinished(await queue.getJob(backupId))),
  );
  return unfinishedFlags.includes(true);
}
