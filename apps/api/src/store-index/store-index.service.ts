import { describeError, isKlosetError } from '@etcd-kloset/errors';
import { type EventData, type RecentArrival } from '@etcd-kloset/jobs/internal';
import { listClusterIds, findHarmfulRules, snapshotRecordName } from '@etcd-kloset/kloset';
import { type Boot, BOOT } from '@etcd-kloset/platform';
import { mapConcurrently } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import { digestOfIds, measureStore } from './measure-store.ts';
import { type ScanReport } from './scan-coordinator.ts';
import { tryIndexReportedSnapshot, scanFolder, scanStore, chooseFoldersToScan } from './scan-store.ts';
import {
  type StoreContents,
  type StoreState,
  listUnreadableIds,
  applyFolderScans,
  withOlderSnapshotSummaries,
} from './store-state.ts';
import { summarizeOlderSnapshots } from './summarize-older-snapshots.ts';

/**
 * An in-memory index of all stores: the id of every snapshot, and details of the newest. It stays readable
 * while a store or Redis is unavailable, and one unresponsive store does not affect the others.
 */
@Injectable()
export class StoreIndexService {
  readonly #states: Map<string, StoreState>;
  readonly #runningScansByStore = new Map<string, Promise<StoreState>>();
  /** When each folder without snapshots was last listed, by store. */
  readonly #emptyFolderScanTimes = new Map<string, ReadonlyMap<string, number>>();
  readonly #lastReports = new Map<string, ScanReport>();
  readonly #lastSearchMsByStore = new Map<string, number>();
  readonly #boot: Pick<Boot, 'stores' | 'redis'>;

  constructor(@Inject(BOOT) boot: Pick<Boot, 'stores' | 'redis'>) {
    this.#boot = boot;
    this.#states = new Map(boot.stores.names.map((name) => [name, createEmptyStoreState(name)]));
  }

  get(name: string): StoreState | undefined {
    return this.#states.get(name);
  }

  /** The cluster folders of a store that have no snapshot. */
  listEmptyFolders(name: string): string[] {
    return [...(this.#emptyFolderScanTimes.get(name)?.keys() ?? [])];
  }

  listStoreStates(): readonly StoreState[] {
    return [...this.#states.values()];
  }

  /**
   * Scans a whole store, or joins the scan in progress. A store error is returned in `error` and not thrown.
   */
  async scan(name: string, signal: AbortSignal): Promise<StoreState> {
    const runningScan =
      this.#runningScansByStore.get(name) ??
      this.#scanFolders(name, (folders) => folders, signal).finally(() =>
        this.#runningScansByStore.delete(name),
      );
    this.#runningScansByStore.set(name, runningScan);
    return runningScan;
  }

  /** Scans the new clusters and the `maxFolders` clusters that are most overdue for a scan. */
  async scanDueClusters(name: string, maxFolders: number, signal: AbortSignal): Promise<StoreState> {
    const { clustersByFolder } = this.#states.get(name)!;
    const findLastScan = (folder: string) => {
      const scanStartedAt = this.#emptyFolderScanTimes.get(name)?.get(folder);
      return clustersByFolder.get(folder) ?? (scanStartedAt === undefined ? undefined : { scanStartedAt });
    };
    return this.#scanFolders(
      name,
      (folders) => chooseFoldersToScan(folders, findLastScan, maxFolders),
      signal,
    );
  }

  /** Rescans one cluster. It does nothing if the store has never been scanned. */
  async scanCluster(name: string, cluster: string): Promise<void> {
    if (this.#states.get(name)?.scannedAt === undefined) await this.#runningScansByStore.get(name);
    if (this.#states.get(name)?.scannedAt === undefined) return;
    const openedStore = await this.#boot.stores.open(name, 'read');
    const folder = openedStore.ring.getClusterId(cluster);
    const scan = await scanFolder(
      openedStore,
      folder,
      this.#states.get(name)!.clustersByFolder.get(folder),
      [],
      NEVER,
    );
    if (scan.ids.length === 0) return;
    this.#update(name, {
      clustersByFolder: applyFolderScans(this.#states.get(name)!.clustersByFolder, new Map([[folder, scan]])),
    });
  }

  /** Indexes one snapshot that a worker has reported, normally without a listing. */
  async addSnapshot(name: string, arrival: RecentArrival): Promise<void> {
    const openedStore = await this.#boot.stores.open(name, 'read');
    const folder = openedStore.ring.getClusterId(arrival.cluster);
    const getIndexedCluster = () => this.#states.get(name)!.clustersByFolder.get(folder);
    const isAdded = await tryIndexReportedSnapshot(
      openedStore,
      folder,
      arrival,
      getIndexedCluster,
      (newScan) => {
        const folderScan = { ...newScan, older: getIndexedCluster()?.older };
        this.#update(name, {
          clustersByFolder: new Map([...this.#states.get(name)!.clustersByFolder, [folder, folderScan]]),
        });
      },
    );
    if (!isAdded) await this.scanCluster(name, arrival.cluster);
  }

  /**
   * Searches for a snapshot of an unknown cluster, at most every five seconds. It checks one object per
   * cluster, which is cheaper than listing.
   */
  async searchAndIndexSnapshot(name: string, snapshot: string): Promise<void> {
    if (performance.now() - (this.#lastSearchMsByStore.get(name) ?? -Infinity) < SEEK_AGAIN_MS) return;
    this.#lastSearchMsByStore.set(name, performance.now());
    const { store, ring } = await this.#boot.stores.open(name, 'read');
    const folders = ring.clusterOnly === undefined ? await listClusterIds(store) : [ring.clusterOnly.id];
    const recordStatPerFolder = await mapConcurrently(folders, ASKED_AT_ONCE, (folder) =>
      store.storage.stat(snapshotRecordName(folder, snapshot)),
    );
    await this.#rescanFolders(
      name,
      folders.filter((_, at) => recordStatPerFolder[at] !== undefined),
      NEVER,
    );
  }

  /** Removes snapshots that retention has just deleted, without waiting for the next scan. */
  removeSnapshots({
    store: name,
    cluster,
    snapshots,
  }: Pick<EventData<'snapshots.forgotten'>, 'store' | 'cluster' | 'snapshots'>): void {
    const { clustersByFolder } = this.#states.get(name) ?? createEmptyStoreState(name);
    const folderAndCluster = [...clustersByFolder].find(
      ([, indexedCluster]) => indexedCluster.cluster === cluster,
    );
    if (folderAndCluster === undefined) return;
    const [folder, indexedCluster] = folderAndCluster;
    const removedIds = new Set(snapshots);
    const ids = indexedCluster.ids.filter((id) => !removedIds.has(id));
    const newestViews = new Map([...indexedCluster.newest].filter(([id]) => !removedIds.has(id)));
    // Retention never removes the newest snapshot, so an event that would remove all of them is ignored.
    if (newestViews.size > 0)
      this.#update(name, {
        clustersByFolder: new Map([
          ...clustersByFolder,
          [folder, { ...indexedCluster, ids, newest: newestViews }],
        ]),
      });
  }

  /** Adopts another replica's scan results, and rescans only the folders that differ. */
  async adoptReplicaScan(name: string, report: ScanReport, signal: AbortSignal): Promise<void> {
    // There is nothing to compare until this replica has scanned the store once.
    if (this.#states.get(name)!.scannedAt === undefined) return;
    const previousReport = this.#lastReports.get(name);
    // Ignore differences that are due to snapshots indexed here since the other replica's scan.
    const changedFolders = this.#findChangedFolders(name, new Map(Object.entries(report.ids))).filter(
      (folder) => previousReport === undefined || report.ids[folder] !== previousReport.ids[folder],
    );
    const { at: reportCheckedAt, error, measures, endangeredBy: harmfulLifecycleRules } = report;
    if (error === undefined) await this.#rescanFolders(name, changedFolders, signal);
    this.#update(name, {
      checkedAt: reportCheckedAt,
      error,
      endangeredBy: harmfulLifecycleRules,
      ...(error === undefined ? { scannedAt: reportCheckedAt } : {}),
    });
    if (measures !== undefined && measures.at.getTime() !== previousReport?.measures?.at.getTime()) {
      const indexedClustersByFolder = await this.#refreshOlderSnapshotSummaries(name, signal);
      const folderSizeEntries = Object.entries(measures.folders).map(
        ([folder, [objectCount, storedBytes]]) =>
          [folder, { objects: objectCount, kept: storedBytes }] as const,
      );
      this.#update(name, {
        measures: {
          ...measures,
          folders: new Map(folderSizeEntries),
          contents: indexedClustersByFolder,
        },
      });
    }
    // Keep the old digests during an outage, so that the differences are scanned when the store is back.
    this.#lastReports.set(name, error === undefined ? report : { ...report, ids: previousReport?.ids ?? {} });
  }

  /** Lists the whole store, which is slow. It sums the sizes, and checks the bucket's lifecycle rules. */
  async measureAndCheckStore(name: string, signal: AbortSignal): Promise<void> {
    const openedStore = await this.#boot.stores.open(name, 'read');
    if (this.#states.get(name)!.scannedAt === undefined) await this.scan(name, signal);
    await this.#refreshOlderSnapshotSummaries(name, signal);
    const { ids: idDigestsByFolder, ...storeMeasurement } = await measureStore(
      openedStore,

      signal,
    );
    const clustersWithUnreadableRecords = [...this.#states.get(name)!.clustersByFolder].filter(
      ([, indexedCluster]) => listUnreadableIds(indexedCluster).length > 0,
    );
    const foldersToScan = [
      ...this.#findChangedFolders(name, idDigestsByFolder),
      ...clustersWithUnreadableRecords.map(([folder]) => folder),
    ];
    await this.#rescanFolders(name, [...new Set(foldersToScan)], signal);
    const indexedClustersByFolder =
      foldersToScan.length === 0
        ? this.#states.get(name)!.clustersByFolder
        : await this.#refreshOlderSnapshotSummaries(name, signal);
    this.#update(name, {
      measures: { ...storeMeasurement, contents: indexedClustersByFolder },
    });
    const harmfulLifecycleRules = await findHarmfulRules(openedStore.storage, signal);
    this.#update(name, { endangeredBy: harmfulLifecycleRules?.filter(({ isFatal }) => isFatal) });
  }

  #update(name: string, changes: Partial<StoreState>): StoreState {
    const state = { ...this.#states.get(name)!, ...changes };
    this.#states.set(name, state);
    return state;
  }

  async #scanFolders(
    name: string,
    choose: (folders: readonly string[]) => readonly string[],
    signal: AbortSignal,
  ): Promise<StoreState> {
    try {
      const openedStore = await this.#boot.stores.open(name, 'read');
      const startedAt = performance.now();
      const { folderScans, emptyFolders } = await scanStore(
        openedStore,
        this.#states.get(name)!.clustersByFolder,
        choose,
        signal,
      );
      const previousEmptyFolderScanTimes = this.#emptyFolderScanTimes.get(name);
      this.#emptyFolderScanTimes.set(
        name,
        new Map(
          emptyFolders.map(([folder, scanStartedAt]) => [
            folder,
            scanStartedAt ?? previousEmptyFolderScanTimes?.get(folder) ?? startedAt,
          ]),
        ),
      );
      const indexedClustersByFolder = applyFolderScans(
        this.#states.get(name)!.clustersByFolder,
        folderScans,
        startedAt,
      );
      const scanTime = new Date();
      const { id, storage } = openedStore.store;
      return this.#update(name, {
        id,
        lock: storage.lock?.requestedTerms,
        clustersByFolder: indexedClustersByFolder,
        scannedAt: scanTime,
        checkedAt: scanTime,
        error: undefined,
      });
    } catch (error) {
      if (signal.aborted) throw error;
      return this.#update(name, { checkedAt: new Date(), error: toPublicError(error) });
    }
  }

  /** Lists the given folders completely and updates the index. */
  async #rescanFolders(name: string, folders: readonly string[], signal: AbortSignal): Promise<void> {
    if (folders.length === 0) return;
    const openedStore = await this.#boot.stores.open(name, 'read');
    const scans = await mapConcurrently(folders, FOLDERS_AT_ONCE, (folder) =>
      scanFolder(openedStore, folder, this.#states.get(name)!.clustersByFolder.get(folder), [], signal),
    );
    const newScansByFolder = new Map(scans.map((newScan, at) => [folders[at]!, newScan]));
    const updatedContents = applyFolderScans(this.#states.get(name)!.clustersByFolder, newScansByFolder);
    this.#update(name, {
      clustersByFolder: new Map([...updatedContents].filter(([, { ids }]) => ids.length > 0)),
    });
  }

  #findChangedFolders(name: string, digests: ReadonlyMap<string, string>): string[] {
    const { clustersByFolder } = this.#states.get(name)!;
    return [...new Set([...digests.keys(), ...clustersByFolder.keys()])].filter((folder) => {
      const indexedCluster = clustersByFolder.get(folder);
      return digests.get(folder) !== (indexedCluster && digestOfIds(indexedCluster.ids));
    });
  }

  async #refreshOlderSnapshotSummaries(name: string, signal: AbortSignal): Promise<StoreContents> {
    const openedStore = await this.#boot.stores.open(name, 'read');
    const olderSnapshotStats = await summarizeOlderSnapshots(
      openedStore,
      this.#boot.redis,
      this.#states.get(name)!.clustersByFolder,
      signal,
    );
    return this.#update(name, {
      clustersByFolder: withOlderSnapshotSummaries(
        this.#states.get(name)!.clustersByFolder,
        olderSnapshotStats,
      ),
    }).clustersByFolder;
  }
}

const FOLDERS_AT_ONCE = 4;
const ASKED_AT_ONCE = 16;
const SEEK_AGAIN_MS = 5000;
const NEVER = new AbortController().signal;

function createEmptyStoreState(name: string): StoreState {
  return {
    name,
    id: undefined,
    clustersByFolder: new Map(),
    scannedAt: undefined,
    checkedAt: undefined,
    error: undefined,
    measures: undefined,
    lock: undefined,
    endangeredBy: undefined,
  };
}

/** The parts of an error that are safe to return to callers. */
function toPublicError(error: unknown): { code: string; message: string; advice?: string } {
  if (!isKlosetError(error))
    return { code: 'service.failed', message: 'Internal server error. See the API log.' };
  const { code, advice } = error;
  const [message = ''] = describeError(error).split('\n');
  return { code, message, ...(advice === undefined ? {} : { advice }) };
}
