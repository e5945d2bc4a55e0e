import { type EventData } from '@etcd-kloset/jobs/internal';
import { type Boot, type Rounds, startBackgroundLoop } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { BackgroundService, type BackgroundTask } from '../background-service.base.ts';
import { createIsReplicaCheck } from '../copies/copy-state.ts';
import { EventHubService } from '../events/event-hub.service.ts';
import { BACKGROUND_QUEUES, type Queues } from '../queues/queues.ts';
import { IndexRefreshService } from '../store-index/index-refresh.service.ts';
import { createScanCoordinator } from '../store-index/scan-coordinator.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { watchStores } from './watch-stores.ts';

const MINUTE_MS = 60_000;
/** The retry interval for a store that could not be read. */
const TRY_AGAIN_MS = 5 * MINUTE_MS;

const REBUILD_INTERVAL_MS = 24 * 60 * MINUTE_MS;

/** Keeps the store index and the cluster registry in step with the stores. */
@Injectable()
export class StoreScanTasks extends BackgroundService {
  @Inject(BACKGROUND_QUEUES) private readonly backgroundQueues!: Queues;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(IndexRefreshService) private readonly indexRefresh!: IndexRefreshService;
  @Inject(EventHubService) private readonly eventHub!: EventHubService;

  protected start(): BackgroundTask[] {
    const { redis, config } = this.boot;
    const registrySync = startClusterRegistrySync(this.boot);
    return [
      registrySync,
      watchStores(this.boot, {
        redis,
        queues: this.backgroundQueues,
        storeIndex: this.storeIndex,
        indexRefresh: this.indexRefresh,
        coordinator: createScanCoordinator(redis),
        isReplicatedSnapshot: createIsReplicaCheck(config, this.storeIndex, this.backgroundQueues),
        onDefinitionsChanged: () => registrySync.wake(),
      }),
      this.eventHub.listen(({ event: { type, data } }) => {
        if (type === 'snapshots.forgotten')
          this.storeIndex.removeSnapshots(data as EventData<'snapshots.forgotten'>);
      }),
    ];
  }
}

/**
 * Rebuilds the Redis cache of cluster definitions from the stores: at startup, daily, and on `wake`. Each
 * problem is logged once while it lasts.
 *
 * Changes through the API update the cache directly. Other changes, such as a restored store, are detected
 * when the store is measured, because polling would cost one listing per cluster.
 */
function startClusterRegistrySync({ log, registry }: Pick<Boot, 'log' | 'registry'>): Rounds {
  let loggedProblemMessages = new Set<string>();
  let isRebuildDue = true;
  let lastRebuildStartMs = 0;
  const syncLoop = startBackgroundLoop({ name: 'registry', log, everyMs: TRY_AGAIN_MS }, async () => {
    if (!isRebuildDue && performance.now() - lastRebuildStartMs < REBUILD_INTERVAL_MS) return;
    isRebuildDue = false;
    lastRebuildStartMs = performance.now();
    const definitionProblems = await registry.rebuildCache().catch((error: unknown) => {
      isRebuildDue = true;
      throw error;
    });
    isRebuildDue ||= definitionProblems.some(({ kind }) => kind === 'unreachable');
    for (const { message, ...problem } of definitionProblems) {
      if (loggedProblemMessages.has(message)) continue;
      const logMessage =
        problem.kind === 'unreachable'
          ? 'The cluster definitions in a store cannot be read.'
          : 'A cluster definition is invalid or cannot be verified.';
      log.warn(logMessage, { ...problem, reason: message });
    }
    loggedProblemMessages = new Set(definitionProblems.map(({ message }) => message));
  });
  return {
    wake() {
      isRebuildDue = true;
      syncLoop.wake();
    },
    stop: () => syncLoop.stop(),
  };
}
