/*
 * The entry point for the services in this repository: the published API plus internals that may change at any
 * time. It is not part of the published package.
 */

export * from './index.ts';
export {
  clusterName,
  storeName,
  uuid,
  TRIGGERS,
  type RequestJob,
  type BackupJob,
  backupResultSchema,
  backupProgressSchema,
  type BackupProgress,
} from './backup/backup-job.ts';
export { getBackupOrigin } from './backup/backup-origin.ts';
export { BACKUP_PRIORITY } from './backup/backup-priority.ts';
export { assertNotCancelled, isCancelled, requestCancel } from './backup/cancel-flag.ts';
export { type ChunkRef, type SealJob, type PutJob, type StoredChunk } from './backup/chunk-job.ts';
export { type RecentArrival, recentArrivals, recordArrival } from './backup/recently-stored-snapshots.ts';
export { claimRunning, releaseRunning } from './backup/running-backup.ts';
export { isJobsError } from './errors.ts';
export { EVENT_SOURCE, makeEvent, IDENTIFIED_TYPES, deriveEventId } from './events/cloud-event.ts';
export { listEventClusters, withClusterLabels } from './events/cluster-labels.ts';
export {
  emitEvent,
  emitEventsOnce,
  emitOnce,
  emitOutcome,
  outcomeEvents,
  suppressEvent,
  wasCommitEmitted,
} from './events/emit-event.ts';
export { massDeletionSchema } from './events/event-types.ts';
export { readBatches } from './events/read-events.ts';
export { compareStreamIds, STREAM_START, type StreamEntry, tryParseEntry } from './events/stream.ts';
export { explainUnknownFields } from './explain-unknown-fields.ts';
export { JOB_NAMES, type JobData } from './job-data.ts';
export {
  addChild,
  qualifiedQueue,
  waitForChildren,
  failureToError,
  readJobFailure,
  readChildFailure,
  deleteChildResults,
} from './queues/child-jobs.ts';
export { consumeFinishedJobs } from './queues/finished-job-events.ts';
export {
  addToJobSet,
  findJobByKey,
  setFailedReason,
  updateDataIfUnchanged,
  updateDataUnlessTaken,
} from './queues/job-hashes.ts';
export {
  formatFailure,
  type JobFailure,
  parseFailedReason,
  isFinished,
  jobWithState,
  toJobFailure,
  parseJobFailure,
  isUnfinished,
} from './queues/job-state.ts';
export {
  listJobsDueFrom,
  listJobsFinishedSince,
  listJobsFinishedUntil,
  readDueTimeMs,
  readFinishTimesMs,
} from './queues/job-times.ts';
export { type JobQueue, openQueue, type OpenQueueOptions } from './queues/open-queue.ts';
export { type JobProcessor, openWorker, drainWorker, setConcurrency } from './queues/open-worker.ts';
export {
  queueDepths,
  queuesWithWork,
  findRetriedFailures,
  findUnrunDrill,
  findUnservedQueues,
} from './queues/queue-depths.ts';
export {
  REQUESTS_QUEUE,
  CHUNKS_QUEUE,
  type WebhookQueue,
  THAWS_QUEUE,
  DESTINATION_KINDS,
  type DestinationKind,
  backupsQueue,
  putsQueue,
  copiesQueue,
  drillsQueue,
  webhookQueue,
  type BackupsQueue,
  type PutsQueue,
  type CopiesQueue,
  type DrillsQueue,
  type QueueName,
  type KindOf,
  clusterTasksQueue,
  type ClusterTasksQueue,
  maintenanceQueue,
  type MaintenanceQueue,
} from './queues/queue-names.ts';
export {
  attemptsWithin,
  type BackOff,
  backOffMs,
  COPY_OUTAGE_MS,
  QUEUE_POLICIES,
  RECEIVER_OUTAGE_MS,
  STORE_OUTAGE_MS,
} from './queues/queue-policies.ts';
export { toServiceAdvice } from './queues/service-advice.ts';
export { addThaw, addCopy, type IsSettledCopy, addUniqueJob } from './queues/unique-jobs.ts';
export { readWorkerCounts } from './queues/worker-counts.ts';
export { disconnect } from './redis/connect-redis.ts';
export { bracedPrefix, keys } from './redis/key-names.ts';
export { orRedisError, toRedisError, unwrapReplies } from './redis/redis-errors.ts';
export { assertRedisPolicy } from './redis/redis-policy.ts';
export { describeRedis } from './redis/redis-url.ts';
export { redisScript, runScript } from './redis/run-script.ts';
export {
  claimTunnel,
  deriveTunnelId,
  findTunnel,
  renewTunnel,
  type TunnelEntry,
} from './redis/tunnel-directory.ts';
export { isFollowerRequest, markFollowerRequest } from './requests/follower-request.ts';
export { type RequestsQueue } from './requests/request-backup.ts';
export {
  backupOutcome,
  readRequestState,
  writeRequestState,
  lookUpBackupOutcome,
} from './requests/request-state.ts';
export { Staging, type StagingLimits, countStoredChunks } from './staging/staging.ts';
export { listChangedClusters, reportChangedCluster } from './stores/changed-clusters.ts';
export { ClusterSchedule } from './stores/cluster-schedule.ts';
export { type DailySizes, dailySizes, recordDailySizes } from './stores/daily-sizes.ts';
export {
  leaveFollowers,
  shareClusters,
  countLiveFollowers,
  hasLiveFollower,
} from './stores/follower-assignment.ts';
export { exchangeHeldKeys, type HeldKey, KEY_REPORT_INTERVAL_MS } from './stores/held-keys.ts';
export {
  type CheckRun,
  type DrillRun,
  type FailedBackup,
  type FailedRun,
  type FollowedCluster,
  type LastRuns,
  lastRuns,
  type PruneRun,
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
  recordMassDeletion,
} from './stores/last-runs.ts';
export { type ClosedRound, MaintenanceRound } from './stores/maintenance-round.ts';
export {
  STORE_TASKS,
  type StoreTask,
  type OrderKind,
  type Order,
  type DrillJob,
  type CopyJob,
  copyResultSchema,
  type CopyResult,
  type CopyProgress,
  copyJobId,
  THAW_TIERS,
  type ThawJob,
  type ThawResult,
  thawJobId,
  CLUSTER_TASKS,
  type ClusterTask,
  type ClusterTaskJob,
  type MaintenanceJob,
} from './stores/store-jobs.ts';
export { deliverToQueue, type EventQueue, inspectQueue } from './webhooks/deliver-to-queue.ts';
export { deliver } from './webhooks/deliver.ts';
export { isForWebhook, queueWebhook, retryDeadLetter } from './webhooks/queue-webhook.ts';
export {
  deleteRoutePositions,
  readGroupPosition,
  type RouteId,
  RoutePositions,
} from './webhooks/route-positions.ts';
export { SIGNATURE_HEADER, signatureHeader } from './webhooks/signature.ts';
export { webhookJobId, webhookJobSchema, type WebhookJob } from './webhooks/webhook-job.ts';
export { waitForStoredSnapshot } from './requests/follow-backup.ts';
