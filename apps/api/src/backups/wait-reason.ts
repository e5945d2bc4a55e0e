import { type BackupJob, type JobFailure } from '@etcd-kloset/jobs/internal';
import { type Job, type JobState } from 'bullmq';
import { type JobView } from '../contract/routes/backups.ts';
import { waitsForEarlierBackup } from './cluster-backup-queue.ts';

/**
 * Says why no snapshot worker is working on a job. It is undefined for an active or finished job.
 *
 * @param error the failure of the job's last attempt
 */
export function findWaitReason(
  job: Job<BackupJob, unknown>,
  state: JobState,
  error: JobFailure | undefined,
): JobView['waitingFor'] {
  if (state === 'completed' || state === 'failed') return undefined;
  if (job.data.storeRequest !== undefined) return 'cluster';
  switch (state) {
    case 'active':
      return undefined;
    case 'waiting':
    case 'prioritized':
      return 'worker';
    case 'waiting-children':
      return 'uploads';
    case 'delayed':
      if (waitsForEarlierBackup(job)) return 'earlier-backup';
      if (error !== undefined) return /^storage\.|^store\.hangs$/.test(error.code) ? 'store' : 'retry';
      if (job.data.isLarge === true) return 'large-slot';
      return job.attemptsStarted === 0 ? 'schedule' : 'retry';
  }
}
