import { KlosetError } from '@etcd-kloset/errors';
import { isStorageError, type StorageErrorCode } from '@etcd-kloset/storage';
import { type Job } from 'bullmq';
import { PlatformError } from '../errors.ts';

/**
 * Whether each storage error can clear up without a configuration change, such as a full disk or an
 * unavailable server.
 */
const IS_TEMPORARY = {
  'storage.bad-url': false,
  'storage.unknown-scheme': false,
  'storage.missing': true,
  'storage.not-a-folder': false,
  'storage.bad-name': false,
  'storage.not-found': false,
  'storage.bad-range': false,
  'storage.too-large': false,
  'storage.not-an-object': false,
  'storage.no-hard-links': false,
  'storage.full': true,
  'storage.read-only': true,
  'storage.denied': true,
  'storage.name-too-long': false,
  'storage.io': true,
  'storage.unreachable': true,
  'storage.busy': true,
  'storage.throttled': true,
  'storage.unsupported': false,
  // Credentials can be rejected temporarily during a rotation of secrets.
  'storage.bad-credentials': true,
  'storage.host-key': false,
  'storage.wrong-region': false,
  // Clock skew clears up when the clock is corrected.
  'storage.clock-skew': true,
  'storage.frozen': false,
  'storage.no-such-tier': false,
  'storage.locked': false,
  'storage.bad-answer': true,
  'storage.closed': false,
} as const satisfies Record<StorageErrorCode, boolean>;

/** The error codes of a temporary store outage. */
export type StoreOutageCode = {
  [Code in StorageErrorCode]: (typeof IS_TEMPORARY)[Code] extends true ? Code : never;
}[StorageErrorCode];

/**
 * Whether an error is a temporary store outage. The CLI reports a full disk at once, but a queued job waits
 * until space is freed.
 */
export function isStoreOutage(error: unknown): boolean {
  if (error instanceof PlatformError) return error.code === 'store.hangs';
  return isStorageError(error) && (error.retryable || IS_TEMPORARY[error.code]);
}

/**
 * The time until which a job waits for its store: `outageMs` after the first attempt that hit the outage,
 * which is recorded in the job. If an attempt ran for longer than that, the store was available meanwhile and
 * the period restarts.
 */
export async function recordOutageAndGetDeadline<Data extends { readonly outageSince?: string | undefined }>(
  job: Pick<Job<Data>, 'data' | 'updateData'> & { readonly processedOn?: number | undefined },
  outageMs: number,
): Promise<number> {
  const now = new Date();
  const { outageSince } = job.data;
  if (outageSince !== undefined && now.getTime() - (job.processedOn ?? now.getTime()) <= outageMs)
    return Date.parse(outageSince) + outageMs;
  await job.updateData({ ...job.data, outageSince: now.toISOString() });
  return now.getTime() + outageMs;
}

/** Makes an outage error retryable until `deadline`, and final afterwards. */
export function makeOutageRetryableUntil(error: unknown, deadline: number, now = Date.now()): unknown {
  if (!(error instanceof KlosetError) || !isStoreOutage(error)) return error;
  const { code, message, advice, context } = error as KlosetError;
  return new KlosetError(code, message, { advice, context, retryable: now < deadline, cause: error.cause });
}
