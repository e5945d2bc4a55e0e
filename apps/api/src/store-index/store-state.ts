import { type HarmfulRule } from '@etcd-kloset/kloset';
import { type LockTerms } from '@etcd-kloset/storage';
import { type SnapshotView } from '../contract/routes/snapshots.ts';
import { type StoreView } from '../contract/routes/stores.ts';
import { type StoreMeasures } from './measure-store.ts';

/** The result of scanning one cluster folder: the ids of all snapshots, and details of the newest. */
export interface FolderScan {
  readonly cluster: string;
  /** The ids of all records, oldest first. */
  readonly ids: readonly string[];
  /** The views of the newest readable snapshots by id, oldest first. Older records are read on demand. */
  readonly newest: ReadonlyMap<string, SnapshotView>;
  /**
   * The snapshot that `latest` resolves to. After a clock error it may not be the one with the highest id.
   */
  readonly latest: SnapshotView | undefined;
  /** When the newest records arrived, by the store's clock. */
  readonly arrived: ReadonlyMap<string, Date>;
  /** When this scan began, by `performance.now()`. `listedAt` is when the last complete listing began. */
  readonly scanStartedAt: number;
  readonly listedAt: number;
}

/** The snapshots of one cluster in one store. */
export interface ClusterSnapshots extends FolderScan {
  /** Totals of the snapshots that are not in `newest`. Undefined until they have been read. */
  readonly older: OlderSnapshots | undefined;
}

/** A summary of all snapshots up to the id `last`. */
export interface OlderSnapshots {
  readonly last: string;
  /** The total size of the streams of the summarized snapshots, in bytes. */
  readonly streamed: number;
  readonly unreadable: readonly string[];
}

/** The ids of the snapshots that are older than those in `newest`. */
export function listOlderIds(scan: FolderScan): readonly string[] {
  return scan.ids.slice(0, countOlderIds(scan));
}

function countOlderIds({ ids, newest: recentSnapshotsById }: FolderScan): number {
  const [oldestLoadedViewId] = recentSnapshotsById.keys();
  // `newest` is empty only if every record was tried and none was readable.
  return oldestLoadedViewId === undefined ? 0 : countBefore(ids, (id) => id < oldestLoadedViewId);
}

/** The ids of the records that are known to be unreadable. */
export function listUnreadableIds(indexedCluster: ClusterSnapshots): readonly string[] {
  const { ids, newest: newestViews, older: olderSummary = NONE_OLDER } = indexedCluster;
  const recentIds = ids.slice(countOlderIds(indexedCluster));
  return [
    ...olderSummary.unreadable,
    ...recentIds.filter((id) => id > olderSummary.last && !newestViews.has(id)),
  ];
}

/** The number of snapshots, without those known to be unreadable. */
export function countReadableSnapshots(indexedCluster: ClusterSnapshots): number {
  return indexedCluster.ids.length - listUnreadableIds(indexedCluster).length;
}

/** The total size of the snapshot streams, in bytes. */
export function sumStreamedBytes({
  newest: recentSnapshotsById,
  older: olderSnapshotsSummary = NONE_OLDER,
}: ClusterSnapshots): number {
  let { streamed: streamedBytes } = olderSnapshotsSummary;
  for (const { id, bytes } of recentSnapshotsById.values())
    if (id > olderSnapshotsSummary.last) streamedBytes += bytes.stream;
  return streamedBytes;
}

const NONE_OLDER: OlderSnapshots = { last: '', streamed: 0, unreadable: [] };

export function hasSnapshot(indexedCluster: ClusterSnapshots, id: string): boolean {
  return includesSorted(indexedCluster.ids, id) && !listUnreadableIds(indexedCluster).includes(id);
}

export function includesSorted(ids: readonly string[], id: string): boolean {
  return ids[countBefore(ids, (each) => each < id)] === id;
}

/** Binary search for the number of leading items for which `isBefore` is true. */
export function countBefore(sorted: readonly string[], isBefore: (each: string) => boolean): number {
  let [lowIndex, highIndex] = [0, sorted.length];
  while (lowIndex < highIndex) {
    const middle = (lowIndex + highIndex) >> 1;
    if (isBefore(sorted[middle]!)) lowIndex = middle + 1;
    else highIndex = middle;
  }
  return lowIndex;
}

/** The indexed clusters of a store, by folder. It is immutable: each scan builds a new map. */
export type StoreContents = ReadonlyMap<string, ClusterSnapshots>;

/** The indexed state of a store. */
export interface StoreState {
  readonly name: string;
  readonly id: string | undefined;
  readonly clustersByFolder: StoreContents;
  /** The time of the last successful scan. */
  readonly scannedAt: Date | undefined;
  readonly checkedAt: Date | undefined;
  readonly error: { readonly code: string; readonly message: string; readonly advice?: string } | undefined;
  /** The last measurement, with the contents at that time so that the figures are consistent. */
  readonly measures: (Omit<StoreMeasures, 'ids'> & { readonly contents: StoreContents }) | undefined;
  /** The object lock that the store's URL requests for new objects. */
  readonly lock: LockTerms | undefined;
  /**
   * Bucket lifecycle rules that would destroy the store. Undefined if they were not checked or cannot be
   * read.
   */
  readonly endangeredBy: readonly HarmfulRule[] | undefined;
}

/** The indexed snapshots of a cluster, by its name. */
export function findIndexedCluster(contents: StoreContents, name: string): ClusterSnapshots | undefined {
  const folder = findFolder(contents, name);
  return folder === undefined ? undefined : contents.get(folder);
}

/** Caches the folder of each cluster name, because a list of clusters looks up every name. */
const folders = new WeakMap<StoreContents, ReadonlyMap<string, string>>();

function findFolder(contents: StoreContents, name: string): string | undefined {
  const folderByCluster =
    folders.get(contents) ??
    new Map(Array.from(contents, ([folder, { cluster }]) => [cluster, folder] as const).reverse());
  folders.set(contents, folderByCluster);
  return folderByCluster.get(name);
}

/**
 * Merges scan results into the contents. Scans run concurrently, so for each folder the one that started last
 * wins.
 *
 * @param startedAt the start of a scan of all folders; folders that it did not find are removed, unless they were
 * scanned later
 */
export function applyFolderScans(
  contents: StoreContents,
  newScans: ReadonlyMap<string, FolderScan>,
  startedAt = -Infinity,
): StoreContents {
  const mergedContents = new Map(
    [...contents].filter(([folder, scan]) => newScans.has(folder) || scan.scanStartedAt >= startedAt),
  );
  for (const [folder, newScan] of newScans) {
    const previousScan = mergedContents.get(folder);
    if (previousScan === undefined || isLaterScan(newScan, previousScan))
      mergedContents.set(folder, { ...newScan, older: previousScan?.older });
  }
  return mergedContents;
}

function isLaterScan(a: FolderScan, b: FolderScan): boolean {
  return a.listedAt === b.listedAt ? a.scanStartedAt > b.scanStartedAt : a.listedAt > b.listedAt;
}

/** Adds the summaries of older snapshots. */
export function withOlderSnapshotSummaries(
  contents: StoreContents,
  olderSummaries: ReadonlyMap<string, OlderSnapshots>,
): StoreContents {
  return new Map(
    [...contents].map(([folder, indexedCluster]) => [
      folder,
      { ...indexedCluster, older: olderSummaries.get(folder) ?? NONE_OLDER },
    ]),
  );
}

/** The number of snapshots in a store, without those known to be unreadable. */
export function countSnapshots(contents: StoreContents): number {
  return [...contents.values()].reduce(
    (sum, indexedCluster) => sum + countReadableSnapshots(indexedCluster),
    0,
  );
}

export interface Newest {
  readonly newest: SnapshotView | undefined;
  /** The number of snapshots. Undefined until the store is scanned. */
  readonly snapshots: number | undefined;
}

/** A cluster's newest listed snapshot. Only the cluster's reading tells whether that snapshot counts. */
export function findNewestClusterSnapshots(state: StoreState | undefined, cluster: string): Newest {
  if (state?.scannedAt === undefined) return { newest: undefined, snapshots: undefined };
  const indexedCluster = findIndexedCluster(state.clustersByFolder, cluster);
  return {
    newest: indexedCluster?.latest,
    snapshots: indexedCluster ? countReadableSnapshots(indexedCluster) : 0,
  };
}

/**
 * The measured sizes of a store. @param onlyFolders the cluster folders to count; by default the whole store is
 * counted
 */
export function sumMeasuredStoreSizes(
  { measures }: Pick<StoreState, 'measures'>,
  onlyFolders?: ReadonlySet<string>,
): StoreView['sizes'] {
  if (measures === undefined) return undefined;
  const isCounted = (folder: string): boolean => onlyFolders === undefined || onlyFolders.has(folder);
  const storeTotals = { snapshots: 0, streamed: 0, kept: 0, objects: 0 };
  for (const [folder, { objects: objectCount, kept: storedBytes }] of measures.folders) {
    if (!isCounted(folder)) continue;
    storeTotals.objects += objectCount;
    storeTotals.kept += storedBytes;
  }
  for (const [folder, indexedCluster] of measures.contents) {
    if (!isCounted(folder)) continue;
    storeTotals.snapshots += countReadableSnapshots(indexedCluster);
    storeTotals.streamed += sumStreamedBytes(indexedCluster);
  }
  return { ...storeTotals, asOf: measures.at.toISOString() };
}
