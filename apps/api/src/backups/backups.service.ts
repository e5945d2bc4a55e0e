import { type RedisHandle, isFinished, requestCancel, findJobByKey } from '@etcd-kloset/jobs/internal';
import { type Principal, type RegisteredCluster } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { ApiError } from '../api-error.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { type InputOf } from '../contract/route.ts';
import type * as routes from '../contract/routes/backups.ts';
import { type JobView } from '../contract/routes/backups.ts';
import { type Page } from '../http/pagination.ts';
import { InventoryService } from '../inventory/inventory.service.ts';
import { Queues, promoteJob } from '../queues/queues.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { IndexRefreshService } from '../store-index/index-refresh.service.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { type AcceptedBackup, type BackupOptions, requestBackup } from './assign-request-to-backup.ts';
import { IdempotencyService } from './idempotency.service.ts';
import { listJobs } from './job-list.ts';
import { type FoundJob, findJob, noSuchJobError, describeJob } from './job-view.ts';
import { verifyResultsAgainstIndex } from './verify-job-results.ts';
import { noteUsedBackup } from '../request-access.ts';
import { computeWriteCost, WriteQuotaService } from '../quotas/write-quota.service.ts';

/** Requests, lists, cancels and retries backup jobs on behalf of a caller. */
@Injectable()
export class BackupsService {
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(Queues) private readonly queues!: Queues;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(InventoryService) private readonly inventory!: InventoryService;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(IndexRefreshService) private readonly indexRefresh!: IndexRefreshService;
  @Inject(IdempotencyService) private readonly idempotency!: IdempotencyService;
  @Inject(WriteQuotaService) private readonly quotas!: WriteQuotaService;

  /** Queues a backup of the cluster, or joins one that has not started yet. */
  async queueBackup(
    caller: Principal,
    name: string,
    { labels, keepForSeconds }: NonNullable<InputOf<typeof routes.requestBackup>['body']>,
    idempotencyKey: string | undefined,
  ): Promise<AcceptedBackup> {
    const cluster = await this.#requireClusterToBackUp(caller, name);
    const requestFingerprint = [
      'backup',
      cluster.name,
      labels,
      ...(keepForSeconds === undefined ? [] : [keepForSeconds]),
    ];
    return this.redisMonitor.runIfAvailable(() =>
      this.idempotency.runOnce(caller, cluster.name, idempotencyKey, requestFingerprint, (requestId) =>
        this.#requestWithinQuota(caller, cluster, {
          request: requestId,
          trigger: 'api',
          labels,
          keepForSeconds,
        }),
      ),
    );
  }

  async listForCluster(
    caller: Principal,
    clusterName: string,
    query: InputOf<typeof routes.listBackups>['query'],
  ): Promise<Page<JobView>> {
    const { name } = await this.clusterAccess.requireCluster(caller, clusterName);
    const filter = {
      cluster: name,
      states: query.state,
      isWanted: ({ cluster }: { cluster: string }) => cluster === name,
    };
    return this.#readJobPage(filter, query);
  }

  async list(caller: Principal, query: InputOf<typeof routes.listJobs>['query']): Promise<Page<JobView>> {
    if (caller.clusters !== undefined) await this.clusterAccess.listAll();
    const isWanted = ({ cluster }: { cluster: string }): boolean =>
      (query.cluster === undefined || cluster === query.cluster) &&
      this.clusterAccess.maySee(caller, cluster);
    return this.#readJobPage({ cluster: query.cluster, states: query.state, isWanted }, query);
  }

  async read(caller: Principal, id: string): Promise<JobView> {
    return this.#describeJob(await this.#findVisibleJob(caller, id));
  }

  /** Like `read`, but the result is as the worker reported it, without a comparison with the store. */
  async readAsReported(caller: Principal, id: string): Promise<JobView> {
    return this.#describeAsReported(await this.#findVisibleJob(caller, id));
  }

  async cancel(caller: Principal, id: string): Promise<JobView> {
    const foundJob = await this.#findVisibleJob(caller, id);
    await this.redisMonitor.runIfAvailable(() => cancelBackup(this.redis, this.queues, foundJob));
    noteUsedBackup({ cluster: foundJob.job.data.cluster, store: foundJob.job.data.store });
    return this.#describeJob(foundJob);
  }

  /** Queues a new backup with the labels of a failed one. @throws ApiError `job.not-failed` */
  async retry(caller: Principal, id: string): Promise<AcceptedBackup> {
    const { job } = await this.#findVisibleJob(caller, id);
    if (!(await this.redisMonitor.runIfAvailable(() => job.isFailed()))) {
      throw new ApiError('job.not-failed', `The job ${job.data.backup} has not failed.`, {
        advice: 'To start a new backup of the cluster, use POST /v1/clusters/{cluster}/backups.',
      });
    }
    const cluster = await this.#requireClusterToBackUp(caller, job.data.cluster);
    const { labels, keepForSeconds, backup: retryOf } = job.data;
    return this.redisMonitor.runIfAvailable(() =>
      this.#requestWithinQuota(caller, cluster, {
        trigger: 'retry',
        labels,
        keepForSeconds,
        retryOf,
      }),
    );
  }

  #requestWithinQuota(
    caller: Principal,
    cluster: RegisteredCluster,
    options: BackupOptions,
  ): Promise<AcceptedBackup> {
    return this.quotas.spend(
      {
        kind: 'backup requests',
        caller: caller.name,
        cluster: cluster.name,
        cost: computeWriteCost(options),
      },
      () => requestBackup(this.redis, this.queues, caller, cluster, options),
    );
  }

  async #requireClusterToBackUp(caller: Principal, name: string): Promise<RegisteredCluster> {
    const cluster = await this.clusterAccess.requireCluster(caller, name);
    const refusal = this.inventory.findBackupRefusal(cluster);
    if (refusal !== undefined) throw refusal;
    return cluster;
  }

  /** Finds a job that the caller may see. @throws ApiError `job.not-found` */
  async #findVisibleJob(caller: Principal, id: string): Promise<FoundJob> {
    const foundJob = await this.redisMonitor.runIfAvailable(() => findJob(this.redis, this.queues, id));
    if (caller.clusters !== undefined) await this.clusterAccess.listAll();
    if (!this.clusterAccess.maySee(caller, foundJob.job.data.cluster)) throw noSuchJobError(id);
    return foundJob;
  }

  async #describeAsReported(foundJob: FoundJob): Promise<JobView> {
    const view = await this.redisMonitor.runIfAvailable(() => describeJob(this.redis, foundJob));
    if (view === undefined) throw noSuchJobError(foundJob.job.data.backup);
    return view;
  }

  async #describeJob(foundJob: FoundJob): Promise<JobView> {
    const view = await this.#describeAsReported(foundJob);
    const [verifiedView] = await verifyResultsAgainstIndex(this.storeIndex, this.indexRefresh, [view]);
    return verifiedView!;
  }

  async #readJobPage(
    filter: Parameters<typeof listJobs>[2],
    query: { readonly limit: number; readonly cursor?: string | undefined },
  ): Promise<Page<JobView>> {
    const page = await this.redisMonitor.runIfAvailable(() =>
      listJobs(this.redis, this.queues, filter, query),
    );
    return {
      ...page,
      items: await verifyResultsAgainstIndex(this.storeIndex, this.indexRefresh, page.items),
    };
  }
}

/** The limit for listing a backup's chunk jobs. It exceeds the number of chunks that fit into the staging area. */
const MAX_CHUNKS = 1000;

/** Requests the cancellation of a backup. @throws ApiError `job.finished` */
async function cancelBackup(
  redis: RedisHandle,
  { chunks: chunkQueues }: Pick<Queues, 'chunks'>,
  { job }: FoundJob,
): Promise<void> {
  const { backup: backupId } = job.data;
  if (isFinished(await job.getState())) {
    throw new ApiError('job.finished', `The job ${backupId} has already finished.`, {
      advice: 'Check the state of the job. Cancelling does not remove a stored snapshot.',
    });
  }
  await requestCancel(redis, backupId);
  // Promote the job, because a delayed job notices the cancellation only when it runs.
  await promoteJob(job);
  // No worker holds the backup while its chunks are processed. The first chunk job that notices the
  // cancellation fails, which fails the backup.
  const { unprocessed: pendingChildKeys = [] } = await job.getDependencies({
    unprocessed: { count: MAX_CHUNKS },
  });
  for (const chunkJobKey of pendingChildKeys) {
    const chunkJob = await findJobByKey(chunkQueues, chunkJobKey);
    if (chunkJob !== undefined) await promoteJob(chunkJob);
  }
}
