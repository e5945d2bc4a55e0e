import {
  type BackupJob,
  isFinished,
  jobWithState,
  type RedisHandle,
  listJobsFinishedUntil,
  readFinishTimesMs,
} from '@etcd-kloset/jobs/internal';
import { type Job, type JobState, type Queue } from 'bullmq';
import * as z from 'zod';
import { type JobView } from '../contract/routes/backups.ts';
import { decodeCursor, encodeCursor, type Page, type PageRequest } from '../http/pagination.ts';
import { type BackupsQueue, type Queues } from '../queues/queues.ts';
import { listClusterJobIds } from './cluster-jobs.ts';
import { describeJob } from './job-view.ts';

interface JobFilter {
  /** Only the jobs of this cluster are read. */
  readonly cluster?: string | undefined;
  readonly isWanted: (job: Pick<BackupJob, 'cluster'>) => boolean;
  readonly states: readonly JobView['state'][] | undefined;
}

interface ListedJob extends JobPosition {
  readonly state: JobState;
  readonly queue: BackupsQueue;
}

/**
 * Unfinished jobs come first, ordered by request time. Finished jobs follow, ordered by finish time. Both
 * newest first.
 */
const position = z.object({ part: z.enum(['open', 'ended']), at: z.number(), id: z.string() });
type Position = z.infer<typeof position>;

const UNFINISHED_STATES: readonly JobState[] = [
  'active',
  'waiting',
  'waiting-children',
  'delayed',
  'prioritized',
];

/** A page of the backup jobs of all stores. Jobs are loaded lazily, only as far as the page needs. */
export async function listJobs(
  redis: RedisHandle,
  { backups }: Queues,
  filter: JobFilter,
  { limit, cursor }: PageRequest,
): Promise<Page<JobView>> {
  const cursorPosition = decodeCursor(cursor, position);
  const items: JobView[] = [];
  for await (const [foundJob, view] of iterateAllJobs(redis, [...backups.values()], filter, cursorPosition)) {
    items.push(view);
    // A full page always gets a cursor, to save a look-ahead. The last page may therefore be empty.
    if (items.length === limit) return { items, next: encodeCursor(toListPosition(foundJob)) };
  }
  return { items };
}

async function* iterateAllJobs(
  redis: RedisHandle,
  queues: readonly BackupsQueue[],
  filter: JobFilter,
  after: Position | undefined,
): AsyncGenerator<readonly [ListedJob, JobView]> {
  const isStateWanted = (state: JobView['state']): boolean => filter.states?.includes(state) ?? true;
  const clusterJobs =
    filter.cluster === undefined ? undefined : await listClusterJobs(redis, queues, filter.cluster, after);
  const jobIterators = clusterJobs
    ? [clusterJobs]
    : [
        ...(after?.part === 'ended' ? [] : [iterateUnfinishedJobs(queues, after)]),
        ...((['committed', 'failed', 'cancelled'] as const).some(isStateWanted)
          ? [
              iterateFinishedJobs(
                redis,
                queues,
                isStateWanted('committed') ? ['completed', 'failed'] : ['failed'],
                after?.part === 'ended' ? after : undefined,
              ),
            ]
          : []),
      ];
  for (const jobIterator of jobIterators) {
    for await (const batch of jobIterator) {
      const views = await Promise.all(
        batch.map((foundJob) => describeJobIfMatching(redis, foundJob, filter)),
      );
      for (const [index, view] of views.entries()) {
        if (view !== undefined && isStateWanted(view.state)) yield [batch[index]!, view];
      }
    }
  }
}

async function describeJobIfMatching(
  redis: RedisHandle,
  { queue, id, state }: ListedJob,
  filter: JobFilter,
): Promise<JobView | undefined> {
  const job = await queue.getJob(id);
  if (job === undefined || !filter.isWanted(job.data)) return undefined;
  return describeJob(redis, { job, queue }, state);
}

/** Returns the jobs of one cluster in batches. */
async function listClusterJobs(
  redis: RedisHandle,
  queues: readonly BackupsQueue[],
  cluster: string,
  after: Position | undefined,
): Promise<ListedJob[][]> {
  const jobs: ListedJob[] = [];
  for (const queue of queues) {
    const ids = await listClusterJobIds(redis, queue, cluster);
    if (ids.length > 0) jobs.push(...(await locateJobs(redis, queue, ids)));
  }
  const selectPart = (part: Position['part']): ListedJob[] =>
    jobs
      .filter(
        (job) => toListPosition(job).part === part && (after?.part !== part || isAfterCursor(job, after)),
      )
      .sort(compareNewestFirst);
  const ordered = [...(after?.part === 'ended' ? [] : selectPart('open')), ...selectPart('ended')];
  return Array.from({ length: Math.ceil(ordered.length / BATCH) }, (_, index) =>
    ordered.slice(index * BATCH, (index + 1) * BATCH),
  );
}

/** Finds the state and the position of each job that still exists. Finished jobs are not loaded for that. */
async function locateJobs(
  redis: RedisHandle,
  queue: BackupsQueue,
  ids: readonly string[],
): Promise<ListedJob[]> {
  const [completedAt, failedAt] = await Promise.all(
    (['completed', 'failed'] as const).map((state) => readFinishTimesMs(redis, queue, state, ids)),
  );
  const jobs = await Promise.all(
    ids.map(async (id, index): Promise<ListedJob | undefined> => {
      if (completedAt![index] !== undefined)
        return { id, queue, state: 'completed', at: completedAt![index] };
      if (failedAt![index] !== undefined) return { id, queue, state: 'failed', at: failedAt![index] };
      const found = await jobWithState(queue, id);
      return found && { id, queue, state: found.state, at: found.job.finishedOn ?? found.job.timestamp };
    }),
  );
  return jobs.filter((job) => job !== undefined);
}

/** Loads all unfinished backups, which can be several for each cluster, because their order spans queues and states. */
async function* iterateUnfinishedJobs(
  queues: readonly BackupsQueue[],
  after: Position | undefined,
): AsyncGenerator<ListedJob[]> {
  const jobLists = await Promise.all(
    queues.flatMap((queue) =>
      UNFINISHED_STATES.map(async (state) => {
        const jobs = (await queue.getJobs([state], 0, -1)) as (Job | undefined)[];
        return jobs.flatMap((job) =>
          job?.id === undefined ? [] : { at: job.timestamp, id: job.id, state, queue },
        );
      }),
    ),
  );
  // Deduplicate the jobs, because a job that changed its state between the queries appears twice.
  const jobsById = new Map(jobLists.flat().map((each) => [each.id, each]));
  yield [...jobsById.values()].sort(compareNewestFirst).filter((each) => isAfterCursor(each, after));
}

function toListPosition({ at, id, state }: ListedJob): Position {
  return { part: isFinished(state) ? 'ended' : 'open', at, id };
}

/** The position of a job in a list that is sorted newest first. */
interface JobPosition {
  readonly at: number;
  readonly id: string;
}

interface EndedJob<Of> extends JobPosition {
  readonly state: 'completed' | 'failed';
  readonly queue: Of;
}

const BATCH = 100;

/**
 * Finished jobs after a position, newest first. They are read from BullMQ's sorted sets by finish time, so
 * pages do not shift when jobs finish or are retried.
 */
export async function* iterateFinishedJobs<Of extends Pick<Queue, 'toKey'>>(
  redis: RedisHandle,
  queues: readonly Of[],
  states: readonly EndedJob<Of>['state'][],
  after: JobPosition | undefined,
): AsyncGenerator<EndedJob<Of>[]> {
  let pagePosition = after;
  for (;;) {
    const untilMs = pagePosition?.at;
    const jobLists = await Promise.all(
      queues.flatMap((queue) =>
        states.map(async (state) => {
          // The range includes the jobs that finished at the position's own time. They may all be listed already.
          const jobs = await listJobsFinishedUntil(redis, queue, state, untilMs, BATCH);
          return jobs.map((job): EndedJob<Of> => ({ ...job, state, queue }));
        }),
      ),
    );
    const batch = jobLists
      .flat()
      .sort(compareNewestFirst)
      .filter((each) => isAfterCursor(each, pagePosition))
      .slice(0, BATCH);
    pagePosition = batch.at(-1);
    if (pagePosition === undefined) return;
    yield batch;
  }
}

function compareNewestFirst(a: JobPosition, b: JobPosition): number {
  return b.at - a.at || (a.id < b.id ? 1 : -1);
}

function isAfterCursor({ at, id }: JobPosition, position: JobPosition | undefined): boolean {
  return position === undefined || at < position.at || (at === position.at && id < position.id);
}
