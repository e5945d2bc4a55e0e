import { KlosetError } from '@etcd-kloset/errors';
import {
  listChangedClusters,
  type RecentArrival,
  recentArrivals,
  type RedisHandle,
} from '@etcd-kloset/jobs/internal';
import { mapConcurrently } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { LRUCache } from 'lru-cache';
import { RedisMonitor, REDIS } from '../redis/redis-monitor.ts';
import { StoreIndexService } from './store-index.service.ts';
import { findIndexedCluster, hasSnapshot, type StoreState } from './store-state.ts';
import { ReadingsService } from './readings.service.ts';
import { waitForAllWithTimeout } from './wait-for-all.ts';

/** If a store does not answer within this time, the request uses the last scan. */
const LIMIT_MS = 5000;
/** A request for a cluster updates its reading if that is older than this. */
const FRESH_MS = 60_000;

const CLUSTERS_AT_ONCE = 4;

interface Where {
  readonly store?: string | undefined;
  readonly cluster?: string | undefined;
}

/** Brings the readings up to date before a request uses them. */
@Injectable()
export class IndexRefreshService {
  /** The reported snapshots that have been looked for. Redis keeps each for ten minutes. */
  readonly #handledReports = new LRUCache<string, true>({ max: 100_000, ttl: 11 * 60_000 });
  readonly #redis: RedisHandle;
  readonly #redisMonitor: RedisMonitor;
  readonly #storeIndex: StoreIndexService;
  readonly #readings: ReadingsService;

  constructor(
    @Inject(REDIS) redis: RedisHandle,
    @Inject(RedisMonitor) redisMonitor: RedisMonitor,
    @Inject(StoreIndexService) storeIndex: StoreIndexService,
    @Inject(ReadingsService) readings: ReadingsService,
  ) {
    this.#redis = redis;
    this.#redisMonitor = redisMonitor;
    this.#storeIndex = storeIndex;
    this.#readings = readings;
  }

  /**
   * Reads the clusters for which workers have reported a new snapshot or another change. A client that learns of a snapshot
   * from a job or an event therefore finds it on any replica.
   */
  async readReportedChanges({ store, cluster }: Where): Promise<void> {
    await waitForAllWithTimeout(
      this.#listReachableStores(store).map((state) => this.#readReportedInStore(state, cluster)),
      LIMIT_MS,
    );
  }

  /** Like {@link readReportedChanges}, and also looks for other programs' changes to the given cluster, at most once a minute. */
  async readChanges({ store, cluster }: Where): Promise<void> {
    const updates = this.#listReachableStores(store).flatMap(({ name }) =>
      cluster !== undefined && this.#readings.get({ name: cluster, store: name }).reading !== undefined
        ? this.#readings.update({ name: cluster, store: name }, { checkMs: FRESH_MS, readMs: Infinity })
        : [],
    );
    await waitForAllWithTimeout([this.readReportedChanges({ store, cluster }), ...updates], LIMIT_MS);
  }

  #listReachableStores(store: string | undefined): StoreState[] {
    return this.#storeIndex
      .listStoreStates()
      .filter(
        ({ name, checkedAt, error }) =>
          checkedAt !== undefined && error === undefined && (store ?? name) === name,
      );
  }

  async #readReportedInStore(
    { name: store, clustersByFolder }: StoreState,
    onlyCluster: string | undefined,
  ): Promise<void> {
    const [arrivals, changes] = await this.#redisMonitor.runIfAvailable(() =>
      Promise.all([recentArrivals(this.#redis, store), listChangedClusters(this.#redis, store)]),
    );
    for (const [name, time] of changes) this.#readings.markChanged({ name, store }, time);
    const isNew = ({ cluster, snapshot }: RecentArrival): boolean => {
      const indexed = findIndexedCluster(clustersByFolder, cluster);
      return (
        (onlyCluster ?? cluster) === cluster &&
        !this.#handledReports.has(`${store} ${snapshot}`) &&
        !(indexed && hasSnapshot(indexed, snapshot))
      );
    };
    await Promise.all([
      this.#readings.catchUp(
        [...changes.keys()].filter((name) => (onlyCluster ?? name) === name).map((name) => ({ name, store })),
        LIMIT_MS,
      ),
      mapConcurrently(
        [...Map.groupBy(arrivals.filter(isNew), ({ cluster }) => cluster)],
        CLUSTERS_AT_ONCE,
        async ([name, reported]) => {
          await this.#storeIndex.updateCluster(
            store,
            name,
            reported.map(({ snapshot }) => snapshot),
          );
          if (this.#readings.get({ name, store }).error === undefined)
            for (const { snapshot } of reported) this.#handledReports.set(`${store} ${snapshot}`, true);
        },
      ),
    ]);
  }
}

/** A request retries an unscanned store at most this often, and waits this long for it. */
const SCAN_RETRY_MS = 2000;
const NEVER = new AbortController().signal;

/**
 * The stores that have not been scanned since startup, after one more attempt. Their contents are unknown, so
 * they must not be reported as empty.
 *
 * @param scope a store counts as scanned if the one cluster that the request is about has been read
 */
export async function retryAndListUnscannedStores(
  storeIndex: StoreIndexService,
  { store, cluster }: Where,
): Promise<readonly StoreState[]> {
  const listUnscanned = (): StoreState[] =>
    storeIndex
      .listStoreStates()
      .filter(
        ({ name, scannedAt }) =>
          (store ?? name) === name &&
          (cluster === undefined
            ? scannedAt === undefined
            : !storeIndex.isKnown({ name: cluster, store: name })),
      );
  const storesDueForScanRetry = listUnscanned().filter(
    ({ checkedAt: lastScanAttemptAt }) =>
      lastScanAttemptAt === undefined || Date.now() - lastScanAttemptAt.getTime() > SCAN_RETRY_MS,
  );
  await waitForAllWithTimeout(
    storesDueForScanRetry.map(({ name }) => storeIndex.scan(name, NEVER)),
    cluster === undefined ? SCAN_RETRY_MS : 0,
  );
  if (cluster !== undefined)
    await waitForAllWithTimeout(
      listUnscanned().map(({ name }) => storeIndex.updateCluster(name, cluster)),
      SCAN_RETRY_MS,
    );
  return listUnscanned();
}

/**
 * The cluster's own store, if it is among the unscanned ones. Other stores are no substitute, because they may lack its
 * newest snapshots.
 */
export async function findUnscannedHomeStore(
  clusterAccess: { listAll(): Promise<readonly { readonly name: string; readonly store: string }[]> },
  cluster: string | undefined,
  unscannedStores: readonly StoreState[],
): Promise<StoreState | undefined> {
  if (cluster === undefined || unscannedStores.length === 0) return undefined;
  const homeStore = (await clusterAccess.listAll()).find(({ name }) => name === cluster)?.store;
  return unscannedStores.find(({ name }) => name === homeStore);
}

/** The error for a request that needs a store that has never been scanned. */
export function unscannedStoreError(state: StoreState): KlosetError {
  const { code, message, advice } = describeStoreError(state);
  return new KlosetError(code, `The contents of the store ${state.name} are not known yet: ${message}`, {
    advice: advice ?? 'Try again. GET /v1/stores shows the state of each store.',
    retryable: true,
  });
}

export function describeStoreError({ name, error }: StoreState): NonNullable<StoreState['error']> {
  return error ?? { code: 'store.hangs', message: `The store ${name} has not been scanned yet.` };
}
