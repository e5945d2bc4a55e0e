import { type BackupJob, isFinished, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { type Job, type JobState, type Queue } from 'bullmq';
import * as z from 'zod';
import { type JobView } from '../contract/routes/backups.ts';
import { decodeCursor, encodeCursor, type Page, type PageRequest } from '../http/pagination.ts';
import { type BackupsQueue, type Queues } from '../queues/queues.ts';
import { describeJob } from './job-view.ts';

interface JobFilter {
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
  const jobIterators = [
    ...(after?.part === 'ended' ? [] : [iterateUnfinishedJobs(queues, after)]),
    ...((['committed', 'failed', 'cancelled'] as const).some(isStateWanted)
      ? [
          iterateFinishedJobs(
            redis,
            queues,
            ['completed', 'failed'],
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

/** There are few unfinished backups, so all of them are loaded. */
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
    const maxScore = pagePosition === undefined ? '+inf' : pagePosition.at;
    const jobLists = await Promise.all(
      queues.flatMap((queue) =>
        states.map(async (state) => {
          // The range includes the jobs that finished at the position's own time. They may all be listed already.
          const tiedJobCount = await redis.client.zcount(queue.toKey(state), maxScore, maxScore);
          const idsAndScores = await redis.client.zrevrangebyscore(
            queue.toKey(state),
            maxScore,
            '-inf',
            'WITHSCORES',
            'LIMIT',
            0,
            BATCH + tiedJobCount,
          );
          return toScorePairs(idsAndScores).map(([id, finishedAtMs]): EndedJob<Of> => ({
            id,
            at: finishedAtMs,
            state,
            queue,
          }));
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

function toScorePairs(flat: readonly string[]): [string, number][] {
  return Array.from({ length: flat.length / 2 }, (_, pairIndex) => [
    flat[2 * pairIndex]!,
    Number(flat[2 * pairIndex + 1]),
  ]);
}

function compareNewestFirst(a: JobPosition, b: JobPosition): number {
  return b.at - a.at || (a.id < b.id ? 1 : -1);
}

function isAfterCursor({ at, id }: JobPosition, position: JobPosition | undefined): boolean {
  return position === undefined || at < position.at || (at === position.at && id < position.id);
}
