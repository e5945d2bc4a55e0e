import {
  isFollowerRequest,
  toJobFailure,
  parseJobFailure,
  type RedisHandle,
  type RequestJob,
  REQUESTS_QUEUE,
} from '@etcd-kloset/jobs/internal';
import { type Boot, PlatformError, type RegisteredCluster } from '@etcd-kloset/platform';
import { type Job, type Worker } from 'bullmq';
import { ApiError } from '../api-error.ts';
import {
  assignRequestToBackup,
  type Dispatched,
  withoutMarkers,
} from '../backups/assign-request-to-backup.ts';
import { type Queues, startWorker } from '../queues/queues.ts';
import { refuseRequest } from './refuse-request.ts';

type FindCluster = (name: string) => Promise<RegisteredCluster | undefined>;

/** Starts the worker that turns jobs of the `requests` queue into backups. */
export function startRequestWorker(
  boot: Boot,
  redis: RedisHandle,
  queues: Queues,
  findCluster: FindCluster,
): Worker {
  const { worker } = startWorker(boot, redis, REQUESTS_QUEUE, (job: RequestsJob) =>
    processRequest(redis, queues, findCluster, job),
  );
  worker.on('failed', (job) => {
    // A job without `finishedOn` is tried again.
    if (typeof job?.finishedOn !== 'number') return;
    refuseRequest(redis, job, parseJobFailure(job)!).catch((error: unknown) => {
      boot.log.warn(
        'A backup request was refused, but the event that reports this could not be emitted. The API will retry.',
        { job: job.id, error },
      );
    });
  });
  return worker as Worker;
}

type Outcome = Dispatched | 'refused';
type RequestsJob = Job<RequestJob, Outcome>;

/** Processes one request. A refused request completes its job, and is reported by an event. */
async function processRequest(
  redis: RedisHandle,
  queues: Queues,
  findCluster: FindCluster,
  job: RequestsJob,
): Promise<Outcome> {
  const request = job.data;
  const cluster = await findCluster(request.cluster);
  const backupQueue = cluster === undefined ? undefined : queues.backups.get(cluster.store);
  if (cluster === undefined || backupQueue === undefined) {
    await refuseRequest(redis, job, toJobFailure(unknownClusterError(request.cluster)));
    return 'refused';
  }
  const checkedRequest = (await isFollowerRequest(redis, request.request))
    ? request
    : withoutMarkers(request);
  return assignRequestToBackup(redis, backupQueue, cluster, checkedRequest).catch(async (error: unknown) => {
    if (!(error instanceof ApiError)) throw error;
    await refuseRequest(redis, job, toJobFailure(error));
    return 'refused' as const;
  });
}

function unknownClusterError(name: string): PlatformError {
  return new PlatformError('cluster.unknown', `There is no cluster ${JSON.stringify(name)}.`, {
    advice: 'Register it over the API or in the configuration file; names are case-sensitive.',
  });
}
