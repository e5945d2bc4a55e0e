import { hash } from 'node:crypto';
import {
  emitOnce,
  keys,
  orRedisError,
  readRequestState,
  type RedisHandle,
  type RequestJob,
} from '@etcd-kloset/jobs/internal';
import {
  type Boot,
  type ClusterDefinition,
  type ClusterSchedule,
  type RegisteredCluster,
} from '@etcd-kloset/platform';
import { type Job } from 'bullmq';
import { assignRequestToBackup, type Dispatched } from '../backups/assign-request-to-backup.ts';
import { type BackupsQueue, type Queues } from '../queues/queues.ts';
import { type StoreIndexService } from '../store-index/store-index.service.ts';
import { findNewestClusterSnapshots } from '../store-index/store-state.ts';
import { computeJitterDelayMs, findLastDueTime } from './due-times.ts';

/**
 * A backup that has not started this long after its due time counts as missed, for example after an outage.
 */
export const GRACE_MS = 5 * 60_000;

export interface SchedulerContext {
  readonly redis: RedisHandle;
  readonly queues: Pick<Queues, 'backups'>;
  readonly storeIndex: Pick<StoreIndexService, 'get'>;
  readonly metrics: Boot['metrics'];
}

/**
 * The due times since `since` that need a backup now: the last missed time, which stands for all missed ones,
 * and a time that has just become due.
 */
export function findDueTimesNeedingBackup(schedule: ClusterSchedule, since: Date, now: Date): Date[] {
  const lastDueTime = findLastDueTime(schedule, now);
  const lastDueTimePastGrace = isPastGracePeriod(lastDueTime, now)
    ? lastDueTime
    : findLastDueTime(schedule, new Date(now.getTime() - GRACE_MS - 1));
  return (
    lastDueTime > lastDueTimePastGrace ? [lastDueTimePastGrace, lastDueTime] : [lastDueTimePastGrace]
  ).filter((time) => time >= since);
}

/**
 * Starts the backups that a cluster's schedule requires. Replicas may run this concurrently, because each due
 * time maps to one request id.
 */
export async function startDueBackups(
  context: SchedulerContext,
  cluster: RegisteredCluster,
  clock = (): Date => new Date(),
): Promise<void> {
  const { redis, queues, storeIndex } = context;
  const { name, store, schedule } = cluster;
  const queue = queues.backups.get(store);
  if (queue === undefined) return;
  const scheduleState = await orRedisError(redis.client.hgetall(scheduleStateKey(redis, name)));
  if (schedule === undefined || schedule.paused) {
    if (scheduleState.times !== NONE) await resetScheduleState(redis, name);
    return;
  }

  // Read the clock only now, because the Redis command may have waited through an outage.
  const now = clock();
  const storeState = storeIndex.get(store);
  const isStoreScanned = storeState?.scannedAt !== undefined;
  const { newest: newestSnapshot } = findNewestClusterSnapshots(storeState, name);
  const newestSnapshotTime = newestSnapshot === undefined ? undefined : new Date(newestSnapshot.time);
  const fingerprint = scheduleFingerprint(schedule);
  let unhandledSince = now;
  if (scheduleState.times === fingerprint && scheduleState.since !== undefined)
    unhandledSince = new Date(scheduleState.since);
  else {
    // Without state in Redis, the cluster is new or Redis lost its data. The store's newest snapshot then
    // shows what was missed.
    if (scheduleState.times === undefined && !isStoreScanned) return;
    if (scheduleState.times === undefined) unhandledSince = newestSnapshotTime ?? now;
    await saveScheduleState(redis, name, { times: fingerprint, since: unhandledSince.toISOString() });
  }

  const dueTimes = findDueTimesNeedingBackup(schedule, unhandledSince, now);
  // A missed time stays undecided until the store is scanned, because another program may have made the
  // backup.
  const timesAwaitingScan = dueTimes.filter((time) => isPastGracePeriod(time, now) && !isStoreScanned);
  for (const time of dueTimes) {
    const isCoveredBySnapshot =
      isPastGracePeriod(time, now) && newestSnapshotTime !== undefined && newestSnapshotTime >= time;
    if (!timesAwaitingScan.includes(time) && !isCoveredBySnapshot)
      await startScheduledBackup(context, queue, { ...cluster, schedule }, time, now);
  }
  if (dueTimes.length === 0 || timesAwaitingScan.length > 0) return;
  await saveScheduleState(redis, name, {
    times: fingerprint,
    since: new Date(dueTimes.at(-1)!.getTime() + 1).toISOString(),
  });
}

/**
 * Starts the backup for one due time, at most once. A late backup emits `schedule.missed` and skips its
 * jitter.
 */
export async function startScheduledBackup(
  { redis, metrics }: Pick<SchedulerContext, 'redis' | 'metrics'>,
  queue: BackupsQueue,
  cluster: RegisteredCluster & { readonly schedule: ClusterSchedule },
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
  if (!isPastGracePeriod(dueTime, now)) {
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

/** Starts a backup in place of one that an outage made fail. It does so at most once for each end of an outage. */
export async function repeatFailedBackup(
  redis: RedisHandle,
  queues: Pick<Queues, 'backups'>,
  cluster: RegisteredCluster,
  outageEnd: Date,
): Promise<void> {
  const queue = queues.backups.get(cluster.store);
  const requestId = buildScheduledRequestId(cluster.name, outageEnd);
  if (queue !== undefined)
    await assignRequestToBackup(redis, queue, cluster, {
      version: 1,
      request: requestId,
      cluster: cluster.name,
      trigger: 'catch-up',
    });
}

function isPastGracePeriod(dueTime: Date, now: Date): boolean {
  return now.getTime() - dueTime.getTime() > GRACE_MS;
}

const KEEP_MS = 400 * 24 * 3600 * 1000;
const NONE = 'none';

/**
 * Resets the schedule state of a cluster, so that a resumed or new schedule does not catch up on earlier
 * times.
 */
export async function resetScheduleState(redis: RedisHandle, name: string): Promise<void> {
  await saveScheduleState(redis, name, { times: NONE });
}

/**
 * @param scheduleState due times before its `since` need no backup, because they were already handled or belong to a
 * previous schedule
 */
async function saveScheduleState(
  redis: RedisHandle,
  name: string,
  scheduleState: { readonly times: string; readonly since?: string },
): Promise<void> {
  const key = scheduleStateKey(redis, name);
  await orRedisError(redis.client.hset(key, scheduleState));
  await orRedisError(redis.client.pexpire(key, KEEP_MS));
}

function scheduleStateKey({ prefix }: Pick<RedisHandle, 'prefix'>, name: string): string {
  return keys.schedule(prefix, `since/${name}`);
}

function scheduleFingerprint({ cron, timeZone }: ClusterSchedule): string {
  return `${cron} ${timeZone}`;
}

/** The placeholder request id in jobs from BullMQ's job schedulers, which earlier API versions used. */
const TICK_REQUEST = '00000000-0000-4000-8000-000000000000';

/** The due time of a job that an earlier API version scheduled, or undefined for any other job. */
export function getLegacyDueTime({ data, opts }: Pick<Job<RequestJob>, 'data' | 'opts'>): Date | undefined {
  const { prevMillis } = opts as { readonly prevMillis?: number };
  const isLegacyScheduledJob = data.trigger === 'schedule' && data.request === TICK_REQUEST;
  return isLegacyScheduledJob && prevMillis !== undefined ? new Date(prevMillis) : undefined;
}

/** Removes the job schedulers of earlier API versions, which would keep firing for outdated schedules. */
export async function removeLegacySchedulers(requests: Queues['requests']): Promise<void> {
  const schedulers = await orRedisError(requests.getJobSchedulers(0, -1, true));
  for (const { key } of schedulers)
    if (key.startsWith('schedule.')) await orRedisError(requests.removeJobScheduler(key));
}

/**
 * The deterministic request id (a version 8 UUID, RFC 9562) for a cluster's due time, so that all replicas
 * request the same backup.
 */
export function buildScheduledRequestId(cluster: ClusterDefinition['name'], dueTime: Date): string {
  const digest = hash('sha256', `schedule ${dueTime.toISOString()} ${cluster}`, 'buffer');
  digest[6] = (digest[6]! & 0x0f) | 0x80;
  digest[8] = (digest[8]! & 0x3f) | 0x80;
  const hex = digest.toString('hex', 0, 16);
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, '$1-$2-$3-$4-$5');
}
