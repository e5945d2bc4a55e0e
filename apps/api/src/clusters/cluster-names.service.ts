import { clusterByName, hasAnyClusterObject } from '@etcd-kloset/kloset';
import { BOOT, type Boot, maySeeCluster, type Principal } from '@etcd-kloset/platform';
import { withTimeoutOr } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { ApiError } from '../api-error.ts';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { findOwnerLabels } from '../snapshots/find-owner-labels.ts';
import { retryAndListUnscannedStores, unscannedStoreError } from '../store-index/index-refresh.service.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';
import { findNewestClusterSnapshots } from '../store-index/store-state.ts';
import { waitForAllWithTimeout } from '../store-index/wait-for-all.ts';

/** If a store does not answer within this time, its last scan is used. */
const STORE_TIMEOUT_MS = 5000;

/** Decides whether a name without a definition is free. Registering it grants access to all its objects, in every store. */
@Injectable()
export class ClusterNamesService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;

  /**
   * A name with any objects belongs to the labels of its last definition, or else to those of its newest snapshot. If
   * neither is known, it belongs to no team.
   *
   * @throws ApiError `auth.limited`; KlosetError if a store has never been scanned
   */
  async requireAvailableTo(principal: Principal, name: string): Promise<void> {
    if (principal.clusters === undefined) return;
    for (const store of await this.listStoresWithObjects(name)) {
      // Only the whole list has the labels of a cluster that has left the configuration file.
      await this.clusterAccess.listAll();
      const labels = this.clusterAccess.getLabels(name) ?? (await this.#readSnapshotLabels(store, name));
      if (!maySeeCluster(principal, labels)) throw nameInUseError(name);
    }
  }

  /** @throws KlosetError if a store has never been scanned */
  async listStoresWithObjects(name: string): Promise<string[]> {
    const [unscannedStore] = await retryAndListUnscannedStores(this.storeIndex, { cluster: name });
    if (unscannedStore !== undefined) throw unscannedStoreError(unscannedStore);
    const { names: stores } = this.boot.stores;
    const answers = await Promise.all(stores.map((store) => this.#hasObjects(store, name)));
    return stores.filter((_, index) => answers[index]);
  }

  async #hasObjects(store: string, name: string): Promise<boolean> {
    const scanned = this.storeIndex.listClusters(store) ?? [];
    if (scanned.some((each) => each.name === name)) return true;
    // The last scan misses newer objects, and folders whose name cannot be read.
    const lookup = this.boot.stores
      .open(store, 'read')
      .then((opened) => hasAnyClusterObject(clusterByName(opened.store, opened.ring, name)))
      .catch(() => false);
    return withTimeoutOr(lookup, STORE_TIMEOUT_MS, () => false);
  }

  async #readSnapshotLabels(store: string, cluster: string): Promise<Readonly<Record<string, string>>> {
    await waitForAllWithTimeout([this.storeIndex.updateCluster(store, cluster)], STORE_TIMEOUT_MS);
    const { newest } = findNewestClusterSnapshots(this.storeIndex.get(store), cluster);
    return newest === undefined ? {} : findOwnerLabels(this.boot.stores, { store, cluster, id: newest.id });
  }
}

function nameInUseError(name: string): ApiError {
  return new ApiError(
    'auth.limited',
    `The name ${JSON.stringify(name)} belongs to a cluster, or to an earlier one, that your key may not see.`,
    {
      advice:
        'Give the cluster another name, or register it with an API key that has access to all clusters.',
    },
  );
}
