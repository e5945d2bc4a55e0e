/*
 * The entry point for the services in this repository: the published API plus internals that may change at any
 * time. It is not part of the published package.
 */

export * from './index.ts';
// Export the full table of Redis key names instead of its published subset.
export { keys } from './redis/key-names.ts';
export { recordArrival } from './backup/recently-stored-snapshots.ts';
export { BACKUP_PRIORITY } from './backup/backup-priority.ts';
export { setConcurrency } from './queues/open-worker.ts';
export { addUniqueJob } from './queues/unique-jobs.ts';
export { failureToError, readJobFailure, readChildFailure, deleteChildResults } from './queues/child-jobs.ts';
export { toServiceAdvice } from './queues/service-advice.ts';
export { toJobFailure, parseJobFailure, isUnfinished } from './queues/job-state.ts';
export {
  clusterTasksQueue,
  type ClusterTasksQueue,
  maintenanceQueue,
  type MaintenanceQueue,
} from './queues/queue-names.ts';
export { findRetriedFailures, findUnrunDrill, findUnservedQueues } from './queues/queue-depths.ts';
export { toRedisError, unwrapReplies } from './redis/redis-errors.ts';
export { readWorkerCounts } from './queues/worker-counts.ts';
export { countLiveFollowers, hasLiveFollower } from './stores/follower-assignment.ts';
export { exchangeHeldKeys, type HeldKey, KEY_REPORT_INTERVAL_MS } from './stores/held-keys.ts';
export { countStoredChunks } from './staging/staging.ts';
export { lookUpBackupOutcome } from './requests/request-state.ts';
export { recordDailySizes } from './stores/daily-sizes.ts';
export {
  findForgottenSnapshots,
  recordForgottenSnapshots,
  deleteFollowerPosition,
  recordDrill,
  deleteFailedBackup,
  recordFailedBackup,
  recordFailedRun,
  removeStoppedCluster,
  recordFollowerError,
  recordFollowerPosition,
  recordRun,
} from './stores/last-runs.ts';
export {
  CLUSTER_TASKS,
  type ClusterTask,
  type ClusterTaskJob,
  type MaintenanceJob,
} from './stores/store-jobs.ts';
export { ClusterSchedule } from './stores/cluster-schedule.ts';
export { type ClosedRound, MaintenanceRound } from './stores/maintenance-round.ts';
export { massDeletionSchema } from './events/event-types.ts';
export { listChangedClusters, reportChangedCluster } from './stores/changed-clusters.ts';
export { recordMassDeletion } from './stores/last-runs.ts';
export { getBackupOrigin } from './backup/backup-origin.ts';
export { listEventClusters, withClusterLabels } from './events/cluster-labels.ts';
export { consumeFinishedJobs } from './queues/finished-job-events.ts';
export {
  addToJobSet,
  findJobByKey,
  setFailedReason,
  updateDataIfUnchanged,
  updateDataUnlessTaken,
} from './queues/job-hashes.ts';
export {
  listJobsDueFrom,
  listJobsFinishedSince,
  listJobsFinishedUntil,
  readDueTimeMs,
  readFinishTimesMs,
} from './queues/job-times.ts';
export { deliverToQueue, type EventQueue, inspectQueue } from './webhooks/deliver-to-queue.ts';
export { explainUnknownFields } from './explain-unknown-fields.ts';
export { disconnect } from './redis/connect-redis.ts';
export { deriveEventId } from './events/cloud-event.ts';
export { suppressEvent, wasCommitEmitted } from './events/emit-event.ts';
export { isFollowerRequest, markFollowerRequest } from './requests/follower-request.ts';
export {
  deleteRoutePositions,
  readGroupPosition,
  type RouteId,
  RoutePositions,
} from './webhooks/route-positions.ts';
export { readBatches } from './events/read-events.ts';
export { STREAM_START, type StreamEntry, tryParseEntry } from './events/stream.ts';
