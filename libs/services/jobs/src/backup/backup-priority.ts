/**
 * BullMQ's priorities of the jobs in a `backups.<store>` queue. Workers take the lowest number first.
 *
 * BullMQ treats 0 as "no priority". Jobs that version 0.5 has queued therefore count as urgent, and keep their order.
 */
export const BACKUP_PRIORITY = {
  /** A requested backup, or the commit of any backup. */
  urgent: 0,
  scheduled: 1,
  /** A further attempt after a failure. */
  retry: 2,
} as const;
