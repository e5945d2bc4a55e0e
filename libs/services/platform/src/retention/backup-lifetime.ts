import { type BackupJob } from '@etcd-kloset/jobs/internal';
import { DEFAULT_KEEP_FOR_MS } from '@etcd-kloset/kloset';

/**
 * Returns the lifetime of a requested backup.
 *
 * @returns undefined for the backups of the schedule and the follower, which follow the retention rules
 */
export function getKeepForMs({
  trigger,
  requestedBy,
  keepForSeconds,
}: Pick<BackupJob, 'trigger' | 'requestedBy' | 'keepForSeconds'>): number | undefined {
  if (keepForSeconds !== undefined) return keepForSeconds * 1000;
  return trigger === 'schedule' || trigger === 'catch-up' || requestedBy === 'follower'
    ? undefined
    : DEFAULT_KEEP_FOR_MS;
}
