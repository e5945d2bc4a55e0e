import { hash, randomUUID } from 'node:crypto';
import {
  type BackOff,
  backOffMs,
  type CloudEvent,
  emitOnce,
  keys,
  lookUpBackupOutcome,
  orRedisError,
  readRequestState,
  type RedisHandle,
} from '@etcd-kloset/jobs/internal';
import {
  type Boot,
  type ClusterDefinition,
  type ClusterSchedule,
  type RegisteredCluster,
  getActiveSchedule,
} from '@etcd-kloset/platform';
import { isMissed, listDueSnapshots } from '@etcd-kloset/tasks';
import { MINUTE_MS } from '@etcd-kloset/timing';
import { assignRequestToBackup, type Dispatched } from '../backups/assign-request-to-backup.ts';
import { type BackupsQueue, type Queues } from '../queues/queues.ts';
import { computeJitterDelayMs } from './due-times.ts';

type ScheduledCluster = RegisteredCluster & { readonly schedule: ClusterSchedule };

const REPEAT_BACK_OFF: BackOff = { firstMs: MINUTE_MS, mostMs: 10 * MINUTE_MS };

/** What Redis remembers about a cluster's schedule. */
interface ScheduleState {
  readonly times?: string;
  /** Due times before this one need no further backup, because they were already queued or belong to a previous schedule. */
  readonly since?: string;
  /** The id of the backup for the last due time. It is empty once that backup has stored a snapshot. */
  readonly backup?: string;
  /** How often that backup has been repeated. */
  readonly repetitions?: string;
}

export interface SchedulerContext {
  readonly redis: RedisHandle;
  readonly queues: Pick<Queues, 'backups'>;
  readonly metrics: Boot['metrics'];
  /** Calls `readUnservedSince`. It returns undefined while the store cannot be read. */
  readonly askStore: (cluster: ScheduledCluster, knownSince: Date, now: Date) => Promise<Date | undefined>;
  /** When this process first saw the current schedule of each cluster. */
  readonly firstSeen: Map<string, { readonly times: string; readonly at: Date }>;
}

/**
 * Queues a cluster's due snapshots, and repeats the last one until it is stored. Redis only remembers which times were
 * queued, and the store decides once a time was missed or Redis has lost its data. Replicas may run this concurrently,
 * because each due time and each repetition maps to one request id.
 */
export async function startDueBackups(
  context: SchedulerContext,
  cluster: RegisteredCluster,
  clock = (): Date => new Date(),
): Promise<void> {
  const { redis, queues, askStore, firstSeen } = context;
  const { name, store } = cluster;
  const schedule = getActiveSchedule(cluster);
  const queue = queues.backups.get(store);
  if (queue === undefined) return;
  const state: ScheduleState = await orRedisError(redis.client.hgetall(scheduleStateKey(redis, name)));
  if (schedule === undefined) {
    firstSeen.delete(name);
    if (state.times !== NONE) await resetScheduleState(redis, name);
    return;
  }

  // Read the clock only now, because the Redis command may have waited through an outage.
  const now = clock();
  const times = `${schedule.cron} ${schedule.timeZone}`;
  if (firstSeen.get(name)?.times !== times || state.times === NONE) firstSeen.set(name, { times, at: now });
  const scheduled = { ...cluster, schedule };
  const isStateLost = state.times === undefined;
  let since = isStateLost ? firstSeen.get(name)!.at : new Date((state.times === times && state.since) || now);
  let isDecided = true;
  if (isStateLost || listDueSnapshots(scheduled, since, now).some((time) => isMissed(time, now))) {
    const unservedSince = await askStore(scheduled, since, now);
    if (unservedSince === undefined) isDecided = false;
    else if (isStateLost || unservedSince > since) since = unservedSince;
  }
  if (isDecided && (state.times !== times || state.since !== since.toISOString()))
    await saveScheduleState(redis, name, { times, since: since.toISOString() });

  // A missed time waits for the store's answer, because another program may have made the backup.
  const dueTimes = listDueSnapshots(scheduled, since, now).filter(
    (time) => isDecided || !isMissed(time, now),
  );
  if (dueTimes.length === 0) return repeatUnlessSucceeded(redis, queue, cluster, state, now);
  let backup = '';
  for (const time of dueTimes)
    ({ backup } = await startScheduledBackup(context, queue, scheduled, time, now));
  // `times` is left out, so that the state still counts as lost if Redis has just lost these jobs.
  if (isDecided)
    await saveScheduleState(redis, name, {
      since: new Date(+dueTimes.at(-1)! + 1).toISOString(),
      backup,
      repetitions: '0',
    });
}

/** Starts a backup now, which is repeated like a scheduled one until it succeeds. A restart of etcd therefore notifies nobody. */
export async function startExtraScheduledBackup(
  redis: RedisHandle,
  queue: BackupsQueue,
  cluster: Pick<ClusterDefinition, 'name' | 'store' | 'endpoints'>,
): Promise<void> {
  const request = { version: 1, request: randomUUID(), cluster: cluster.name, trigger: 'catch-up' } as const;
  const { backup } = await assignRequestToBackup(redis, queue, cluster, request);
  await saveScheduleState(redis, cluster.name, { backup, repetitions: '0' });
}

/** Queues a repetition of the last scheduled backup, with a growing pause, unless that backup has stored a snapshot or was cancelled. */
async function repeatUnlessSucceeded(
  redis: RedisHandle,
  queue: BackupsQueue,
  cluster: RegisteredCluster,
  { backup = '', repetitions: repetitionsText = '0' }: ScheduleState,
  now: Date,
): Promise<void> {
  if (backup === '') return;
  const { name, store } = cluster;
  const outcome = await lookUpBackupOutcome(redis, { backup, store, source: redis.source });
  if (outcome === 'running') return;
  const repetitions = Number(repetitionsText);
  if (outcome !== 'unknown' && !outcome.events.some(callsForRepetition))
    return saveScheduleState(redis, name, { backup: '' });
  const dueAtMs =
    outcome === 'unknown' ? +now : outcome.endedAt + backOffMs(REPEAT_BACK_OFF, repetitions + 1);
  const repetition = await assignRequestToBackup(
    redis,
    queue,
    cluster,
    { version: 1, request: deriveRequestId(`repeat ${backup}`), cluster: name, trigger: 'catch-up' },
    { delayMs: Math.max(0, dueAtMs - +now) },
  );
  await saveScheduleState(redis, name, { backup: repetition.backup, repetitions: `${repetitions + 1}` });
}

/** A doubtful snapshot is not repeated, because a cluster that can never be verified would fill its store. */
function callsForRepetition(event: CloudEvent): boolean {
  if (event.type !== 'backup.failed') return false;
  const { error, snapshot } = (event as CloudEvent<'backup.failed'>).data;
  return snapshot === undefined && error.code !== 'backup.cancelled';
}

/**
 * Starts the backup for one due time, at most once. A late backup emits `schedule.missed` and skips its
 * jitter.
 */
async function startScheduledBackup(
  { redis, metrics }: Pick<SchedulerContext, 'redis' | 'metrics'>,
  queue: BackupsQueue,
  cluster: ScheduledCluster,
  dueTime: Date,
  now: Date,
): Promise<Dispatched> {
  const { name, store, schedule } = cluster;
  const request = {
    version: 1,
    request: buildScheduledRequestId(name, dueTime),
    cluster: name,
    due: dueTime.toISOString(),
  } as const;
  if (!isMissed(dueTime, now)) {
    const jitterDelayMs = computeJitterDelayMs(cluster, schedule);
    return assignRequestToBackup(
      redis,
      queue,
      cluster,
      { ...request, trigger: 'schedule' },
      { delayMs: jitterDelayMs },
    );
  }
  if ((await readRequestState(redis, request.request)) === undefined) {
    const reason = 'A scheduled backup was missed. Starting it now.';
    const missedEvent = { cluster: name, store, due: request.due, reason };
    if ((await emitOnce(redis, 'schedule.missed', missedEvent)) !== undefined) metrics.scheduleMissed.add(1);
  }
  return assignRequestToBackup(redis, queue, cluster, { ...request, trigger: 'catch-up' });
}

const KEEP_MS = 400 * 24 * 3600 * 1000;
const NONE = 'none';

/**
 * Resets the schedule state of a cluster, so that a resumed or new schedule does not catch up on earlier
 * times.
 */
export async function resetScheduleState(redis: RedisHandle, name: string): Promise<void> {
  await saveScheduleState(redis, name, { times: NONE, backup: '' });
}

async function saveScheduleState(
  redis: RedisHandle,
  name: string,
  scheduleState: ScheduleState,
): Promise<void> {
  const key = scheduleStateKey(redis, name);
  await orRedisError(redis.client.hset(key, scheduleState));
  await orRedisError(redis.client.pexpire(key, KEEP_MS));
}

function scheduleStateKey({ prefix }: Pick<RedisHandle, 'prefix'>, name: string): string {
  return keys.schedule(prefix, `since/${name}`);
}

/** The request id for a cluster's due time. */
export function buildScheduledRequestId(cluster: ClusterDefinition['name'], dueTime: Date): string {
  return deriveRequestId(`schedule ${dueTime.toISOString()} ${cluster}`);
}

/** Returns a deterministic id (a version 8 UUID, RFC 9562), so that all replicas request the same backup. */
function deriveRequestId(subject: string): string {
  const digest = hash('sha256', subject, 'buffer');
  digest[6] = (digest[6]! & 0x0f) | 0x80;
  digest[8] = (digest[8]! & 0x3f) | 0x80;
  const hex = digest.toString('hex', 0, 16);
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5');
}
