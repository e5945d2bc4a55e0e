/**
 * BullMQ's priorities of the jobs in a `backups.<store>` queue. Workers take the lowest number first.
 */
export const BACKUP_PRIORITY = {
  /** A requested backup, or the commit of any backup. */
  urgent: 0,
  scheduled: 1,
  /** A further attempt after a failure. */
  retry: 2,
} as const;
