export {
  findRevisionInTimelines,
  readRestorePoints,
  readSnapshotCatalog,
  type RestorePointCatalog,
  type RestorePoints,
} from './restore-point-catalog.ts';
export {
  type ChangeLogReport,
  extractChangeLogReports,
  verifyAllChangeLogs,
} from './change-log-verification-reports.ts';
export {
  type ChangeLogState,
  readChangeLogState,
  findNewestWriteAfterSnapshot,
  type NewestWrite,
} from './change-log-state.ts';
export { mayBeFromOtherEtcd } from './abandoned-etcd.ts';
export { findDoubtfulSnapshotIds, requireUncontradictedReplay } from './doubtful-snapshots.ts';
export { findFollowerLiveness } from './follower-liveness.ts';
export { findMissingObjectsWarning } from './missing-objects.ts';
export { listPrefixChanges, type PrefixChanges } from './prefix-changes.ts';
export {
  findNamedSnapshot,
  listSnapshotWarnings,
  resolveRestorePoint,
  type RestorePoint,
  type TargetTime,
} from './resolve-restore-point.ts';
export {
  chooseBaseSnapshot,
  listRestoreRanges,
  getRangeEndTime,
  type RestoreRange,
} from './restore-ranges.ts';
export { findRevisionAtTime, type RevisionAtTime } from './revision-at-time.ts';
export { listDeletedKeys } from './deleted-keys.ts';
export { toMassDeletionReport, summarizeTimeline } from './timeline-summary.ts';
export { createWriteTimeLookup } from './write-time.ts';
export {
  hasUsersOrRoles,
  listDifferingAttachments,
  listSnapshotsAroundPoint,
} from './snapshots-around-point.ts';
