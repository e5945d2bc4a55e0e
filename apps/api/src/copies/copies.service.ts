import {
  type RedisHandle,
  addCopy,
  copyJobId,
  findForgottenSnapshots,
  isJobsError,
  orRedisError,
} from '@etcd-kloset/jobs/internal';
import { BOOT, type Boot } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { ApiError } from '../api-error.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { type CopyView, type FoundSnapshot } from '../contract/routes/snapshots.ts';
import { Queues, promoteJob } from '../queues/queues.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { hasSnapshot } from '../store-index/store-state.ts';
import { type CopyState, readCopyState, mayHaveFinishedSinceScan } from './copy-state.ts';
import { type StoreComparison } from './reconcile-copies.ts';
import { type ReplicationSummary } from './replication-summaries.ts';
import { isInStore, listReplicationTargets } from './replication-targets.ts';
import { type IsCopyDue, createDueCopyCheck } from './target-retention.ts';
import { ReadingsService } from '../store-index/readings.service.ts';

/** Reports the replication state of snapshots, and retries failed copies. */
@Injectable()
export class CopiesService {
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(Queues) private readonly queues!: Queues;

  /** The latest comparison of each source store with its target, by `from/to`. `CopyTasks` updates it on the notifier. */
  readonly comparisons = new Map<string, StoreComparison>();
  /** The figures of the notifier's comparisons, on every replica. */
  summaries: readonly ReplicationSummary[] = [];
  readonly isCopyDue: IsCopyDue;
  readonly #boot: Boot;
  readonly #storeIndex: StoreIndexService;

  constructor(
    @Inject(BOOT) boot: Boot,
    @Inject(ClusterAccessService) clusterAccess: ClusterAccessService,
    @Inject(StoreIndexService) storeIndex: StoreIndexService,
    @Inject(ReadingsService) readings: ReadingsService,
  ) {
    this.#boot = boot;
    this.#storeIndex = storeIndex;
    this.isCopyDue = createDueCopyCheck(boot.config, clusterAccess, storeIndex, readings);
  }

  /** Adds the state of the snapshot's copy in each replication target. */
  async addCopyStates<View extends FoundSnapshot>(view: View): Promise<View & { copies: CopyView[] }> {
    const copyStates = await Promise.all(
      listReplicationTargets(this.#boot.config, view.store).map(async (store) => ({
        store,
        ...(await this.#readCopyState(view, store)),
      })),
    );
    return { ...view, copies: copyStates };
  }

  /**
   * Runs a failed or delayed copy now.
   *
   * @param foundSnapshot the snapshot in any store; the source is a store that has it and replicates to `to`
   * @throws ApiError `copy.none`, `copy.not-waiting`
   */
  async retry(foundSnapshot: FoundSnapshot, targetStore: string): Promise<CopyView> {
    const queue = this.queues.copies.get(targetStore);
    const sourceSnapshot = Object.values(this.#boot.config.stores)
      .filter(({ replicateTo }) => replicateTo.includes(targetStore))
      .map(({ name }) => ({ ...foundSnapshot, store: name }))
      .find((view) => this.#findFolderHoldingSnapshot(view) !== undefined);
    if (queue === undefined || sourceSnapshot === undefined)
      throw notReplicatedError(foundSnapshot, targetStore);
    const previousState = await this.#readCopyState(sourceSnapshot, targetStore);
    if (previousState.state === 'copied' || previousState.state === 'running')
      throw copyAlreadyStartedError(foundSnapshot, targetStore, previousState.state);
    const clusterFolder = this.#findFolderHoldingSnapshot(sourceSnapshot)!;
    const { cluster, id: snapshot, store: sourceStore } = sourceSnapshot;
    return this.redisMonitor.runIfAvailable(async () => {
      const hasJustCompleted = (job: { finishedOn?: number }, state: string): boolean =>
        state === 'completed' && mayHaveFinishedSinceScan(job, this.#storeIndex.get(targetStore));
      const wasJobAdded = await addCopy(
        queue,
        { version: 1, from: sourceStore, to: targetStore, cluster, folder: clusterFolder, snapshot },
        hasJustCompleted,
      );
      if (!wasJobAdded) {
        const job = await orRedisError(queue.getJob(copyJobId({ folder: clusterFolder, snapshot })));
        if (job !== undefined) await promoteJob(job);
      }
      return { store: targetStore, ...(await this.#readCopyState(sourceSnapshot, targetStore)) };
    });
  }

  async #readCopyState(view: FoundSnapshot, targetStore: string): Promise<CopyState> {
    const targetStoreState = this.#storeIndex.get(targetStore);
    const clusterFolder = this.#findFolderHoldingSnapshot(view);
    const queue = this.queues.copies.get(targetStore);
    if (clusterFolder === undefined || queue === undefined) return { state: 'waiting' };
    const snapshotLocation = { folder: clusterFolder, snapshot: view.id };
    if (isInStore(targetStoreState, snapshotLocation)) {
      const arrivedAt = targetStoreState?.clustersByFolder.get(clusterFolder)?.newest.get(view.id)?.arrivedAt;
      return { state: 'copied', at: arrivedAt?.toISOString() };
    }
    if (!this.isCopyDue({ from: view.store, to: targetStore }, snapshotLocation)) return { state: 'skipped' };
    try {
      return await this.redisMonitor.runIfAvailable(async () => {
        const state = await readCopyState(queue, targetStoreState, snapshotLocation);
        const isForgotten = (
          await findForgottenSnapshots(this.redis, targetStore, clusterFolder, [view.id])
        ).has(view.id);
        return state.state === 'waiting' && isForgotten ? { state: 'skipped' } : state;
      });
    } catch (error) {
      // Report the copy as waiting instead of failing, so that snapshots can still be listed while Redis is unavailable.
      if (isJobsError(error) && error.code === 'redis.unreachable') return { state: 'waiting' };
      throw error;
    }
  }

  /** The folder of a snapshot's cluster. It is the same in all stores that share the keys. */
  #findFolderHoldingSnapshot({ id, store, cluster }: FoundSnapshot): string | undefined {
    for (const [clusterFolder, indexedCluster] of this.#storeIndex.get(store)?.clustersByFolder ?? []) {
      if (indexedCluster.cluster === cluster && hasSnapshot(indexedCluster, id)) return clusterFolder;
    }
    return undefined;
  }
}

function notReplicatedError({ id }: FoundSnapshot, store: string): ApiError {
  return new ApiError('copy.none', `Snapshot ${id} is not replicated to the store ${store}.`, {
    advice: 'GET /v1/snapshots lists the replication targets of each snapshot.',
  });
}

function copyAlreadyStartedError(
  { id }: FoundSnapshot,
  store: string,
  state: 'copied' | 'running',
): ApiError {
  return new ApiError(
    'copy.not-waiting',
    state === 'copied'
      ? `Snapshot ${id} is in the store ${store}.`
      : `Snapshot ${id} is being copied to the store ${store}.`,
  );
}
