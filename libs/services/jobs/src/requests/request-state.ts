import { DAY_MS } from '@etcd-kloset/timing';
import { type Job } from 'bullmq';
import * as z from 'zod';
import {
  type BackupJob,
  type BackupResult,
  backupResultSchema,
  clusterName,
  storeName,
  uuid,
} from '../backup/backup-job.ts';
import { getBackupOrigin } from '../backup/backup-origin.ts';
import { JobsError } from '../errors.ts';
import { type EventOptions, makeEvent } from '../events/cloud-event.ts';
import { outcomeEvents } from '../events/emit-event.ts';
import { type CloudEvent } from '../events/event-types.ts';
import { readJobFailure } from '../queues/child-jobs.ts';
import { readJobWithoutScript } from '../queues/job-hashes.ts';
import { type JobFailure } from '../queues/job-state.ts';
import { backupsQueue, REQUESTS_QUEUE } from '../queues/queue-names.ts';
import { type RedisHandle } from '../redis/connect-redis.ts';
import { keys } from '../redis/key-names.ts';
import { orRedisError } from '../redis/redis-errors.ts';

/** How long the state of a request is kept. */
const REQUEST_STATE_TTL_MS = 7 * DAY_MS;

const requestFields = {
  request: uuid,
  cluster: clusterName,
  /** When the request was made (RFC 3339). */
  at: z.iso.datetime({ offset: true }),
  /** The `source` of the request's events, needed to rebuild them if the stream has dropped them. */
  source: z.string().optional(),
};

/**
 * The state stored in `request:<id>`: the request was either refused, or accepted as a new or joined backup.
 */
const requestStateSchema = z.discriminatedUnion('state', [
  z.object({
    ...requestFields,
    state: z.literal('accepted'),
    backup: uuid,
    store: storeName,
    joined: z.boolean(),
  }),
  z.object({
    ...requestFields,
    state: z.literal('refused'),
    error: z.object({ code: z.string(), message: z.string(), advice: z.string().optional() }),
  }),
]);
export type RequestState = z.infer<typeof requestStateSchema>;

/** Stores the dispatcher's decision on a request. Call this before emitting the corresponding event. */
export async function writeRequestState(redis: RedisHandle, state: RequestState): Promise<void> {
  const key = keys.request(redis.prefix, state.request);
  const json = JSON.stringify(requestStateSchema.parse({ source: redis.source, ...state }));
  await orRedisError(redis.client.set(key, json, 'PX', REQUEST_STATE_TTL_MS));
}

/** Returns `undefined` if the request is undecided, unknown or expired. */
export async function readRequestState(
  redis: RedisHandle,
  requestId: string,
): Promise<RequestState | undefined> {
  const json = await orRedisError(redis.client.get(keys.request(redis.prefix, requestId)));
  return json === null ? undefined : requestStateSchema.parse(JSON.parse(json));
}

/** The status of a request according to its stored state and its job, without using the event stream. */
export type RequestOutcome =
  /** The request never existed or has expired. */
  | { readonly is: 'unknown' }
  /** The request job is waiting, running or being retried. */
  | { readonly is: 'waiting'; readonly at: number }
  /** The request job failed permanently. */
  | { readonly is: 'stuck'; readonly failure: JobFailure }
  | ({ readonly is: 'accepted'; readonly at: number } & AcceptedBackup)
  | { readonly is: 'refused'; readonly at: number; readonly events: CloudEvent[] };

export interface AcceptedBackup {
  readonly backup: string;
  readonly store: string;
  /** The `source` of the backup's events. */
  readonly source: string | undefined;
}

export async function lookUpRequest(redis: RedisHandle, requestId: string): Promise<RequestOutcome> {
  const state = await readRequestState(redis, requestId);
  if (state !== undefined) return toRequestOutcome(state);
  const job = await readJobWithoutScript(redis, REQUESTS_QUEUE, requestId);
  if (job?.state === 'failed')
    return { is: 'stuck', failure: (await readJobFailure(redis, job)) ?? NO_REASON };
  if (job?.state === 'open') return { is: 'waiting', at: job.timestamp };
  // The state is written before the job completes, so read it again in case that happened between the two reads.
  const rereadState = await readRequestState(redis, requestId);
  if (rereadState !== undefined) return toRequestOutcome(rereadState);
  // Redis may have lost the state in a crash. A completed request job also has the backup's id in its return value.
  const { data: assignment } = assignmentSchema.safeParse(job?.returnvalue);
  return job === undefined || assignment === undefined
    ? { is: 'unknown' }
    : { is: 'accepted', at: job.timestamp, ...assignment, source: redis.source };
}

const assignmentSchema = z.object({ backup: uuid, store: storeName });

function toRequestOutcome(state: RequestState): RequestOutcome {
  const requestedAtMs = Date.parse(state.at);
  const { source } = state;
  if (state.state === 'accepted')
    return { is: 'accepted', at: requestedAtMs, backup: state.backup, store: state.store, source };
  const { request: requestId, cluster, error } = state;
  return {
    is: 'refused',
    at: requestedAtMs,
    events: [makeEvent('request.refused', { request: requestId, cluster, error }, { source })],
  };
}

const NO_REASON: JobFailure = {
  code: 'job.unexpected',
  message: 'The job failed without a recorded reason.',
};

/**
 * The result or failure of a backup, with the events that report it. Their ids are the same in every process.
 * A backup whose snapshot is stored but doubtful has both.
 */
export type BackupOutcome = { readonly events: CloudEvent[] } & (
  | { readonly result: BackupResult; readonly error?: undefined }
  | { readonly result?: BackupResult; readonly error: JobFailure }
);

/**
 * Builds the outcome of a finished backup job. The caller must pass `state`, because BullMQ keeps the
 * `failedReason` of an earlier attempt even after the job completes.
 *
 * @param options the source and time of the events
 */
export async function backupOutcome(
  redis: RedisHandle,
  job: Pick<Job, 'id' | 'queueQualifiedName' | 'failedReason'> &
    Readonly<Record<'data' | 'returnvalue', unknown>>,
  state: 'completed' | 'failed',
  options: Pick<EventOptions, 'source' | 'time'> = { source: redis.source },
): Promise<BackupOutcome> {
  const { backup, store, cluster, doubtfulResult } = job.data as BackupJob;
  const origin = getBackupOrigin(job.data as BackupJob);
  if (state === 'failed') {
    const error = (await readJobFailure(redis, job)) ?? NO_REASON;
    if (doubtfulResult !== undefined)
      return {
        result: doubtfulResult,
        error,
        events: outcomeEvents(backup, doubtfulResult, { ...options, origin, error }),
      };
    return {
      error,
      events: [makeEvent('backup.failed', { backup, store, cluster, ...origin, error }, options)],
    };
  }
  const { data: result } = backupResultSchema.safeParse(job.returnvalue);
  if (result !== undefined) return { result, events: outcomeEvents(backup, result, { ...options, origin }) };
  throw new JobsError('job.invalid', `The job of backup ${backup} has an invalid result.`);
}

/**
 * Returns the final events and the finish time of a backup. `running` includes waiting and delayed jobs, and
 * `unknown` means that the job no longer exists.
 */
export async function lookUpBackupOutcome(
  redis: RedisHandle,
  { source, backup, store }: AcceptedBackup,
): Promise<{ readonly endedAt: number; readonly events: CloudEvent[] } | 'running' | 'unknown'> {
  const job = await readJobWithoutScript(redis, backupsQueue(store), backup);
  if (job === undefined) return 'unknown';
  if (job.state === 'open') return 'running';
  const endedAt = new Date(job.finishedOn ?? job.timestamp);
  const { events } = await backupOutcome(redis, job, job.state, { source, time: endedAt });
  return { endedAt: endedAt.getTime(), events };
}

export function unknownRequestError(requestId: string): JobsError {
  return new JobsError('request.unknown', `The request ${requestId} is unknown.`, {
    advice:
      'Check the id. Requests expire after seven days or 10,000 later backups. List the snapshots to see what is in the store.',
    context: { request: requestId },
  });
}
