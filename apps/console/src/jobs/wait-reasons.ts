/* Puts into words why a backup waits, and finds the worker that it lacks. */
import { type Job, type WorkerCount } from './pipeline-queries.ts';

export const WORKER_NAMES: Record<WorkerCount['kind'], string> = {
  'snapshot-worker': 'snapshot worker',
  'chunk-worker': 'chunk worker',
  'storage-writer': 'storage writer',
  follower: 'follower',
  'store-keeper': 'maintenance worker',
  'drill-worker': 'drill worker',
};

/** No backup can finish without these. */
export const BACKUP_WORKERS: readonly WorkerCount['kind'][] = [
  'snapshot-worker',
  'chunk-worker',
  'storage-writer',
];

const REASONS: Record<NonNullable<Job['waitingFor']>, string> = {
  schedule: 'Waiting for its scheduled time',
  'earlier-backup': 'Waiting for an earlier backup of the cluster',
  worker: 'Waiting for a free snapshot worker',
  'large-slot': 'Waiting for a slot for a large database',
  uploads: 'Waiting for uploads',
  retry: 'Waiting for the next attempt',
  store: 'Waiting for the store',
  cluster: 'Waiting for the cluster’s own hosts',
};

/** Returns the kind of worker that an unfinished job needs now, if none of that kind is running. */
export function findMissingWorker(
  job: Job,
  workers: readonly WorkerCount[],
  now = Date.now(),
): WorkerCount['kind'] | undefined {
  if (job.finishedAt !== undefined || (job.dueAt !== undefined && Date.parse(job.dueAt) > now))
    return undefined;
  const neededKinds = job.waitingFor === 'uploads' ? BACKUP_WORKERS : ['snapshot-worker'];
  return workers.find(
    ({ kind, store = job.store, live }) => live === 0 && store === job.store && neededKinds.includes(kind),
  )?.kind;
}

/** Returns undefined for a job that a worker is working on. */
export function describeWait(
  job: Job,
  workers: readonly WorkerCount[],
): { readonly text: string; readonly isBlocked: boolean } | undefined {
  const missingWorker = findMissingWorker(job, workers);
  if (missingWorker !== undefined)
    return { text: `No ${WORKER_NAMES[missingWorker]} is running`, isBlocked: true };
  return job.waitingFor && { text: REASONS[job.waitingFor], isBlocked: false };
}
