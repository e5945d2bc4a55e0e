import { type HarmfulRule } from '@etcd-kloset/kloset';
import { type LockTerms } from '@etcd-kloset/storage';
import { type StoreView } from '../contract/routes/stores.ts';
import { type StoreMeasures } from './measure-store.ts';
import { type KeptSnapshot, type KeptSnapshots } from '@etcd-kloset/health';

/** The snapshots of one cluster in one store, from its last reading. */
export interface ClusterSnapshots extends KeptSnapshots {
  readonly cluster: string;
  /** The snapshot that `latest` resolves to. After a clock error it may not be the one with the highest id. */
  readonly latest: KeptSnapshot | undefined;
}

/** Whether the store has the snapshot, even if that is forgotten. */
export function hasSnapshot({ ids, forgottenIds }: KeptSnapshots, id: string): boolean {
  return includesSorted(ids, id) || (SNAPSHOT_ID.test(id) && forgottenIds.includes(id));
}

const SNAPSHOT_ID = /^[0-9]{8}t[0-9]{9}z-[0-9a-f]{8}$/;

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

/** The clusters of a store that have snapshots, by folder. */
export type StoreContents = ReadonlyMap<string, ClusterSnapshots>;

/** The indexed state of a store. */
export interface StoreState {
  readonly name: string;
  readonly id: string | undefined;
  readonly clustersByFolder: StoreContents;
  /** When the store last answered. It is undefined until all its clusters have been read. */
  readonly scannedAt: Date | undefined;
  readonly checkedAt: Date | undefined;
  readonly error: { readonly code: string; readonly message: string; readonly advice?: string } | undefined;
  readonly measures: StoreMeasures | undefined;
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
  return contents.get(getFoldersByName(contents).get(name) ?? '');
}

/** @param snapshots undefined removes the cluster */
export function setIndexedCluster(
  contents: Map<string, ClusterSnapshots>,
  folder: string,
  snapshots: ClusterSnapshots | undefined,
): void {
  if (snapshots === undefined) contents.delete(folder);
  else {
    contents.set(folder, snapshots);
    getFoldersByName(contents).set(snapshots.cluster, folder);
  }
}

/** Every round looks up every cluster by its name, including those without snapshots. */
const foldersByContents = new WeakMap<StoreContents, Map<string, string>>();

function getFoldersByName(contents: StoreContents): Map<string, string> {
  if (!foldersByContents.has(contents))
    foldersByContents.set(
      contents,
      new Map(Array.from(contents, ([folder, { cluster }]) => [cluster, folder])),
    );
  return foldersByContents.get(contents)!;
}

/** The number of snapshots in a store, without the unreadable ones. */
export function countSnapshots(contents: StoreContents): number {
  return [...contents.values()].reduce((sum, indexedCluster) => sum + indexedCluster.ids.length, 0);
}

export interface Newest {
  readonly newest: KeptSnapshot | undefined;
  /** The number of snapshots. Undefined until the cluster has been read. */
  readonly snapshots: number | undefined;
}

/** A cluster's newest listed snapshot. Only the cluster's reading tells whether that snapshot counts. */
export function findNewestClusterSnapshots(state: StoreState | undefined, cluster: string): Newest {
  const indexedCluster = state && findIndexedCluster(state.clustersByFolder, cluster);
  return { newest: indexedCluster?.latest, snapshots: indexedCluster?.ids.length ?? (state?.scannedAt && 0) };
}

/**
 * The measured sizes of a store. @param onlyFolders the cluster folders to count; by default the whole store is
 * counted
 */
export function sumMeasuredStoreSizes(
  { measures, clustersByFolder }: Pick<StoreState, 'measures' | 'clustersByFolder'>,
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
  for (const [folder, indexedCluster] of clustersByFolder) {
    if (!isCounted(folder)) continue;
    storeTotals.snapshots += indexedCluster.ids.length;
    storeTotals.streamed += indexedCluster.streamedBytes;
  }
  return { ...storeTotals, asOf: measures.at.toISOString() };
}
