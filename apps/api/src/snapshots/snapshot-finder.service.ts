import {
  type Cluster,
  clusterByName,
  KlosetStoreError,
  findLatestEligibleSnapshot,
  listClusterObjects,
} from '@etcd-kloset/kloset';
import { type Boot, type Principal, BOOT } from '@etcd-kloset/platform';
import { listChunksToRead, openSnapshot, planThaw, type ThawPlan } from '@etcd-kloset/restore';
import { requireRetrievedFromColdStorage } from '@etcd-kloset/restore-plan';
import { Inject, Injectable } from '@nestjs/common';
import { ApiError } from '../api-error.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { LATEST } from '../contract/common.ts';
import type { FoundSnapshot } from '../contract/routes/snapshots.ts';
import {
  findUnscannedHomeStore,
  retryAndListUnscannedStores,
  unscannedStoreError,
  IndexRefreshService,
} from '../store-index/index-refresh.service.ts';
import { waitForAllWithTimeout } from '../store-index/wait-for-all.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { type ClusterSnapshots, hasSnapshot, includesSorted } from '../store-index/store-state.ts';
import { noteUsedBackup } from '../request-access.ts';

/** Limits the search for a snapshot to one cluster or store. */
export interface SnapshotScope {
  readonly cluster?: string | undefined;
  readonly store?: string | undefined;
}

/** How long a request waits for a store that does not answer. */
const TIMEOUT_MS = 5000;

/** Finds the store and cluster of a snapshot that a request names. */
@Injectable()
export class SnapshotFinderService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(IndexRefreshService) private readonly indexRefresh!: IndexRefreshService;

  /**
   * Finds a snapshot by id, or a cluster's `latest`, in any store. If the index lacks it, the stores are
   * queried, because it may have just been committed.
   *
   * @throws ApiError `http.bad-parameter` for `latest` without a cluster
   * @throws KlosetStoreError `snapshot.not-found`, also if the caller may not see the cluster
   * @throws KlosetError the error of a store that may hold the snapshot and has never been scanned
   */
  async find(principal: Principal, id: string, { cluster, store }: SnapshotScope): Promise<FoundSnapshot> {
    if (id === LATEST && cluster === undefined) throw clusterRequiredError();
    if (principal.clusters !== undefined) await this.clusterAccess.listAll();
    // `latest` is never answered from the index alone, because the index may be out of date.
    const scope = { cluster, store };
    let indexedSnapshot = id === LATEST ? undefined : findInIndex(this.storeIndex, id, scope);
    if (indexedSnapshot === undefined && id !== LATEST) {
      await this.indexRefresh.readReportedChanges(scope);
      indexedSnapshot = findInIndex(this.storeIndex, id, scope);
    }
    const unscannedStores =
      indexedSnapshot === undefined ? await retryAndListUnscannedStores(this.storeIndex, scope) : [];
    const ownStore = cluster === undefined ? undefined : this.clusterAccess.findOwnStore(cluster);
    const foundSnapshot = indexedSnapshot ?? (await rescanAndFind(this.storeIndex, id, scope, ownStore));
    const isVisible =
      foundSnapshot !== undefined && this.clusterAccess.maySee(principal, foundSnapshot.cluster);
    // If the cluster's own store was never scanned, the latest snapshot in another store may be an old copy.
    const requiredUnscannedStore = isVisible
      ? await findUnscannedHomeStore(this.clusterAccess, id === LATEST ? cluster : undefined, unscannedStores)
      : unscannedStores[0];
    if (requiredUnscannedStore !== undefined) throw unscannedStoreError(requiredUnscannedStore);
    const resolvedSnapshot =
      isVisible && id === LATEST ? await this.#resolveLatestWithCatalog(foundSnapshot) : foundSnapshot;
    if (isVisible && resolvedSnapshot !== undefined) {
      noteUsedBackup({
        cluster: resolvedSnapshot.cluster,
        store: resolvedSnapshot.store,
        snapshot: resolvedSnapshot.id,
      });
      return resolvedSnapshot;
    }
    throw new KlosetStoreError(
      'snapshot.not-found',
      `There is no snapshot ${id}${cluster === undefined ? '' : ` of ${cluster}`}${store === undefined ? '' : ` in ${store}`}.`,
      {
        advice: 'See GET /v1/snapshots for the snapshots that your API key can access.',
      },
    );
  }

  /** The index only chooses the store, and the catalog decides what `latest` is. While the store is unavailable, the index answers. */
  async #resolveLatestWithCatalog(indexed: FoundSnapshot): Promise<FoundSnapshot | undefined> {
    if (this.storeIndex.get(indexed.store)?.error !== undefined) return indexed;
    const { store, ring } = await this.boot.stores.open(indexed.store, 'read');
    const cluster = clusterByName(store, ring, indexed.cluster);
    const latestSnapshot = await findLatestEligibleSnapshot(cluster, await listClusterObjects(cluster));
    return latestSnapshot && { id: latestSnapshot.id, cluster: indexed.cluster, store: indexed.store };
  }
}

/**
 * Searches the index, reachable stores first.
 *
 * @param ownStore is preferred to a copy with the same snapshot, because it has the newest part of the change log
 */
function findInIndex(
  storeIndex: StoreIndexService,
  id: string,
  { cluster, store }: SnapshotScope,
  ownStore?: string,
): FoundSnapshot | undefined {
  let newestCandidate: FoundSnapshot | undefined;
  let candidateClusterIndex: ClusterSnapshots | undefined;
  const storeStates = storeIndex
    .listStoreStates()
    .filter(({ name }) => store === undefined || name === store)
    .sort((a, b) => Number(b.name === ownStore) - Number(a.name === ownStore));
  for (const storeState of [
    ...storeStates.filter(({ error }) => error === undefined),
    ...storeStates.filter(({ error }) => error !== undefined),
  ]) {
    for (const indexedCluster of storeState.clustersByFolder.values()) {
      if (cluster !== undefined && indexedCluster.cluster !== cluster) continue;
      if (hasSnapshot(indexedCluster, id))
        return { id, cluster: indexedCluster.cluster, store: storeState.name };
      if (id !== LATEST) continue;
      const { latest: latestSnapshot } = indexedCluster;
      if (
        latestSnapshot === undefined ||
        !isNewerThanFoundSnapshot(latestSnapshot, indexedCluster, newestCandidate, candidateClusterIndex)
      )
        continue;
      newestCandidate = { id: latestSnapshot.id, cluster: indexedCluster.cluster, store: storeState.name };
      candidateClusterIndex = indexedCluster;
    }
  }
  return newestCandidate;
}

/**
 * Compares the latest snapshots of two stores. If one store has both, its choice of the latest wins, because that
 * accounts for clock errors. Otherwise the higher id wins, because ids sort by time.
 */
function isNewerThanFoundSnapshot(
  { id }: Pick<FoundSnapshot, 'id'>,
  indexedCluster: ClusterSnapshots,
  foundSnapshot: FoundSnapshot | undefined,
  foundSnapshotCluster: ClusterSnapshots | undefined,
): boolean {
  if (foundSnapshot === undefined || foundSnapshotCluster === undefined) return true;
  if (id === foundSnapshot.id || includesSorted(foundSnapshotCluster.ids, id)) return false;
  return includesSorted(indexedCluster.ids, foundSnapshot.id) || id > foundSnapshot.id;
}

function clusterRequiredError(): ApiError {
  return new ApiError('http.bad-parameter', 'The reference "latest" needs a cluster.', {
    advice: 'Name the cluster: ?cluster=NAME.',
    issues: [{ at: 'query.cluster', message: 'needed with latest' }],
  });
}

async function rescanAndFind(
  storeIndex: StoreIndexService,
  id: string,
  scope: SnapshotScope,
  ownStore: string | undefined,
): Promise<FoundSnapshot | undefined> {
  const { cluster, store } = scope;
  const rescanPromises = storeIndex
    .listStoreStates()
    .filter(({ name, id }) => id !== undefined && (store === undefined || name === store))
    .map(({ name }) =>
      cluster === undefined ? storeIndex.searchSnapshot(name, id) : storeIndex.updateCluster(name, cluster),
    );
  await waitForAllWithTimeout(rescanPromises, TIMEOUT_MS);
  return findInIndex(storeIndex, id, scope, ownStore);
}

/** The cold-storage state of a snapshot's chunks. It needs no owner key. */
export async function readThawPlan(
  { stores }: Pick<Boot, 'stores'>,
  { store: name, cluster: clusterName, id }: FoundSnapshot,
): Promise<{ readonly cluster: Cluster; readonly plan: ThawPlan }> {
  const { store, ring } = await stores.open(name, 'read');
  const cluster = clusterByName(store, ring, clusterName);
  return { cluster, plan: await planThaw(cluster, await listChunksToRead(cluster, id)) };
}

/**
 * Rejects a snapshot in cold storage before any part of the response is sent.
 *
 * @returns the warnings
 * @throws ApiError `snapshot.frozen`
 */
export async function requireThawed(
  boot: Pick<Boot, 'stores'>,
  view: FoundSnapshot,
): Promise<readonly string[]> {
  const { store, ring, storage } = await boot.stores.open(view.store, 'read');
  if (storage.cold === undefined) return [];
  const snapshot = await openSnapshot(store, ring, view.id, view.cluster);
  return requireRetrievedFromColdStorage(snapshot, { attachments: false }, (plan) => frozenError(view, plan));
}

function frozenError(
  view: FoundSnapshot,
  { frozen: frozenChunkTotals, thawing: thawingChunkTotals }: ThawPlan,
): ApiError {
  return new ApiError(
    'snapshot.frozen',
    `Chunks of the snapshot ${view.id} are in cold storage: ${frozenChunkTotals.objects} are archived and ${thawingChunkTotals.objects} are being retrieved.`,
    {
      advice: `GET /v1/snapshots/${view.id}/thaw estimates the time and cost of retrieval, and POST starts it.`,
    },
  );
}
