/*
 * The published API of @etcd-kloset/jobs, described in README.md. Everything exported here must keep working for
 * other teams, and released.spec.ts rejects additions. Export whatever only the services need from internal.ts.
 */

export * from './deprecated.ts';
export { isJobsError, JobsError, type JobsErrorCode } from './errors.ts';
export { connectRedis, type ConnectRedisOptions, type RedisHandle } from './redis/connect-redis.ts';
export { bracedPrefix, DEFAULT_PREFIX } from './redis/key-names.ts';
export { publishedKeys as keys } from './redis/public-key-names.ts';
export { orRedisError } from './redis/redis-errors.ts';
export { assertRedisPolicy, type RedisPolicyOptions } from './redis/redis-policy.ts';
export { describeRedis } from './redis/redis-url.ts';
export { type RedisScript, redisScript, runScript } from './redis/run-script.ts';
export {
  REQUESTS_QUEUE,
  CHUNKS_QUEUE,
  WEBHOOKS_QUEUE,
  THAWS_QUEUE,
  DESTINATION_KINDS,
  type DestinationKind,
  type Destination,
  backupsQueue,
  putsQueue,
  copiesQueue,
  drillsQueue,
  webhookQueue,
  type BackupsQueue,
  type PutsQueue,
  type CopiesQueue,
  type DrillsQueue,
  type WebhookQueue,
  type QueueName,
  QUEUE_KINDS,
  type QueueKind,
  type KindOf,
  kindOfQueue,
} from './queues/queue-names.ts';
export {
  attemptsWithin,
  type BackOff,
  backOffMs,
  COPY_OUTAGE_MS,
  QUEUE_POLICIES,
  RECEIVER_OUTAGE_MS,
  type QueuePolicy,
  type Retention,
  STORE_OUTAGE_MS,
} from './queues/queue-policies.ts';
export { checkJobData, JOB_NAMES, type JobData, MAX_JOB_BYTES } from './job-data.ts';
export {
  formatFailure,
  type JobFailure,
  parseFailedReason,
  isFinished,
  jobWithState,
} from './queues/job-state.ts';
export { type JobQueue, openQueue, type OpenQueueOptions } from './queues/open-queue.ts';
export { type JobProcessor, openWorker, type OpenWorkerOptions, drainWorker } from './queues/open-worker.ts';
export { addThaw, addCopy, type IsSettledCopy } from './queues/unique-jobs.ts';
export { addChild, type ParentJob, qualifiedQueue, waitForChildren } from './queues/child-jobs.ts';
export { type QueueDepth, queueDepths, queuesWithWork } from './queues/queue-depths.ts';
export {
  clusterName,
  storeName,
  uuid,
  outageSince,
  TRIGGERS,
  requestJobSchema,
  type RequestJob,
  backupJobSchema,
  type BackupJob,
  backupResultSchema,
  type BackupResult,
  backupProgressSchema,
  type BackupProgress,
} from './backup/backup-job.ts';
export {
  chunkRefSchema,
  type ChunkRef,
  sealJobSchema,
  type SealJob,
  putJobSchema,
  type PutJob,
  type StoredChunk,
} from './backup/chunk-job.ts';
export {
  STORE_TASKS,
  type StoreTask,
  ORDERS,
  type OrderKind,
  type Order,
  drillJobSchema,
  type DrillJob,
  copyJobSchema,
  type CopyJob,
  copyResultSchema,
  type CopyResult,
  copyProgressSchema,
  type CopyProgress,
  copyJobId,
  THAW_TIERS,
  thawJobSchema,
  type ThawJob,
  thawResultSchema,
  type ThawResult,
  thawJobId,
} from './stores/store-jobs.ts';
export {
  type CheckRun,
  type DrillRun,
  type FailedBackup,
  type FailedRun,
  type FollowedCluster,
  type LastRuns,
  lastRuns,
  type PruneRun,
} from './stores/last-runs.ts';
export { leaveFollowers, shareClusters, type SharedClusters } from './stores/follower-assignment.ts';
export { type DailySizes, dailySizes } from './stores/daily-sizes.ts';
export { type Arrival, type RecentArrival, recentArrivals } from './backup/recently-stored-snapshots.ts';
export { assertNotCancelled, cancelledError, isCancelled, requestCancel } from './backup/cancel-flag.ts';
export {
  claimRunning,
  type ClaimRunningOptions,
  releaseRunning,
  type RunningBackup,
} from './backup/running-backup.ts';
export {
  type ChunkState,
  MAX_DRAFT_BYTES,
  Staging,
  type StagingLimits,
  type StagingUsage,
} from './staging/staging.ts';
export { eventSchemas, type CloudEvent, type EventData, type EventType } from './events/event-types.ts';
export {
  cloudEventSchema,
  EVENT_SOURCE,
  type EventOptions,
  makeEvent,
  MAX_EVENT_BYTES,
  parseEvent,
  IDENTIFIED_TYPES,
} from './events/cloud-event.ts';
export {
  emitEvent,
  emitEventsOnce,
  emitOnce,
  type EmitOptions,
  EVENTS_KEPT,
  type StreamedEvent,
  emitOutcome,
  outcomeEvents,
} from './events/emit-event.ts';
export { lastEventId, readEvents, type ReadEventsOptions } from './events/read-events.ts';
export {
  compareStreamIds,
  isStreamId,
  type EventFilter,
  type UnreadableEntry,
  type EventGap,
} from './events/stream.ts';
export {
  consumeEvents,
  type ConsumeEventsOptions,
  type Delivery,
  type PoisonEvent,
} from './events/consume-events.ts';
export {
  type BackupOutcome,
  backupOutcome,
  readRequestState,
  REQUEST_STATE_TTL_MS,
  type RequestState,
  requestStateSchema,
  writeRequestState,
} from './requests/request-state.ts';
export { type BackupRequest, requestBackup, type RequestsQueue } from './requests/request-backup.ts';
export {
  followBackup,
  type FollowBackupOptions,
  waitForBackup,
  type WaitForBackupOptions,
} from './requests/follow-backup.ts';
export { webhookJobId, webhookJobSchema, type WebhookJob, webhookName } from './webhooks/webhook-job.ts';
export {
  SIGNATURE_HEADER,
  signatureHeader,
  signWebhook,
  standardWebhookHeaders,
  verifyWebhook,
  type VerifyWebhookOptions,
} from './webhooks/signature.ts';
export { isPublicAddress } from '@etcd-kloset/http';
export { deliver, type Delivered, type DeliverOptions, type Webhook } from './webhooks/deliver.ts';
export { isForWebhook, queueWebhook, retryDeadLetter } from './webhooks/queue-webhook.ts';
