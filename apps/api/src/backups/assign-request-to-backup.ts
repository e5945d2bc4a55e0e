import { randomUUID } from 'node:crypto';
import {
  emitOnce,
  getBackupOrigin,
  readRequestState,
  type RedisHandle,
  type RequestJob,
  writeRequestState,
} from '@etcd-kloset/jobs/internal';
import { DEFAULT_KEEP_FOR_MS, withoutMarkerLabels } from '@etcd-kloset/kloset';
import {
  backsItselfUp,
  getActiveTraceparent,
  type ClusterDefinition,
  PlatformError,
  type Principal,
  type RegisteredCluster,
} from '@etcd-kloset/platform';
import { ApiError } from '../api-error.ts';
import { type JobView } from '../contract/routes/backups.ts';
import { type BackupsQueue, type Queues } from '../queues/queues.ts';
import { ClusterBackupQueue } from './cluster-backup-queue.ts';
import { addClusterJob } from './cluster-jobs.ts';
import { describeJob } from './job-view.ts';

/** The backup to which a request was assigned. */
export interface Dispatched {
  readonly backup: string;
  readonly store: string;
  /** True if the request joined a backup that had not started yet. */
  readonly joined: boolean;
}

/**
 * Assigns a request to a backup that reads etcd after the request arrived. Dispatching the same request twice yields one backup.
 *
 * @param options.delayMs the jitter of a schedule
 * @throws ApiError `job.too-many`
 */
export async function assignRequestToBackup(
  redis: RedisHandle,
  queue: BackupsQueue,
  cluster: Pick<ClusterDefinition, 'name' | 'store' | 'endpoints'>,
  request: RequestJob,
  { delayMs = 0 }: { readonly delayMs?: number } = {},
): Promise<Dispatched> {
  const requestState = await readRequestState(redis, request.request);
  if (requestState?.state === 'accepted') return requestState;

  const { name, store } = cluster;
  const { backup: backupId, joined } = await new ClusterBackupQueue(redis, queue, {
    store,
    cluster: name,
  }).enqueueOrJoin(request, delayMs, backsItselfUp(cluster) || undefined);
  await writeRequestState(redis, {
    state: 'accepted',
    request: request.request,
    cluster: name,
    at: new Date().toISOString(),
    backup: backupId,
    store,
    joined,
  });
  const joinedJob = joined ? await queue.getJob(backupId) : undefined;
  await emitOnce(
    redis,
    'backup.requested',
    {
      backup: backupId,
      cluster: name,
      store,
      ...getBackupOrigin(joinedJob?.data ?? request),
      trigger: request.trigger,
      request: request.request,
      joined,
      requestedBy: request.requestedBy,
    },
    { traceparent: getActiveTraceparent() },
  );
  await addClusterJob(redis, queue, { backup: backupId, cluster: name });
  return { backup: backupId, store, joined };
}

/** Removes from a request whatever would let its snapshot pass for one that the product took for its own purposes. */
export function withoutMarkers(request: RequestJob): RequestJob {
  const { labels, keepForSeconds, requestedBy } = request;
  return {
    ...request,
    labels: labels && withoutMarkerLabels(labels),
    // The follower's snapshots get no lifetime of their own, but an API key can have the same name.
    keepForSeconds: keepForSeconds ?? (requestedBy === 'follower' ? DEFAULT_KEEP_FOR_MS / 1000 : undefined),
  };
}

export interface AcceptedBackup {
  readonly job: JobView;
  readonly joined: boolean;
}

export type BackupOptions = Pick<RequestJob, 'trigger' | 'labels' | 'keepForSeconds' | 'retryOf'> &
  Partial<Pick<RequestJob, 'request'>>;

/** Requests a backup on behalf of an API caller. */
export async function requestBackup(
  redis: RedisHandle,
  queues: Pick<Queues, 'backups'>,
  principal: Principal,
  cluster: RegisteredCluster,
  backupOptions: BackupOptions,
): Promise<AcceptedBackup> {
  const queue = queues.backups.get(cluster.store);
  if (queue === undefined) throw noSuchStoreError(cluster);
  const { backup: backupId, joined } = await assignRequestToBackup(
    redis,
    queue,
    cluster,
    withoutMarkers({
      version: 1,
      request: randomUUID(),
      cluster: cluster.name,
      requestedBy: principal.name,
      ...backupOptions,
    }),
  );
  const job = await queue.getJob(backupId);
  const view = job && (await describeJob(redis, { job, queue }));
  if (view === undefined) throw jobLostError(cluster);
  return { job: view, joined };
}

/** Redis restarted and lost writes that it had not flushed. */
function jobLostError({ name }: RegisteredCluster): ApiError {
  return new ApiError(
    'job.lost',
    `Redis lost the backup request for ${JSON.stringify(name)} right after accepting it.`,
    { advice: 'Repeat the request. No backup was started.', retryable: true },
  );
}

function noSuchStoreError({ name, store }: RegisteredCluster): PlatformError {
  return new PlatformError(
    'store.unknown',
    `The store ${store} of the cluster ${JSON.stringify(name)} is not in the configuration of this service.`,
    { advice: 'Add the store to the configuration.' },
  );
}
