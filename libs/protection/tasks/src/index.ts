export {
  answerBackupRequest,
  type BackupRequest,
  findOpenBackupRequest,
  readBackupAnswer,
  storeBackupRequest,
} from './backup-requests.ts';
export { checkCopy } from './check-copy.ts';
export { readLastResult, readTaskSchedule, type TaskSchedule } from './due-tasks.ts';
export { findLastDueTime, listNextDueTimes } from './cron-times.ts';
export { findDueCopyResult, type PendingCopy } from './due-copies.ts';
export {
  findSnapshotOfInterval,
  GRACE_MS,
  isMissed,
  listDueSnapshots,
  readUnservedSince,
} from './due-snapshot.ts';
export {
  readBucketLockDays,
  runLockTask,
  runPruneTask,
  runRetentionTask,
  type TaskFailure,
  toTaskFailure,
} from './run-tasks.ts';
export { runDueTasks, runTask, type TaskRun, type TaskRunner } from './run-due-tasks.ts';
export { type TaskSettings } from './task-functions.ts';
export { type MaintenanceTask, TASKS } from './task-table.ts';
export { drillLatest } from './drill-latest.ts';
