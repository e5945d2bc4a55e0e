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
    const { cluster, plan } = await readThawPlan(this.boot, foundSnapshot);
    return orRedisError(buildThawView(this.queues.thaws, foundSnapshot, cluster.id, plan, query.days));
  }

  async start(
    caller: Principal,
    snapshot: string,
    query: InputOf<typeof routes.thawSnapshot>['query'],
    body: InputOf<typeof routes.thawSnapshot>['body'],
  ): Promise<ThawView> {
    const foundSnapshot = await this.finder.find(caller, snapshot, query);
    const { cluster, plan } = await readThawPlan(this.boot, foundSnapshot);
    requireThawable(plan, body);
    const job = {
      version: 1 as const,
      store: foundSnapshot.store,
      cluster: foundSnapshot.cluster,
      folder: cluster.id,
      snapshot: foundSnapshot.id,
      ...body,
      requestedAt: new Date().toISOString(),
      requestedBy: caller.name,
    };
    await addThaw(this.queues.thaws, signThawJob(cluster.ring, job));
    return orRedisError(buildThawView(this.queues.thaws, foundSnapshot, cluster.id, plan, body.days));
  }
}

/** The API's view of a retrieval plan and of its job. */
async function buildThawView(
  queue: JobQueue<typeof THAWS_QUEUE>,
  { id, cluster, store }: FoundSnapshot,
  folder: string,
  plan: ThawPlan,
  days: number,
): Promise<ThawView> {
  const job = await readThawJobView(queue, { store, folder, snapshot: id });
  const { hot, frozen, thawing, thawed, absent, url } = plan;
  return {
    snapshot: id,
    cluster,
    store,
    readable: frozen.objects + thawing.objects + absent.length === 0,
    hot,
    frozen,
    thawing,
    thawed: {
      objects: thawed.objects,
      bytes: thawed.bytes,
      ...(thawed.until === undefined ? {} : { until: thawed.until.toISOString() }),
    },
    absent: absent.length,
    days,
    tiers: THAW_TIERS.map((tier) => {
      const {
        refusedBy,
        requests,
        bytes,
        usual: typicalDuration,
        cost,
      } = estimateThaw(plan, { tier, days }, getDefaultPriceList(url));
      return {
        tier,
        possible: refusedBy.length === 0,
        requests,
        bytes,
        ...(typicalDuration === undefined
          ? {}
          : { usualMs: { least: typicalDuration.leastMs, most: typicalDuration.mostMs } }),
        ...(cost === undefined ? {} : { cost }),
      };
    }),
    ...(job === undefined ? {} : { job }),
  };
}

async function readThawJobView(
  queue: JobQueue<typeof THAWS_QUEUE>,
  scope: { readonly store: string; readonly folder: string; readonly snapshot: string },
): Promise<ThawView['job']> {
  const foundJob = await jobWithState(queue, thawJobId(scope));
  if (foundJob === undefined) return undefined;
  const { job, state } = foundJob;
  const { tier, days, requestedAt, requestedBy } = job.data;
  // Only a failed job's error is shown, because BullMQ keeps the error of an earlier attempt even after a later one succeeds.
  const error = state === 'failed' ? parseJobFailure(job) : undefined;
  return {
    state: toThawState(state),
    tier,
    days,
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
