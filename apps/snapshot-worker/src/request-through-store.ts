import { assertNotCancelled, type BackupResult, emitOnce, getBackupOrigin } from '@etcd-kloset/jobs/internal';
import { clusterByName } from '@etcd-kloset/kloset';
import { getActiveTraceparent } from '@etcd-kloset/platform';
import { readBackupAnswer, storeBackupRequest } from '@etcd-kloset/tasks';
import { DelayedError } from 'bullmq';
import { announceSnapshot } from './commit-backup.ts';
import { type BackupRun } from './context.ts';
import { getKeepForMs } from '@etcd-kloset/platform';

const POLL_MS = 5000;

/**
 * Asks a cluster that backs itself up for a backup, and ends the job with its answer. No worker holds the job between
 * two looks at the store.
 */
export async function requestThroughStore(run: BackupRun): Promise<BackupResult> {
  const { job, redis, stores, token } = run;
  const { backup, labels = {}, requestedBy, trigger } = job.data;
  await assertNotCancelled(redis, backup);
  const { store, ring } = await stores.open(job.data.store, 'backup');
  const cluster = clusterByName(store, ring, job.data.cluster);
  const storeRequest =
    job.data.storeRequest ??
    (await storeBackupRequest(cluster, labels, requestedBy ?? trigger, getKeepForMs(job.data)));
  await job.updateData({
    ...job.data,
    storeRequest,
    startedAt: job.data.startedAt ?? new Date().toISOString(),
  });
  const answer = await readBackupAnswer(cluster, storeRequest);
  if (answer !== 'waiting') {
    const data = {
      backup,
      attempt: backup,
      cluster: job.data.cluster,
      store: job.data.store,
      ...getBackupOrigin(job.data),
    };
    await emitOnce(redis, 'backup.started', data, { traceparent: getActiveTraceparent() });
  }
  // The job's cluster name is used, because a host can write any name into its snapshot.
  if (typeof answer === 'object')
    return announceSnapshot(run, cluster, { ...answer, cluster: job.data.cluster });
  await job.moveToDelayed(Date.now() + POLL_MS, token);
  throw new DelayedError();
}
