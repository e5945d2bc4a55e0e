import { type BackupJob } from './backup-job.ts';

/** Who asked for a backup, and why. Every event about the backup has these fields. */
export interface BackupOrigin {
  readonly labels: Record<string, string>;
  readonly trigger: BackupJob['trigger'];
  readonly requesters: string[];
}

export function getBackupOrigin({
  labels = {},
  trigger,
  requestedBy,
  alsoRequestedBy = [],
}: Pick<BackupJob, 'labels' | 'trigger' | 'requestedBy' | 'alsoRequestedBy'>): BackupOrigin {
  return { labels, trigger, requesters: [requestedBy ?? [], alsoRequestedBy].flat() };
}
