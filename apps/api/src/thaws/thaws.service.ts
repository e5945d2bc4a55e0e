import {
  type JobQueue,
  type THAWS_QUEUE,
  THAW_TIERS,
  addThaw,
  jobWithState,
  orRedisError,
  parseJobFailure,
  thawJobId,
} from '@etcd-kloset/jobs/internal';
import { BOOT, type Boot, type Principal } from '@etcd-kloset/platform';
import { type ThawPlan, estimateThaw, getDefaultPriceList, requireThawable } from '@etcd-kloset/restore';
import { Inject, Injectable } from '@nestjs/common';
import { type InputOf } from '../contract/route.ts';
import { type FoundSnapshot } from '../contract/routes/snapshots.ts';
import type * as routes from '../contract/routes/thaws.ts';
import { type THAW_STATES, type ThawView } from '../contract/routes/thaws.ts';
import { Queues } from '../queues/queues.ts';
import { SnapshotFinderService, readThawPlan } from '../snapshots/snapshot-finder.service.ts';
import { signThawJob } from './thaw-worker.ts';

/** Estimates and starts the retrieval of snapshots from cold storage. */
@Injectable()
export class ThawsService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(Queues) private readonly queues!: Queues;
  @Inject(SnapshotFinderService) private readonly finder!: SnapshotFinderService;

  async plan(
    caller: Principal,
    snapshot: string,
    query: InputOf<typeof routes.planThaw>['query'],
  ): Promise<ThawView> {
    const foundSnapshot = await this.finder.find(caller, snapshot, query);
    const { cluster, plan: thawPlan } = await readThawPlan(this.boot, foundSnapshot);
    return orRedisError(buildThawView(this.queues.thaws, foundSnapshot, cluster.id, thawPlan, query.days));
  }

  async start(
    caller: Principal,
    snapshot: string,
    query: InputOf<typeof routes.thawSnapshot>['query'],
    body: InputOf<typeof routes.thawSnapshot>['body'],
  ): Promise<ThawView> {
    const foundSnapshot = await this.finder.find(caller, snapshot, query);
    const { cluster, plan: thawPlan } = await readThawPlan(this.boot, foundSnapshot);
    requireThawable(thawPlan, body);
    const thawJobData = {
      version: 1 as const,
      store: foundSnapshot.store,
      cluster: foundSnapshot.cluster,
      folder: cluster.id,
      snapshot: foundSnapshot.id,
      ...body,
      requestedAt: new Date().toISOString(),
      requestedBy: caller.name,
    };
    await addThaw(this.queues.thaws, signThawJob(cluster.ring, thawJobData));
    return orRedisError(buildThawView(this.queues.thaws, foundSnapshot, cluster.id, thawPlan, body.days));
  }
}

/** The API's view of a retrieval plan and of its job. */
async function buildThawView(
  queue: JobQueue<typeof THAWS_QUEUE>,
  { id, cluster, store }: FoundSnapshot,
  folder: string,
  thawPlan: ThawPlan,
  days: number,
): Promise<ThawView> {
  const thawJobView = await readThawJobView(queue, { store, folder, snapshot: id });
  const {
    hot: hotChunkTotals,
    frozen: frozenChunkTotals,
    thawing: thawingChunkTotals,
    thawed: thawedChunkTotals,
    absent: missingChunks,
    url,
  } = thawPlan;
  return {
    snapshot: id,
    cluster,
    store,
    readable: frozenChunkTotals.objects + thawingChunkTotals.objects + missingChunks.length === 0,
    hot: hotChunkTotals,
    frozen: frozenChunkTotals,
    thawing: thawingChunkTotals,
    thawed: {
      objects: thawedChunkTotals.objects,
      bytes: thawedChunkTotals.bytes,
      ...(thawedChunkTotals.until === undefined ? {} : { until: thawedChunkTotals.until.toISOString() }),
    },
    absent: missingChunks.length,
    days,
    tiers: THAW_TIERS.map((tier) => {
      const {
        refusedBy: unsupportedStorageClasses,
        requests: retrievalRequestCount,
        bytes,
        usual: typicalDuration,
        cost,
      } = estimateThaw(thawPlan, { tier, days }, getDefaultPriceList(url));
      return {
        tier,
        possible: unsupportedStorageClasses.length === 0,
        requests: retrievalRequestCount,
        bytes,
        ...(typicalDuration === undefined
          ? {}
          : { usualMs: { least: typicalDuration.leastMs, most: typicalDuration.mostMs } }),
        ...(cost === undefined ? {} : { cost }),
      };
    }),
    ...(thawJobView === undefined ? {} : { job: thawJobView }),
  };
}

async function readThawJobView(
  queue: JobQueue<typeof THAWS_QUEUE>,
  scope: { readonly store: string; readonly folder: string; readonly snapshot: string },
): Promise<ThawView['job']> {
  const foundJob = await jobWithState(queue, thawJobId(scope));
  if (foundJob === undefined) return undefined;
  const { job, state } = foundJob;
  const { tier, days: daysToStayThawed, requestedAt, requestedBy } = job.data;
  // Only a failed job's error is shown, because BullMQ keeps the error of an earlier attempt even after a later one succeeds.
  const error = state === 'failed' ? parseJobFailure(job) : undefined;
  return {
    state: toThawState(state),
    tier,
    days: daysToStayThawed,
    requestedAt,
    ...(requestedBy === undefined ? {} : { requestedBy }),
    ...(job.finishedOn === undefined ? {} : { finishedAt: new Date(job.finishedOn).toISOString() }),
    ...(error === undefined ? {} : { error }),
  };
}

function toThawState(state: string): (typeof THAW_STATES)[number] {
  switch (state) {
    case 'completed':
    case 'failed':
      return state;
    case 'active':
      return 'running';
    case 'delayed':
      return 'waiting';
    default:
      return 'queued';
  }
}
