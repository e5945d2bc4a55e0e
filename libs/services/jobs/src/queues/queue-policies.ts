import { exponentialDelayMs, MINUTE_MS } from '@etcd-kloset/timing';
import { type QueueKind } from './queue-names.ts';

/** The settings of a queue. No field is optional, so the compiler rejects an incomplete policy. */
export interface QueuePolicy {
  /** The default number of concurrent jobs per worker. */
  readonly concurrency: number;
  /**
   * A worker renews the lock while it runs a job. Without renewal, the job counts as stalled after this time.
   */
  readonly lockDurationMs: number;
  /**
   * How often workers check for stalled jobs. A stalled job is reassigned within one lock duration plus two
   * intervals.
   */
  readonly stalledIntervalMs: number;
  /** A job that stalls more often than this fails, because the job itself may be crashing its workers. */
  readonly maxStalledCount: number;
  /** The maximum number of attempts, including the first. */
  readonly attempts: number;
  readonly backOff: BackOff;
  readonly keepCompleted: Retention;
  readonly keepFailed: Retention;
  /** Error codes that mean the store is throttling requests, and how long they pause the whole queue. */
  readonly throttling: { readonly codes: readonly string[]; readonly pauseMs: number } | 'never';
}

/**
 * The delay doubles from `firstMs` up to `mostMs`. Jitter of 50 to 100 % keeps jobs from being retried
 * together.
 */
export interface BackOff {
  readonly firstMs: number;
  readonly mostMs: number;
}

/** Finished jobs beyond this count or age are removed when the next job in the queue finishes. */
interface Retention {
  readonly count: number;
  readonly ageSeconds: number;
}

const HOUR = 3600;
const DAY = 24 * HOUR;
const LOCKS = { lockDurationMs: 30_000, stalledIntervalMs: 15_000, maxStalledCount: 5 } as const;

/**
 * How long a store may be unavailable before its backups fail. This is the default of `limits.storeOutageMs`.
 */
export const STORE_OUTAGE_MS = 60 * MINUTE_MS;
const PUT_BACK_OFF: BackOff = { firstMs: 1000, mostMs: 30_000 };

/** How long a replication job is retried before it fails. `copy.lagging` has been emitted by then. */
export const COPY_OUTAGE_MS = 24 * 60 * MINUTE_MS;
const COPY_BACK_OFF: BackOff = { firstMs: 1000, mostMs: 10 * MINUTE_MS };

/** How long a webhook delivery is retried before the event becomes a dead letter. */
export const RECEIVER_OUTAGE_MS = 24 * 60 * MINUTE_MS;
const WEBHOOK_BACK_OFF: BackOff = { firstMs: 5000, mostMs: 4 * 60 * MINUTE_MS };

export const QUEUE_POLICIES: Readonly<Record<QueueKind, QueuePolicy>> = {
  // Request jobs are quick and depend only on Redis: they look up the cluster and add one job.
  requests: {
    ...LOCKS,
    concurrency: 10,
    attempts: 10,
    backOff: { firstMs: 500, mostMs: 30_000 },
    keepCompleted: { count: 1000, ageSeconds: DAY },
    keepFailed: { count: 1000, ageSeconds: 7 * DAY },
    throttling: 'never',
  },
  // Retained jobs are the backup history that the API shows, at 2 KB of Redis memory each. After the last
  // attempt, the API repeats a scheduled backup as a new job.
  backups: {
    ...LOCKS,
    concurrency: 4,
    attempts: 3,
    backOff: { firstMs: 5000, mostMs: MINUTE_MS },
    keepCompleted: { count: 10_000, ageSeconds: 30 * DAY },
    keepFailed: { count: 10_000, ageSeconds: 30 * DAY },
    throttling: 'never',
  },
  // Chunk jobs depend only on the worker, so a repeated failure is probably permanent.
  chunks: {
    ...LOCKS,
    concurrency: 2,
    attempts: 4,
    backOff: { firstMs: 500, mostMs: 10_000 },
    keepCompleted: { count: 200, ageSeconds: HOUR },
    keepFailed: { count: 1000, ageSeconds: 7 * DAY },
    throttling: 'never',
  },
  // The attempts cover a store outage of one hour.
  puts: {
    ...LOCKS,
    concurrency: 4,
    attempts: attemptsWithin(STORE_OUTAGE_MS, PUT_BACK_OFF),
    backOff: PUT_BACK_OFF,
    keepCompleted: { count: 200, ageSeconds: HOUR },
    keepFailed: { count: 1000, ageSeconds: 7 * DAY },
    throttling: { codes: ['storage.busy', 'storage.throttled'], pauseMs: 2000 },
  },
  // Each job copies many objects in parallel. A job may retry for a whole day, because no backup
  // waits for it and it keeps no chunks in Redis.
  copies: {
    ...LOCKS,
    concurrency: 2,
    attempts: attemptsWithin(COPY_OUTAGE_MS, COPY_BACK_OFF),
    backOff: COPY_BACK_OFF,
    keepCompleted: { count: 1000, ageSeconds: 7 * DAY },
    keepFailed: { count: 1000, ageSeconds: 7 * DAY },
    throttling: { codes: ['storage.busy', 'storage.throttled'], pauseMs: 10_000 },
  },
  // A job delays itself between polls, which uses no attempt. The attempts cover a store outage of one hour.
  thaws: {
    ...LOCKS,
    concurrency: 2,
    attempts: attemptsWithin(STORE_OUTAGE_MS, PUT_BACK_OFF),
    backOff: PUT_BACK_OFF,
    keepCompleted: { count: 1000, ageSeconds: 7 * DAY },
    keepFailed: { count: 1000, ageSeconds: 7 * DAY },
    throttling: 'never',
  },
  // Jobs run concurrently, so that a pin or unpin request does not wait for a check that takes hours.
  keeping: {
    ...LOCKS,
    concurrency: 4,
    attempts: attemptsWithin(STORE_OUTAGE_MS, PUT_BACK_OFF),
    backOff: PUT_BACK_OFF,
    keepCompleted: { count: 100, ageSeconds: 7 * DAY },
    keepFailed: { count: 100, ageSeconds: 30 * DAY },
    throttling: 'never',
  },
  // The attempts cover a store outage of one hour. The schedule repeats a failed task.
  tasks: {
    ...LOCKS,
    concurrency: 4,
    attempts: attemptsWithin(STORE_OUTAGE_MS, PUT_BACK_OFF),
    backOff: PUT_BACK_OFF,
    keepCompleted: { count: 100, ageSeconds: 7 * DAY },
    keepFailed: { count: 1000, ageSeconds: 7 * DAY },
    throttling: 'never',
  },
  // Each drill runs an etcd and needs disk space of twice the database size.
  drills: {
    ...LOCKS,
    concurrency: 1,
    attempts: attemptsWithin(STORE_OUTAGE_MS, PUT_BACK_OFF),
    backOff: PUT_BACK_OFF,
    keepCompleted: { count: 1000, ageSeconds: 30 * DAY },
    keepFailed: { count: 1000, ageSeconds: 30 * DAY },
    throttling: 'never',
  },
  // The attempts cover an outage of one day. An undelivered event then becomes a dead letter that an operator
  // can resend.
  webhooks: {
    ...LOCKS,
    concurrency: 8,
    attempts: attemptsWithin(RECEIVER_OUTAGE_MS, WEBHOOK_BACK_OFF),
    backOff: WEBHOOK_BACK_OFF,
    keepCompleted: { count: 100, ageSeconds: HOUR },
    keepFailed: { count: 5000, ageSeconds: 14 * DAY },
    throttling: 'never',
  },
};

/** The delay in milliseconds before the next attempt, after `attemptsMade` failed attempts. */
export function backOffMs(
  { firstMs, mostMs }: BackOff,
  attemptsMade: number,
  random = Math.random(),
): number {
  const delayMs = exponentialDelayMs(firstMs, mostMs, attemptsMade);
  return Math.round(delayMs * (0.5 + random / 2));
}

/** The number of attempts needed so that the last one happens at least `durationMs` after the first. */
export function attemptsWithin(durationMs: number, backOff: BackOff): number {
  let attempts = 1;
  for (let elapsedMs = 0; elapsedMs < durationMs; attempts++) elapsedMs += backOffMs(backOff, attempts, 0);
  return attempts;
}
