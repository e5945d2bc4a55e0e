/*
 * The published API of @etcd-kloset/jobs: what README.md and the event reference show, and the types that those
 * names need. Export whatever only the services need from internal.ts.
 */

export { type BackupResult } from './backup/backup-job.ts';
export { JobsError, type JobsErrorCode } from './errors.ts';
export { parseEvent } from './events/cloud-event.ts';
export {
  consumeEvents,
  type ConsumeEventsOptions,
  type Delivery,
  type PoisonEvent,
} from './events/consume-events.ts';
export { type StreamedEvent } from './events/emit-event.ts';
export { eventSchemas, type CloudEvent, type EventData, type EventType } from './events/event-types.ts';
export { lastEventId, readEvents, type ReadEventsOptions } from './events/read-events.ts';
export { type EventFilter, type UnreadableEntry, type EventGap } from './events/stream.ts';
export { connectRedis, type ConnectRedisOptions, type RedisHandle } from './redis/connect-redis.ts';
export {
  followBackup,
  type FollowBackupOptions,
  waitForBackup,
  type WaitForBackupOptions,
} from './requests/follow-backup.ts';
export { type BackupRequest, requestBackup } from './requests/request-backup.ts';
export { verifyWebhook, type VerifyWebhookOptions } from './webhooks/signature.ts';
