import { describeError, isKlosetError } from '@etcd-kloset/errors';
import {
  type Cluster,
  clusterById,
  ignoreObjectError,
  listAccessibleClusterIds,
  listDeletedClusters,
  readClusterDefinition,
  readClusterName,
  snapshotRecordName,
} from '@etcd-kloset/kloset';
import { BOOT, type Boot } from '@etcd-kloset/platform';
import { isStorageError } from '@etcd-kloset/storage';
import { mapConcurrently } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { type StoreMeasures } from './measure-store.ts';
import { AT_ONCE, type ClusterPlace, IF_OUTDATED, ReadingsService } from './readings.service.ts';
import { type StoreState } from './store-state.ts';

const CLUSTERS_AT_ONCE = 4;
const REQUESTS_AT_ONCE = 16;
const SEEK_AGAIN_MS = 5000;

/**
 * Knows whether each store answers, and which clusters it has. Their snapshots come from their readings. It stays
 * readable while a store or Redis is unavailable, and one unresponsive store does not affect the others.
 */
@Injectable()
export class StoreIndexService {
  /** Called when a store's clusters are first known, which is before they have been read. */
  onListed: ((store: string) => void) | undefined;
  readonly #states = new Map<string, Partial<StoreState>>();
  /** The clusters' names by store and folder. A name stays if its folder is deleted, so that the loss is reported. */
  readonly #names = new Map<string, Map<string, string>>();
  readonly #listedStores = new Set<string>();
  readonly #runningScansByStore = new Map<string, Promise<StoreState>>();
  readonly #lastSearchMsByStore = new Map<string, number>();
  readonly #boot: Pick<Boot, 'stores'>;
  readonly #readings: ReadingsService;

  constructor(@Inject(BOOT) boot: Pick<Boot, 'stores'>, @Inject(ReadingsService) readings: ReadingsService) {
    this.#boot = boot;
    this.#readings = readings;
    for (const name of boot.stores.names) this.#names.set(name, new Map());
  }

  get(name: string): StoreState | undefined {
    if (!this.#names.has(name)) return undefined;
    const { id, scannedAt, checkedAt, error, measures, lock } = this.#states.get(name) ?? {};
    const clustersByFolder = this.#readings.listSnapshots(name);
    return {
      name,
      id,
      clustersByFolder,
      scannedAt,
      checkedAt,
      error,
      measures,
      lock,
      endangeredBy: measures?.harmfulRules,
    };
  }

  listStoreStates(): StoreState[] {
    return Array.from(this.#names.keys(), (name) => this.get(name)!);
  }

  /** @returns undefined until the store's folders have been listed */
  listClusters(store: string): ClusterPlace[] | undefined {
    return this.#listedStores.has(store)
      ? Array.from(this.#names.get(store)!.values(), (name) => ({ name, store }))
      : undefined;
  }

  /** Whether the snapshots of a cluster in a store are known, which may be the case before those of the others are. */
  isKnown(place: ClusterPlace): boolean {
    return (
      this.get(place.store)!.scannedAt !== undefined ||
      this.#readings.get(place).reading !== undefined ||
      this.listClusters(place.store)?.some(({ name }) => name === place.name) === false
    );
  }

  /** Lists a store's clusters and reads the new ones, or joins the scan in progress. A store error is returned in `error`. */
  scan(name: string, signal: AbortSignal): Promise<StoreState> {
    const runningScan =
      this.#runningScansByStore.get(name) ??
      this.#scan(name, signal).finally(() => this.#runningScansByStore.delete(name));
    this.#runningScansByStore.set(name, runningScan);
    return runningScan;
  }

  /**
   * Brings the reading of one cluster up to date, if the store has that cluster.
   *
   * @param snapshots the store is not asked if another replica has already read these
   * @throws StorageError
   */
  async updateCluster(store: string, name: string, snapshots?: readonly string[]): Promise<void> {
    const opened = await this.#boot.stores.open(store, 'read');
    await this.#updateFolder(
      store,
      clusterById(opened.store, opened.ring, opened.ring.getClusterId(name)),
      snapshots,
    );
  }

  /** Searches for a snapshot of an unknown cluster, at most every five seconds. It asks for one object per cluster. */
  async searchSnapshot(name: string, snapshot: string): Promise<void> {
    if (performance.now() - (this.#lastSearchMsByStore.get(name) ?? -Infinity) < SEEK_AGAIN_MS) return;
    this.#lastSearchMsByStore.set(name, performance.now());
    const { store, ring } = await this.#boot.stores.open(name, 'read');
    await mapConcurrently(await listAccessibleClusterIds(store, ring), REQUESTS_AT_ONCE, async (folder) => {
      if ((await ignoreObjectError(store.storage.stat(snapshotRecordName(folder, snapshot)))) !== undefined)
        await this.#updateFolder(name, clusterById(store, ring, folder));
    });
  }

  /** Adds a cluster whose objects may all be gone. @throws StorageError */
  async rememberCluster({ name, store }: ClusterPlace): Promise<void> {
    this.#names.get(store)!.set((await this.#boot.stores.open(store, 'read')).ring.getClusterId(name), name);
  }

  setMeasures(name: string, measures: StoreMeasures): void {
    this.#update(name, { measures });
  }

  async #updateFolder(store: string, cluster: Cluster, snapshots?: readonly string[]): Promise<void> {
    const name = await this.#learnName(store, cluster);
    if (name !== undefined) await this.#readings.update({ name, store }, { ...AT_ONCE, snapshots });
  }

  async #learnName(store: string, cluster: Cluster): Promise<string | undefined> {
    const names = this.#names.get(store)!;
    const name =
      names.get(cluster.id) ??
      (await ignoreObjectError(readClusterDefinition(cluster)))?.name ??
      (await readClusterName(cluster));
    if (name === undefined || name === cluster.id) return undefined;
    names.set(cluster.id, name);
    return name;
  }

  async #scan(name: string, signal: AbortSignal): Promise<StoreState> {
    const before = this.get(name)!;
    try {
      const { store, ring } = await this.#boot.stores.open(name, 'read');
      const newFolders = (await listAccessibleClusterIds(store, ring)).filter(
        (folder) => !this.#names.get(name)!.has(folder),
      );
      await mapConcurrently(newFolders, REQUESTS_AT_ONCE, (folder) => {
        signal.throwIfAborted();
        return this.#learnName(name, clusterById(store, ring, folder));
      });
      const isFirst = !this.#listedStores.has(name);
      for (const deleted of isFirst ? await listDeletedClusters(store, ring) : [])
        this.#names.get(name)!.set(deleted.cluster.id, deleted.name);
      this.#listedStores.add(name);
      this.#update(name, {
        id: store.id,
        lock: store.storage.lock?.requestedTerms,
        checkedAt: new Date(),
        error: undefined,
      });
      if (isFirst) this.onListed?.(name);
      // After an outage, any cluster may have changed.
      const readsAll = before.scannedAt === undefined || before.error !== undefined;
      const unread = this.listClusters(name)!.filter(
        (place) =>
          readsAll || (this.#readings.get(place).reading ?? this.#readings.get(place).error) === undefined,
      );
      await mapConcurrently(unread, CLUSTERS_AT_ONCE, async (place) => {
        signal.throwIfAborted();
        await this.#readings.update(place, before.error === undefined ? IF_OUTDATED : undefined);
        const { cause } = this.#readings.get(place);
        if (isStorageError(cause) && cause.retryable) throw cause;
      });
      return this.#update(name, { scannedAt: new Date() });
    } catch (error) {
      if (signal.aborted) throw error;
      return this.#update(name, { checkedAt: new Date(), error: toPublicError(error) });
    }
  }

  #update(name: string, changes: Partial<StoreState>): StoreState {
    this.#states.set(name, { ...this.#states.get(name), ...changes });
    return this.get(name)!;
  }
}

/** The parts of an error that are safe to return to callers. */
function toPublicError(error: unknown): { code: string; message: string; advice?: string } {
  if (!isKlosetError(error))
    return { code: 'service.failed', message: 'Internal server error. See the API log.' };
  const { code, advice } = error;
  const [message = ''] = describeError(error).split('\n');
  return { code, message, ...(advice === undefined ? {} : { advice }) };
}
