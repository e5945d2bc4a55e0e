import { KlosetError } from '@etcd-kloset/errors';
import { type RecentArrival, recentArrivals, type RedisHandle } from '@etcd-kloset/jobs/internal';
import { withTimeoutOr } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { LRUCache } from 'lru-cache';
import { RedisMonitor, REDIS } from '../redis/redis-monitor.ts';
import { StoreIndexService } from './store-index.service.ts';
import { findIndexedCluster, includesSorted, type StoreState } from './store-state.ts';

/** If a store does not answer within this time, the request uses the last scan. */
const LIMIT_MS = 5000;
/** A request for a cluster rescans it if its last scan is older than this. */
const FRESH_MS = 60_000;

interface Where {
  readonly store?: string | undefined;
  readonly cluster?: string | undefined;
}

/** Brings the store index up to date before a request reads it. */
@Injectable()
export class IndexRefreshService {
  readonly #runningIndexUpdates = new Map<string, Promise<void>>();
  readonly #recentlyRescannedClusters = new LRUCache<string, true>({ max: 10_000, ttl: FRESH_MS });
  readonly #redis: RedisHandle;
  readonly #redisMonitor: RedisMonitor;
  readonly #storeIndex: StoreIndexService;

  constructor(
    @Inject(REDIS) redis: RedisHandle,
    @Inject(RedisMonitor) redisMonitor: RedisMonitor,
    @Inject(StoreIndexService) storeIndex: StoreIndexService,
  ) {
    this.#redis = redis;
    this.#redisMonitor = redisMonitor;
    this.#storeIndex = storeIndex;
  }

  /**
   * Indexes the snapshots that workers have recently recorded in Redis. A client that learns of a snapshot
   * from a job or an event therefore finds it on any replica.
   */
  async indexReportedSnapshots({ store, cluster }: Where): Promise<void> {
    await waitForAllWithTimeout(
      this.#listReachableStores(store).map((state) => this.#indexReportedInStore(state, cluster)),
      LIMIT_MS,
    );
  }

  /**
   * Like `indexReportedSnapshots`, and also rescans the given cluster for snapshots from other programs, at most once a minute.
   */
  async indexReportedAndRescan({ store, cluster }: Where): Promise<void> {
    await waitForAllWithTimeout(
      this.#listReachableStores(store).flatMap((state) => [
        this.#indexReportedInStore(state, cluster),
        ...(cluster === undefined ? [] : [this.#rescanIfStale(state, cluster)]),
      ]),
      LIMIT_MS,
    );
  }

  /**
   * Concurrent requests share one lookup. That is safe, because the lookup started after the snapshot
   * arrived.
   */
  #indexArrivals(store: string, reportedSnapshots: readonly RecentArrival[]): Promise<void> {
    const { cluster, snapshot } = reportedSnapshots.at(-1)!;
    const scanKey = `${store} ${snapshot}`;
    const startIndexing = (): Promise<void> =>
      reportedSnapshots.length === 1
        ? this.#storeIndex.addSnapshot(store, reportedSnapshots[0]!)
        : this.#storeIndex.scanCluster(store, cluster);
    const runningScan =
      this.#runningIndexUpdates.get(scanKey) ??
      startIndexing().finally(() => this.#runningIndexUpdates.delete(scanKey));
    this.#runningIndexUpdates.set(scanKey, runningScan);
    return runningScan;
  }

  /** Unavailable stores are left out. They are scanned completely when they are back. */
  #listReachableStores(store: string | undefined): StoreState[] {
    return this.#storeIndex
      .listStoreStates()
      .filter(({ scannedAt, error }) => scannedAt !== undefined && error === undefined)
      .filter(({ name }) => store === undefined || name === store);
  }

  async #indexReportedInStore(state: StoreState, requestedCluster: string | undefined): Promise<void> {
    const reportedSnapshots = await this.#redisMonitor.runIfAvailable(() =>
      recentArrivals(this.#redis, state.name),
    );
    const unindexedSnapshots = reportedSnapshots.filter(
      (arrival) =>
        (requestedCluster === undefined || arrival.cluster === requestedCluster) &&
        !isIndexed(state, arrival),
    );
    const unindexedSnapshotsByCluster = Map.groupBy(unindexedSnapshots, ({ cluster }) => cluster);
    await Promise.all(
      [...unindexedSnapshotsByCluster.values()].map((clusterArrivals) =>
        this.#indexArrivals(state.name, clusterArrivals),
      ),
    );
  }

  async #rescanIfStale({ name, clustersByFolder }: StoreState, cluster: string): Promise<void> {
    const indexedCluster = findIndexedCluster(clustersByFolder, cluster);
    const rescanThrottleKey = `${name} ${cluster}`;
    if (
      indexedCluster === undefined ||
      performance.now() - indexedCluster.scanStartedAt < FRESH_MS ||
      this.#recentlyRescannedClusters.has(rescanThrottleKey)
    )
      return;
    this.#recentlyRescannedClusters.set(rescanThrottleKey, true);
    await this.#storeIndex.scanCluster(name, cluster);
  }
}

function isIndexed({ clustersByFolder }: StoreState, { cluster, snapshot }: RecentArrival): boolean {
  return [...clustersByFolder.values()].some(
    (indexedCluster) => indexedCluster.cluster === cluster && includesSorted(indexedCluster.ids, snapshot),
  );
}

/** A request retries an unscanned store at most this often, and waits this long for it. */
const SCAN_RETRY_MS = 2000;
const NEVER = new AbortController().signal;

/**
 * The stores that have not been scanned since startup, after one more attempt. Their contents are unknown, so
 * they must not be reported as empty.
 *
 * @param isRelevantStore whether a store is relevant to the request
 */
export async function retryAndListUnscannedStores(
  storeIndex: StoreIndexService,
  isRelevantStore: (store: string) => boolean,
): Promise<readonly StoreState[]> {
  const listUnscanned = (): StoreState[] =>
    storeIndex
      .listStoreStates()
      .filter(({ name, scannedAt }) => scannedAt === undefined && isRelevantStore(name));
  const storesDueForScanRetry = listUnscanned().filter(
    ({ checkedAt: lastScanAttemptAt }) =>
      lastScanAttemptAt === undefined || Date.now() - lastScanAttemptAt.getTime() > SCAN_RETRY_MS,
  );
  await waitForAllWithTimeout(
    storesDueForScanRetry.map(({ name }) => storeIndex.scan(name, NEVER)),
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

/**
 * Waits for all promises to settle, but at most `ms`, so that an unresponsive store cannot block a request.
 */
export async function waitForAllWithTimeout(works: readonly Promise<unknown>[], ms: number): Promise<void> {
  await withTimeoutOr(Promise.allSettled(works), ms, () => undefined);
}
