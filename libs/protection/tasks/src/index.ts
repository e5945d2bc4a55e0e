export {
  answerBackupRequest,
  type BackupRequest,
  findOpenBackupRequest,
  readBackupAnswer,
  storeBackupRequest,
} from './backup-requests.ts';
export { type Executor, type MaintenanceTask, readLastResult, readTaskSchedule } from './due-tasks.ts';
export { findSufficientSnapshotId } from './due-snapshot.ts';
export {
  runLockTask,
  runPruneTask,
  runRetentionTask,
  storeTaskResult,
  type TaskFailure,
  toTaskFailure,
} from './task-results.ts';
export { TASKS } from './task-table.ts';
