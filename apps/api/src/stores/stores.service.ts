import { type RedisHandle, dailySizes } from '@etcd-kloset/jobs/internal';
import { BOOT, type Boot, FullStores, PlatformError, type Principal } from '@etcd-kloset/platform';
import { Inject, Injectable } from '@nestjs/common';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { type GrowthView, type StoreView } from '../contract/routes/stores.ts';
import { CopiesService } from '../copies/copies.service.ts';
import { type Page, type PageRequest, compareByKey, paginate } from '../http/pagination.ts';
import { REDIS, RedisMonitor } from '../redis/redis-monitor.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { type StoreState, sumMeasuredStoreSizes } from '../store-index/store-state.ts';
import { toKeepSettings } from '@etcd-kloset/kloset/policy-settings';

/** Reports the state, contents and growth of stores. */
@Injectable()
export class StoresService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(REDIS) private readonly redis!: RedisHandle;
  @Inject(RedisMonitor) private readonly redisMonitor!: RedisMonitor;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(CopiesService) private readonly copies!: CopiesService;

  async list(caller: Principal, query: PageRequest): Promise<Page<StoreView>> {
    if (caller.clusters !== undefined) await this.clusterAccess.listAll();
    const getStoreName = (state: StoreState): string => state.name;
    const page = paginate(
      [...this.storeIndex.listStoreStates()].sort(compareByKey(getStoreName)),
      getStoreName,
      query,
    );
    return {
      ...page,
      items: await Promise.all(page.items.map((state) => this.#describeStore(caller, state))),
    };
  }

  async read(caller: Principal, name: string): Promise<StoreView> {
    if (caller.clusters !== undefined) await this.clusterAccess.listAll();
    return this.#describeStore(caller, this.#requireStore(name));
  }

  async readGrowth(name: string): Promise<GrowthView> {
    const { name: store } = this.#requireStore(name);
    return { store, days: await this.redisMonitor.runIfAvailable(() => dailySizes(this.redis, store)) };
  }

  async #describeStore(caller: Principal, state: StoreState): Promise<StoreView> {
    const view = this.#describeFromIndex(caller, state);
    if (view.state !== 'reachable') return view;
    // A Redis outage is tolerated here, so that stores can still be listed while Redis is unavailable.
    const outOfSpaceReport = await this.redisMonitor
      .runIfAvailable(() => new FullStores(this.redis).get(state.name))
      .catch(() => undefined);
    return outOfSpaceReport === undefined ? view : { ...view, state: 'full', error: outOfSpaceReport.error };
  }

  #requireStore(name: string): StoreState {
    const state = this.storeIndex.get(name);
    if (state !== undefined) return state;
    throw new PlatformError('store.unknown', `There is no store ${name}.`, {
      advice: 'GET /v1/stores lists the configured stores.',
    });
  }

  /** Describes a store, counting only the clusters that the caller may see. */
  #describeFromIndex(principal: Principal, state: StoreState): StoreView {
    const { name, id, clustersByFolder, checkedAt, error, scannedAt } = state;
    const visibleClusters = [...clustersByFolder].filter(([, { cluster }]) =>
      this.clusterAccess.maySee(principal, cluster),
    );
    const seesAllClusters = principal.clusters === undefined;
    const { retention: defaultRetentionRules, retentionFor: labelRetentionPolicies } =
      this.boot.stores.config(name);
    return {
      name,
      kind: this.boot.stores.config(name).kind,
      id,
      state: toReachability(state),
      error,
      checkedAt: checkedAt?.toISOString(),
      scannedAt: scannedAt?.toISOString(),
      ownerKey: hasOwnerKey(this.boot, name),
      retention: defaultRetentionRules && toKeepSettings(defaultRetentionRules),
      retentionFor: labelRetentionPolicies
        // Omit policies that contradict the caller's label limit, because they apply to another team's clusters.
        .filter(({ labels }) =>
          Object.entries(labels).every(([key, value]) => (principal.clusters?.[key] ?? value) === value),
        )
        .map(({ labels, rules }) => ({ labels, rules: toKeepSettings(rules) })),
      lock: state.lock && { ...state.lock },
      clusters: visibleClusters.length,
      snapshots: visibleClusters.reduce((sum, [, indexedCluster]) => sum + indexedCluster.ids.length, 0),
      unreadable: seesAllClusters
        ? visibleClusters.reduce((sum, [, indexedCluster]) => sum + indexedCluster.unreadableIds.length, 0)
        : 0,
      sizes: sumMeasuredStoreSizes(
        state,
        seesAllClusters ? undefined : new Set(visibleClusters.map(([folder]) => folder)),
      ),
      ...(seesAllClusters
        ? {
            endangeredBy: state.endangeredBy?.map(({ message }) => message),
            copies: this.#describeOutgoingReplication(name),
          }
        : {}),
    };
  }

  #describeOutgoingReplication(store: string): StoreView['copies'] {
    return this.copies.summaries
      .filter(({ from }) => from === store)
      .map(({ to, states: countsByCopyState, oldestMissing, isLagging }) => ({
        store: to,
        ...countsByCopyState,
        lagging: isLagging,
        oldestMissing: oldestMissing?.toISOString(),
      }));
  }
}

/** A store stays `unknown` until its clusters have been read, because it would otherwise seem to be empty. */
function toReachability({ scannedAt, error }: StoreState): StoreView['state'] {
  if (error !== undefined) return 'unreachable';
  return scannedAt === undefined ? 'unknown' : 'reachable';
}

function hasOwnerKey({ stores }: Pick<Boot, 'stores'>, name: string): boolean {
  return stores.hasKeyFor(name, 'decrypt');
}
