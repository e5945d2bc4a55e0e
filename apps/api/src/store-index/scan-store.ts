import { type RecentArrival } from '@etcd-kloset/jobs/internal';
import { listClusterIds, clusterPrefix, listWithinMemoryLimit } from '@etcd-kloset/kloset';
import { type OpenedStore } from '@etcd-kloset/platform';
import { mapConcurrently } from '@etcd-kloset/timing';
import { type SnapshotView } from '../contract/routes/snapshots.ts';
import { resolveLatestView, readSnapshotView } from './read-snapshot-list-entry.ts';
import { type FolderScan, includesSorted, listOlderIds, type StoreContents } from './store-state.ts';

/**
 * The number of snapshots per cluster that are held in memory and listed in each scan: one page of a list.
 */
export const NEWEST_INDEXED = 50;
const SNAPSHOT_ID = /^[0-9]{8}t[0-9]{9}z-[0-9a-f]{8}$/;
const FOLDERS_AT_ONCE = 4;
const READS_AT_ONCE = 8;

interface StoreScan {
  readonly folderScans: ReadonlyMap<string, FolderScan>;
  /** Folders without snapshots, each with its scan time if this scan covered it. */
  readonly emptyFolders: readonly (readonly [folder: string, scanStartedAt: number | undefined])[];
}

/**
 * Lists the newest records of each chosen cluster, or all records of a new one. Records are immutable, so
 * only those that `before` lacks are read.
 *
 * @param choose selects the folders to scan; the others keep their state
 */
export async function scanStore(
  openedStore: OpenedStore,
  before: StoreContents,
  choose: (folders: readonly string[]) => readonly string[],
  signal: AbortSignal,
): Promise<StoreScan> {
  const { store, ring } = openedStore;
  const clusterFolders = ring.clusterOnly === undefined ? await listClusterIds(store) : [ring.clusterOnly.id];
  const newScanEntries = await mapConcurrently(choose(clusterFolders), FOLDERS_AT_ONCE, async (folder) => {
    const previousScan = before.get(folder);
    // Changes among the older snapshots are detected when the store is measured.
    const knownOlderIds = previousScan === undefined ? [] : listOlderIds(previousScan);
    return [folder, await scanFolder(openedStore, folder, previousScan, knownOlderIds, signal)] as const;
  });
  const scansByFolder = new Map([...before, ...newScanEntries]);
  const hasSnapshots = (folder: string): boolean => (scansByFolder.get(folder)?.ids.length ?? 0) > 0;
  return {
    folderScans: new Map(
      clusterFolders.filter(hasSnapshots).map((folder) => [folder, scansByFolder.get(folder)!]),
    ),
    emptyFolders: clusterFolders
      .filter((folder) => !hasSnapshots(folder))
      .map((folder) => [folder, scansByFolder.get(folder)?.scanStartedAt]),
  };
}

/** Scans one cluster folder. @param knownOlderIds the oldest known ids, which are not listed again */
export async function scanFolder(
  openedStore: OpenedStore,
  folder: string,
  before: FolderScan | undefined,
  knownOlderIds: readonly string[],
  signal: AbortSignal,
): Promise<FolderScan> {
  const scanStartedAt = performance.now();
  const arrivalTimeById = await listRecordArrivalTimes(openedStore, folder, knownOlderIds.at(-1), signal);
  const ids = [...knownOlderIds, ...arrivalTimeById.keys()];
  const newestViews = await readNewestRecords(openedStore, folder, ids, before?.newest, signal);
  const [firstView] = newestViews.values();
  return {
    // Without a readable record the folder serves as the name, as in the CLI.
    cluster: firstView?.cluster ?? folder,
    ids,
    newest: newestViews,
    latest: await resolveLatestView(openedStore, folder, { ids, newest: newestViews }),
    arrived: new Map([...arrivalTimeById].filter(([id]) => newestViews.has(id))),
    scanStartedAt,
    listedAt: knownOlderIds.length === 0 ? scanStartedAt : before!.listedAt,
  };
}

/**
 * Indexes a snapshot that a worker has reported, without listing the folder.
 *
 * @param saveScan receives the new state synchronously
 * @returns false if a listing is needed, because the record is unreadable or older than the indexed ones
 */
export async function tryIndexReportedSnapshot(
  openedStore: OpenedStore,
  folder: string,
  { snapshot, at: arrivedAt }: Pick<RecentArrival, 'snapshot' | 'at'>,
  getCurrentScan: () => FolderScan | undefined,
  saveScan: (scan: FolderScan) => void,
): Promise<boolean> {
  // Bypass the cache, which cannot show that the store has the record.
  const uncachedStore = { ...openedStore, store: { ...openedStore.store, cache: undefined } };
  const view = SNAPSHOT_ID.test(snapshot)
    ? await readSnapshotView(uncachedStore, folder, snapshot)
    : undefined;
  for (;;) {
    const previousScan = getCurrentScan();
    const [oldestLoadedViewId] = previousScan?.newest.keys() ?? [];
    if (
      view === undefined ||
      previousScan === undefined ||
      oldestLoadedViewId === undefined ||
      snapshot < oldestLoadedViewId
    )
      return false;
    if (includesSorted(previousScan.ids, snapshot)) return true;
    const ids = [...previousScan.ids, snapshot].sort();
    const newestViews = new Map(
      [...previousScan.newest, [snapshot, view] as const]
        .sort(([a], [b]) => (a < b ? -1 : 1))
        .slice(-NEWEST_INDEXED),
    );
    const latestSnapshot = await resolveLatestView(openedStore, folder, { ids, newest: newestViews });
    const arrivalTimeById = new Map(
      [...previousScan.arrived, [snapshot, arrivedAt] as const].filter(([id]) => newestViews.has(id)),
    );
    // Start over if the folder's state changed during the await.
    if (getCurrentScan() !== previousScan) continue;
    saveScan({
      ...previousScan,
      ids,
      newest: newestViews,
      latest: latestSnapshot,
      arrived: arrivalTimeById,
    });
    return true;
  }
}

/** The ids of a folder's records in order, with their arrival times. */
async function listRecordArrivalTimes(
  { store }: OpenedStore,
  folder: string,
  afterId: string | undefined,
  signal: AbortSignal,
): Promise<Map<string, Date>> {
  const prefix = `${clusterPrefix(folder)}snapshots/`;
  const arrivalTimeById = new Map<string, Date>();
  const startAfterObjectName = afterId === undefined ? undefined : prefix + afterId;
  for await (const { name, modified } of listWithinMemoryLimit(store.storage, prefix, {
    after: startAfterObjectName,
    signal,
  })) {
    // Copy the id, because a sliced string would keep the whole listing in memory.
    const id = Buffer.from(name.slice(prefix.length), 'latin1').toString('latin1');
    if (SNAPSHOT_ID.test(id)) arrivalTimeById.set(id, modified);
  }
  return arrivalTimeById;
}

/** Reads the newest records. Unreadable ones are skipped, and retried in the next scan. */
async function readNewestRecords(
  openedStore: OpenedStore,
  folder: string,
  ids: readonly string[],
  knownViews: ReadonlyMap<string, SnapshotView> | undefined,
  signal: AbortSignal,
): Promise<Map<string, SnapshotView>> {
  let newestViews: SnapshotView[] = [];
  for (
    let batchEndIndex = ids.length;
    batchEndIndex > 0 && newestViews.length < NEWEST_INDEXED;
    batchEndIndex -= NEWEST_INDEXED
  ) {
    const idBatch = ids.slice(Math.max(0, batchEndIndex - NEWEST_INDEXED), batchEndIndex);
    const views = await mapConcurrently(idBatch, READS_AT_ONCE, async (id) => {
      signal.throwIfAborted();
      return knownViews?.get(id) ?? (await readSnapshotView(openedStore, folder, id));
    });
    newestViews = [...views.filter((view) => view !== undefined), ...newestViews];
  }
  return new Map(newestViews.slice(-NEWEST_INDEXED).map((view) => [view.id, view]));
}

/** The scan state of a folder. An empty folder has only `scanStartedAt`. */
export type FolderScanState = Pick<FolderScan, 'scanStartedAt'> & Partial<Pick<FolderScan, 'arrived'>>;

/** The grace period for an expected snapshot, and the minimum interval between scans for an overdue one. */
const SLACK_MS = 2 * 60_000;

/**
 * Chooses the folders for one scan round, within a budget of listings: all unscanned folders, plus `maxFolders`
 * others. Folders that expect a snapshot come first, then those that have waited longest.
 */
export function chooseFoldersToScan(
  folders: readonly string[],
  getScanState: (folder: string) => FolderScanState | undefined,
  maxFolders: number,
): string[] {
  const [now, wallClockMs] = [performance.now(), Date.now()];
  const rescanCandidates = folders.flatMap((folder) => {
    const folderState = getScanState(folder);
    if (folderState === undefined) return [];
    const msSinceLastScan = now - folderState.scanStartedAt;
    return [
      {
        folder,
        waitedMs: msSinceLastScan,
        isExpected: isNewSnapshotExpected(folderState, msSinceLastScan, wallClockMs),
      },
    ];
  });
  const dueFolders = rescanCandidates
    .sort((a, b) => Number(b.isExpected) - Number(a.isExpected) || b.waitedMs - a.waitedMs)
    .slice(0, maxFolders);
  return [
    ...folders.filter((folder) => getScanState(folder) === undefined),
    ...dueFolders.map(({ folder }) => folder),
  ];
}

/**
 * Whether a new snapshot is expected, judging by the interval between the last two. Scans for an overdue one
 * back off exponentially.
 */
function isNewSnapshotExpected(
  { arrived: arrivalTimes }: FolderScanState,
  msSinceLastScan: number,
  now: number,
): boolean {
  const [previousArrivalMs, lastArrivalMs] = [...(arrivalTimes?.values() ?? [])]
    .slice(-2)
    .map((time) => time.getTime());
  if (previousArrivalMs === undefined || lastArrivalMs === undefined) return false;
  const snapshotOverdueMs = now - (lastArrivalMs + Math.max(0, lastArrivalMs - previousArrivalMs) + SLACK_MS);
  if (snapshotOverdueMs < 0) return false;
  const overdueAtLastScanMs = snapshotOverdueMs - msSinceLastScan;
  return overdueAtLastScanMs < 0 || msSinceLastScan >= Math.max(SLACK_MS, overdueAtLastScanMs);
}
