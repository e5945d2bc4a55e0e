import { KlosetError } from '@etcd-kloset/errors';

export type JobsErrorCode =
  /** The address is not a `redis://` or `rediss://` URL. */
  | 'redis.bad-url'
  /** Redis does not answer, or a command timed out. */
  | 'redis.unreachable'
  /** The server is a read-only replica. */
  | 'redis.read-only'
  /** The client or the server rejected a certificate, or the port does not use TLS. */
  | 'redis.tls'
  /** The user name or password is wrong, or the user lacks a permission. */
  | 'redis.denied'
  /** Redis rejects writes because it is out of memory or cannot write to its disk. */
  | 'redis.full'
  /** Redis is configured to evict keys, and so jobs, when it runs out of memory. */
  | 'redis.evicts'
  /** Redis would lose all jobs in a restart. */
  | 'redis.not-persistent'
  /** The version of Redis is too old. */
  | 'redis.too-old'
  /** The job data does not match the schema of its queue. */
  | 'job.invalid'
  /** The job exceeds the size limit of its queue. */
  | 'job.too-large'
  /** A child job failed and has since been removed, so the cause is unknown. */
  | 'job.child-failed'
  /** The maintenance workers did not finish a task for all clusters within its interval. */
  | 'job.overdue'
  /** The job lost its worker too many times. */
  | 'job.stalled'
  /** An error that is not one of the product's own, which usually means a bug. */
  | 'job.unexpected'
  /** The worker is shutting down, and another worker will take over the job. */
  | 'job.interrupted'
  /** The job's lock went to another worker. */
  | 'job.lock-lost'
  /** A chunk is missing from the staging area. The backup reads etcd again. */
  | 'staging.lost'
  /** The snapshot draft exceeds the size limit of the staging area. */
  | 'staging.too-large'
  /** The chunk belongs to an attempt that a newer attempt has replaced. */
  | 'staging.superseded'
  /** The backup was cancelled. */
  | 'backup.cancelled'
  /** No backup request has this id. */
  | 'request.unknown'
  /** The event is not valid, or is too large. */
  | 'event.invalid'
  /** The position to read from is not a valid stream id. */
  | 'event.bad-position'
  /** The URL of the webhook is not valid. */
  | 'webhook.bad-url'
  /** The address is private, and this webhook may only use public addresses. */
  | 'webhook.forbidden-address'
  /** The receiver of the webhook cannot be reached. */
  | 'webhook.unreachable'
  /** The receiver of the webhook did not respond in time. */
  | 'webhook.timeout'
  /** Too many deliveries to this webhook are in flight, so this one is retried later. */
  | 'webhook.busy'
  /** The receiver answered 408, 429 or 5xx. The delivery is retried. */
  | 'webhook.failed'
  /** The receiver answered with another non-2xx status, which a retry would not change. */
  | 'webhook.refused'
  /** The receiver answered 410 Gone and wants no more events. */
  | 'webhook.gone'
  /** The BullMQ queue of a webhook holds its maximum of unfinished jobs, so the event becomes a dead letter. */
  | 'webhook.queue-full'
  /** The BullMQ queue of a webhook is paused. Its events wait in the services until it is resumed. */
  | 'webhook.queue-paused'
  /** The BullMQ queue of a webhook is in a clustered Redis, but its prefix has no hash tag. */
  | 'webhook.queue-no-hash-tag'
  /** No consumer has taken the oldest job of a webhook's BullMQ queue for an hour. Events are still added. */
  | 'webhook.queue-unread'
  /** The signing secret of the webhook is missing or empty. */
  | 'webhook.no-secret'
  /** No dead letter has this id. */
  | 'webhook.no-dead-letter';

/** The error class for Redis, queues, staging, events and webhooks. */
export class JobsError extends KlosetError<JobsErrorCode> {}

export function isJobsError(error: unknown): error is JobsError {
  return error instanceof JobsError;
}
