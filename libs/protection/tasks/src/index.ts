export {
  answerBackupRequest,
  type BackupRequest,
  findOpenBackupRequest,
  readBackupAnswer,
  storeBackupRequest,
} from './backup-requests.ts';
export { type Executor, type MaintenanceTask, readLastResult, readTaskSchedule } from './due-tasks.ts';
export { findLastDueTime, listNextDueTimes } from './cron-times.ts';
export { findDueCopyResult, type PendingCopy } from './due-copies.ts';
export {
  findSufficientSnapshotId,
  GRACE_MS,
  isMissed,
  listDueSnapshots,
  readUnservedSince,
} from './due-snapshot.ts';
export {
  findLockFailure,
  readBucketLockDays,
  runCheckTask,
  runDrillTask,
  runLockTask,
  runPruneTask,
  runRetentionTask,
  storeTaskResult,
  type TaskFailure,
  toTaskFailure,
} from './run-tasks.ts';
export { TASKS } from './task-table.ts';
