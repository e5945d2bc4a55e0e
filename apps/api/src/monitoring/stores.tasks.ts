import { type EventData } from '@etcd-kloset/jobs/internal';
import { type Boot, type Rounds, startBackgroundLoop } from '@etcd-kloset/platform';
import { unlessAborted } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { BackgroundService, type BackgroundTask } from '../background-service.base.ts';
import { createIsReplicaCheck } from '../copies/copy-state.ts';
import { EventHubService } from '../events/event-hub.service.ts';
import { BACKGROUND_QUEUES, type Queues } from '../queues/queues.ts';
import { IndexRefreshService } from '../store-index/index-refresh.service.ts';
import { createScanCoordinator } from '../store-index/scan-coordinator.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { InventoryService } from '../inventory/inventory.service.ts';
import { ReadingsService } from '../inventory/readings.service.ts';
import { updateReadings } from './update-readings.ts';
import { watchStores } from './watch-stores.ts';

const MINUTE_MS = 60_000;
/** The retry interval for a store that could not be read. */
const TRY_AGAIN_MS = 5 * MINUTE_MS;

const REBUILD_INTERVAL_MS = 24 * 60 * MINUTE_MS;

/** After these events, the stored state of their cluster is read again at once. */
const STATE_CHANGES =
  /^(drill\.|retention\.|cluster\.(gap|mass-deletion|registered|removed)$|store\.(checked|damaged)$)/;

/** Keeps the store index, the clusters' readings and the cluster registry in step with the stores. */
@Injectable()
export class StoreScanTasks extends BackgroundService {
  @Inject(BACKGROUND_QUEUES) private readonly backgroundQueues!: Queues;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(IndexRefreshService) private readonly indexRefresh!: IndexRefreshService;
  @Inject(EventHubService) private readonly eventHub!: EventHubService;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(InventoryService) private readonly inventory!: InventoryService;
  @Inject(ReadingsService) private readonly readings!: ReadingsService;

  protected start(): BackgroundTask[] {
    const { redis, config, log, stores } = this.boot;
    const registrySync = startClusterRegistrySync(this.boot);
    const readingLoops = new Map(
      stores.names.map((store) => [
        store,
        startBackgroundLoop(
          { name: `clusters in store ${store}`, log, everyMs: config.api.storeScan },
          (signal) => unlessAborted(this.#readClusters(store, signal), signal),
        ),
      ]),
    );
    return [
      ...readingLoops.values(),
      registrySync,
      watchStores(this.boot, {
        redis,
        queues: this.backgroundQueues,
        storeIndex: this.storeIndex,
        indexRefresh: this.indexRefresh,
        coordinator: createScanCoordinator(redis),
        isReplicatedSnapshot: createIsReplicaCheck(config, this.storeIndex, this.backgroundQueues),
        onDefinitionsChanged: () => registrySync.wake(),
        onScanned: (store) => readingLoops.get(store)!.wake(),
      }),
      this.eventHub.listen(({ event: { type, data } }) => {
        if (type === 'snapshots.forgotten')
          this.storeIndex.removeSnapshots(data as EventData<'snapshots.forgotten'>);
        if (!STATE_CHANGES.test(type)) return;
        const { store, cluster } = data as { readonly store: string; readonly cluster?: string };
        for (const place of cluster === undefined
          ? this.inventory.listInStore(store)
          : [{ name: cluster, store }])
          // A check of the whole store is urgent only where it may have closed a problem.
          if (type !== 'store.checked' || this.readings.get(place).reading?.stored.lastCheck?.sound === false)
            this.readings.markChanged(place);
        readingLoops.get(store)?.wake();
      }),
    ];
  }

  async #readClusters(store: string, signal: AbortSignal): Promise<void> {
    const { scannedAt, error } = this.storeIndex.get(store)!;
    if (scannedAt === undefined || error !== undefined) return;
    await this.inventory.update(store);
    const active = (await this.clusterAccess.listAll()).filter((each) => each.store === store);
    const activeNames = new Set(active.map(({ name }) => name));
    const others = this.inventory.listInStore(store).filter(({ name }) => !activeNames.has(name));
    await updateReadings(this.readings, this.boot.config.api, active, others, signal);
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
