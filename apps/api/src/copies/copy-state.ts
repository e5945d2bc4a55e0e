import {
  copyJobId,
  copyResultSchema,
  parseJobFailure,
  jobWithState,
  orRedisError,
} from '@etcd-kloset/jobs/internal';
import { type Configuration } from '@etcd-kloset/platform';
import { type Job } from 'bullmq';
import type { CopyView } from '../contract/routes/snapshots.ts';
import type { CopyJobQueue, Queues } from '../queues/queues.ts';
import { type StoreIndexService } from '../store-index/store-index.service.ts';
import type { StoreState } from '../store-index/store-state.ts';
import { isInStore, listReplications, type SourceSnapshot } from './replication-targets.ts';

/** Tolerance for the clocks of workers, which record when a job finished. */
const CLOCK_SKEW_MS = 10 * 60_000;

export type CopyState = Omit<CopyView, 'store'>;

/** The state of a copy that the last scan did not find in its target, derived from the copy job. */
export async function readCopyState(
  queue: CopyJobQueue,
  target: StoreState | undefined,
  snapshot: Pick<SourceSnapshot, 'folder' | 'snapshot'>,
): Promise<CopyState> {
  const foundJob = await jobWithState(queue, copyJobId(snapshot));
  if (foundJob === undefined) return { state: 'waiting' };
  const { job, state } = foundJob;
  const error = parseJobFailure(job);
  const errorFields = error === undefined ? {} : { error };
  switch (state) {
    case 'completed':
      return mayHaveFinishedSinceScan(job, target) && didJobCopySnapshot(job)
        ? { state: 'copied', at: toIsoTime(job.finishedOn) }
        : { state: 'waiting' };
    case 'failed':
      return { state: 'failed', at: toIsoTime(job.finishedOn), ...errorFields };
    case 'active':
      return { state: 'running', at: toIsoTime(job.processedOn) };
    default:
      return { state: 'waiting', at: toIsoTime(job.timestamp), ...errorFields };
  }
}

/**
 * Whether the job may have finished after the last scan of the target. If it finished earlier and the copy is
 * missing, the snapshot is copied again.
 */
export function mayHaveFinishedSinceScan(
  { finishedOn = 0 }: Pick<Job, 'finishedOn'>,
  target: StoreState | undefined,
): boolean {
  return target?.scannedAt === undefined || finishedOn > target.scannedAt.getTime() - CLOCK_SKEW_MS;
}

/** Whether a completed job made the copy. A job also completes, without copying, if the source snapshot no longer exists. */
function didJobCopySnapshot({ returnvalue }: Pick<Job, 'returnvalue'>): boolean {
  return copyResultSchema.safeParse(returnvalue).data?.outcome === 'copied';
}

function toIsoTime(ms: number | undefined): string | undefined {
  return ms === undefined ? undefined : new Date(ms).toISOString();
}

/**
 * Returns a test for whether a snapshot was replicated into a store: a source store has it, or a copy job
 * exists for it.
 */
export function createIsReplicaCheck(
  config: Pick<Configuration, 'stores'>,
  storeIndex: Pick<StoreIndexService, 'get'>,
  queues: Pick<Queues, 'copies'>,
): (store: string, folder: string, snapshot: string) => Promise<boolean> {
  const replications = listReplications(config);
  return async (store, folder, snapshot) => {
    const incomingReplications = replications.filter(({ to }) => to === store);
    if (incomingReplications.some(({ from }) => isInStore(storeIndex.get(from), { folder, snapshot })))
      return true;
    const copyQueue = queues.copies.get(store);
    return (
      copyQueue !== undefined &&
      (await orRedisError(copyQueue.getJob(copyJobId({ folder, snapshot })))) !== undefined
    );
  };
}
