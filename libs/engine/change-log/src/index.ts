export { classifyKey, getResourceKind } from './write-activity-counter.ts';
export { measureDatabase } from './backlog-size.ts';
export { describeMemberHashMismatch } from './collect-member-hashes.ts';
export { type ChangeLogGap, findDifferingSegments } from './compare-segments.ts';
export { type DataLoss, findDataLoss, sharesClusterIdOrPeerUrl } from './data-loss.ts';
export {
  detectTimeline,
  findLastRevisionBump,
  findCheckpoints,
  type ObservedState,
  type RowOverlap,
  type TimelineLink,
} from './detect-timeline.ts';
export {
  findLastNonImportedSnapshot,
  findLastBackupBeforeLoss,
  findLastUnambiguousBackup,
  findLatestBackup,
} from './find-backup.ts';
export { findSupersededTimeMs, type HistoryEnd, readHistoryEnd } from './history-end.ts';
export { followCluster } from './follow-cluster.ts';
export { type FollowOptions } from './follow-options.ts';
export { collectLeaseTtls } from './lease-ttls.ts';
export { SharedMemoryBudget } from './memory-budget.ts';
export { replayChangeLog } from './replay.ts';
export { withSegmentChunks } from './serve-chunks-from-segments.ts';
export { type StoredUntil } from './stored-until-tracker.ts';
export { verifyChangeLog, verifyReplayAgainstRecordedHashes } from './verify.ts';
export { detectWatchGaps } from './watch-gaps.ts';
export { PendingSegment } from './pending-segment.ts';
export { MAX_TIME_UNCERTAINTY_MS } from './write-delay-meter.ts';
