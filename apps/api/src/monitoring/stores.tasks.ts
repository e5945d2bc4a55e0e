import { type Boot, type Rounds, startBackgroundLoop } from '@etcd-kloset/platform';
import { MINUTE_MS, unlessAborted } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { BackgroundService, type BackgroundTask } from '../background-service.base.ts';
import { EventHubService } from '../event-hub/event-hub.service.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { InventoryService } from '../inventory/inventory.service.ts';
import { startClusterEventLoop } from '../event-hub/start-cluster-event-loop.ts';
import { ProblemMonitor } from '../notifier/problem-monitor.ts';
import { IF_OUTDATED, ReadingsService } from '../store-index/readings.service.ts';
import { waitForAllWithTimeout } from '../store-index/wait-for-all.ts';
import { updateReadings } from './update-readings.ts';
import { updateMeasures } from './update-measures.ts';

/** The retry interval for a store that could not be read. */
const TRY_AGAIN_MS = 5 * MINUTE_MS;

const REBUILD_INTERVAL_MS = 24 * 60 * MINUTE_MS;

/** A measurement that has failed is repeated after this time. */
const MEASURE_AGAIN_MS = 60 * MINUTE_MS;

const READ_TIMEOUT_MS = 1000;

/** Keeps the store index, the clusters' readings and the cluster registry in step with the stores. */
@Injectable()
export class StoreScanTasks extends BackgroundService {
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(EventHubService) private readonly eventHub!: EventHubService;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(InventoryService) private readonly inventory!: InventoryService;
  @Inject(ReadingsService) private readonly readings!: ReadingsService;

  protected start(): BackgroundTask[] {
    const { config, log, registry, stores } = this.boot;
    const registrySync = startClusterRegistrySync(this.boot);
    const startLoop = (name: string, runRound: (signal: AbortSignal) => Promise<void>): Rounds =>
      startBackgroundLoop({ name, log, everyMs: config.api.storeScan }, (signal) =>
        unlessAborted(runRound(signal), signal),
      );
    const loopsByStore = new Map(
      stores.names.map((store) => {
        const reading = startLoop(`clusters in store ${store}`, (signal) =>
          this.#readClusters(store, signal),
        );
        const measuring = startLoop(`sizes of store ${store}`, this.#createMeasurer(store, registrySync));
        const scanning = startLoop(`store ${store}`, async (signal) => {
          await this.storeIndex.scan(store, signal);
          reading.wake();
          measuring.wake();
        });
        return [store, { reading, measuring, scanning }];
      }),
    );
    this.storeIndex.onListed = (store) => loopsByStore.get(store)!.reading.wake();
    return [
      ...[...loopsByStore.values()].flatMap((loops) => Object.values(loops)),
      registrySync,

      // Only a rebuild closes the problem of a definition that has been replaced.
      this.eventHub.listen(({ event: { type, data } }) => {
        if (!['cluster.registered', 'cluster.changed', 'cluster.removed'].includes(type)) return;
        const { cluster } = data as { cluster: string };
        if (registry.listProblems().some((each) => each.cluster === cluster)) registrySync.wake();
      }),
      this.eventHub.listen(({ id, event: { type, data } }) => {
        if (!['cluster.gap', 'cluster.registered', 'cluster.removed'].includes(type)) return;
        const { store, cluster } = data as { store: string; cluster: string };
        this.readings.markChanged({ name: cluster, store }, id);
        // Only a round finds out whether a removed cluster is retired.
        if (type === 'cluster.removed') loopsByStore.get(store)?.reading.wake();
      }),
      startClusterEventLoop(
        this.eventHub,
        { name: 'changed clusters', log, types: ['cluster.gap', 'cluster.registered'] },
        (name) => this.#readCluster(name),
      ),
    ];
  }

  #createMeasurer(store: string, registrySync: Rounds): (signal: AbortSignal) => Promise<void> {
    let failedAt = -Infinity;
    return async (signal) => {
      if (performance.now() - failedAt < MEASURE_AGAIN_MS) return;
      const before = this.storeIndex.get(store)!.measures;
      await updateMeasures(this.boot, this.boot.redis, this.storeIndex, store, signal).catch(
        (error: unknown) => {
          failedAt = performance.now();
          throw error;
        },
      );
      if (
        before !== undefined &&
        before.configurations !== this.storeIndex.get(store)!.measures!.configurations
      )
        registrySync.wake();
    };
  }

  async #readCluster(name: string): Promise<void> {
    const cluster = await this.clusterAccess.find(name);
    const state = cluster && this.storeIndex.get(cluster.store);
    if (cluster === undefined || state?.scannedAt === undefined || state.error !== undefined) return;
    // A store that hangs must not delay the clusters of the others.
    await waitForAllWithTimeout([this.readings.update(cluster, IF_OUTDATED)], READ_TIMEOUT_MS);
  }

  async #readClusters(store: string, signal: AbortSignal): Promise<void> {
    const { scannedAt, error } = this.storeIndex.get(store)!;
    if (this.storeIndex.listClusters(store) === undefined || error !== undefined) return;
    await this.inventory.recordConfiguration(store);
    if (scannedAt === undefined) return;
    const active = (await this.clusterAccess.listAll()).filter((each) => each.store === store);
    const activeNames = new Set(active.map(({ name }) => name));
    const others = this.inventory.listInStore(store).filter(({ name }) => !activeNames.has(name));
    const { isStandby } = ProblemMonitor.getOrCreate(this.boot);
    await updateReadings(
      this.readings,
      { ...this.boot.config.api, isStandby },
      store,
      active,
      others,
      signal,
    );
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
    isRebuildDue ||= definitionProblems.some(({ kind, isRefused }) => kind === 'unreachable' || isRefused);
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
