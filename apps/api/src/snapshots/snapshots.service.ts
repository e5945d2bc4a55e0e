import { parseIdTime, clusterByName } from '@etcd-kloset/kloset';
import { type Boot, hasLabels, type Principal, storeTimeoutError, BOOT } from '@etcd-kloset/platform';
import { withTimeout } from '@etcd-kloset/timing';
import { Inject, Injectable } from '@nestjs/common';
import * as z from 'zod';
import { ClusterAccessService } from '../cluster-access/cluster-access.service.ts';
import { parseLabelFilter } from '../contract/common.ts';
import { type InputOf } from '../contract/route.ts';
import {
  type listSnapshots as route,
  type SnapshotPage,
  type SnapshotView,
  type FoundSnapshot,
  type SnapshotDetail,
  snapshotDetailSchema,
} from '../contract/routes/snapshots.ts';
import { CopiesService } from '../copies/copies.service.ts';
import { isListedAsOriginalStore } from '../copies/replication-targets.ts';
import { decodeCursor, encodeCursor, type Page } from '../http/pagination.ts';
import {
  describeStoreError,
  findUnscannedHomeStore,
  retryAndListUnscannedStores,
  unscannedStoreError,
  IndexRefreshService,
} from '../store-index/index-refresh.service.ts';
import {
  describeSizes,
  readSnapshotView,
  readSummaryFlaggingRotatedKey,
  toSnapshotView,
} from './snapshot-view.ts';
import { type ClusterSnapshots, countBefore, includesSorted } from '../store-index/store-state.ts';
import { StoreIndexService } from '../store-index/store-index.service.ts';

type Query = InputOf<typeof route>['query'];

/** Lists snapshots and reads their details. */
@Injectable()
export class SnapshotsService {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(ClusterAccessService) private readonly clusterAccess!: ClusterAccessService;
  @Inject(StoreIndexService) private readonly storeIndex!: StoreIndexService;
  @Inject(IndexRefreshService) private readonly indexRefresh!: IndexRefreshService;
  @Inject(CopiesService) private readonly copies!: CopiesService;

  /**
   * Lists snapshots newest first, each once with its copies. Stores that were never scanned are named in
   * `unreachable`.
   *
   * @throws KlosetError if the whole result may be in such a store, or if older records cannot be read
   */
  async list(principal: Principal, query: Query): Promise<SnapshotPage> {
    const { cluster, store, since, until, cursor, limit } = query;
    if (principal.clusters !== undefined) await this.clusterAccess.listAll();
    const unscannedStores = await retryAndListUnscannedStores(this.storeIndex, { store, cluster });
    await this.indexRefresh.readChanges({ store, cluster });
    const snapshotIterator = mergeNewestFirst(this.#selectClusters(principal, query), {
      since: parseOptionalDate(since),
      until: parseOptionalDate(until),
      after: decodeCursor(cursor, z.string().max(600)),
    });
    const page = await readPage(this.boot, snapshotIterator, createRecordFilter(query), limit);
    const isResultEmpty = page.items.length === 0 && page.next === undefined && cursor === undefined;
    const requiredUnscannedStore = isResultEmpty
      ? unscannedStores[0]
      : await findUnscannedHomeStore(this.clusterAccess, cluster, unscannedStores);
    if (requiredUnscannedStore !== undefined) throw unscannedStoreError(requiredUnscannedStore);
    const items = await Promise.all(page.items.map((view) => this.copies.addCopyStates(view)));
    if (unscannedStores.length === 0) return { ...page, items };
    return {
      ...page,
      items,
      unreachable: unscannedStores.map((state) => ({ store: state.name, ...describeStoreError(state) })),
    };
  }

  /** The details of a snapshot, read from its record in the store. */
  async read(view: FoundSnapshot): Promise<SnapshotDetail> {
    const { store, ring } = await this.boot.stores.open(view.store, 'read');
    const summary = await readSummaryFlaggingRotatedKey(clusterByName(store, ring, view.cluster), view.id);
    // Parsing removes internal fields, and fields that newer versions have added.
    return snapshotDetailSchema.parse(
      await this.copies.addCopyStates({
        ...summary,
        bytes: describeSizes(summary),
        job: summary.request?.job,
        insteadOf: summary.lastUnambiguousId,
        store: view.store,
      }),
    );
  }

  /** The cluster folders that match the query and that the caller may see. */
  #selectClusters(principal: Principal, { cluster, store }: Query): IndexedCluster[] {
    const storeStates = this.storeIndex
      .listStoreStates()
      .filter(({ name }) => store === undefined || name === store);
    const homeStoreByCluster = new Map(
      this.clusterAccess.listLastKnown().map((each) => [each.name, each.store]),
    );
    const listEntriesInOriginalStores = (
      name: string,
      clusterFolder: string,
      indexedCluster: ClusterSnapshots,
    ): ClusterSnapshots[] =>
      storeStates
        .filter((state) =>
          isListedAsOriginalStore(this.boot.config, {
            store: state.name,
            other: name,
            home: homeStoreByCluster.get(indexedCluster.cluster),
          }),
        )
        .flatMap(({ clustersByFolder }) => clustersByFolder.get(clusterFolder) ?? []);
    return storeStates
      .flatMap(({ name, clustersByFolder }) =>
        Array.from(clustersByFolder, ([clusterFolder, indexedCluster]) => ({
          store: name,
          folder: clusterFolder,
          snapshots: indexedCluster,
        })),
      )
      .filter(
        ({ snapshots }) =>
          (cluster === undefined || snapshots.cluster === cluster) &&
          this.clusterAccess.maySee(principal, snapshots.cluster),
      )
      .map((clusterInStore) => ({
        ...clusterInStore,
        originals: listEntriesInOriginalStores(
          clusterInStore.store,
          clusterInStore.folder,
          clusterInStore.snapshots,
        ),
      }));
  }
}

function parseOptionalDate(time: string | undefined): Date | undefined {
  return time === undefined ? undefined : new Date(time);
}

/** The filters that need the snapshot's record and not only its id. */
function createRecordFilter({
  proof: wantedProofStatus,
  label: labelFilterTexts,
}: Query): (view: SnapshotView) => boolean {
  const labels = Object.fromEntries(parseLabelFilter(labelFilterTexts));
  return (view) =>
    (wantedProofStatus === undefined || view.proof === wantedProofStatus) && hasLabels(view.labels, labels);
}

/**
 * The maximum number of records to read for one page. If a filter rejects most of them, the page is short and
 * has a cursor.
 */
const MAX_RECORD_READS_PER_PAGE = 500;
const READ_AT_ONCE = 50;
/**
 * The timeout for reading a snapshot's record. It is shorter than the store's retry timeout, because a client would
 * rather get an error and repeat the request.
 */
const TIMEOUT_MS = 10_000;

/**
 * A page of the matching snapshots. Records that the index lacks are read from their stores, and unreadable
 * ones are skipped.
 *
 * @throws the error of a store that is needed
 */
async function readPage(
  boot: Pick<Boot, 'stores'>,
  snapshots: Iterator<ListedSnapshot>,
  isWanted: (view: SnapshotView) => boolean,
  limit: number,
): Promise<Page<SnapshotView>> {
  const items: SnapshotView[] = [];
  const batchSize = Math.max(READ_AT_ONCE, limit + 1);
  let lastExaminedSnapshot: ListedSnapshot | undefined;
  let recordsRead = 0;
  while (recordsRead < MAX_RECORD_READS_PER_PAGE) {
    const batch = takeUpTo(snapshots, batchSize);
    const views = await Promise.all(batch.map((each) => loadSnapshotView(boot, each)));
    for (const [index, view] of views.entries()) {
      if (view !== undefined && isWanted(view)) {
        if (items.length === limit)
          return { items, next: encodeCursor(getSnapshotSortKey(lastExaminedSnapshot!)) };
        items.push(view);
      }
      lastExaminedSnapshot = batch[index];
    }
    if (batch.length < batchSize) return { items };
    recordsRead += batch.filter(({ id, clusterInStore }) => !clusterInStore.snapshots.newest.has(id)).length;
  }
  return { items, next: encodeCursor(getSnapshotSortKey(lastExaminedSnapshot!)) };
}

function takeUpTo<Item>(items: Iterator<Item>, maxItems: number): Item[] {
  const takenItems: Item[] = [];
  while (takenItems.length < maxItems) {
    const iteratorResult = items.next();
    if (iteratorResult.done === true) break;
    takenItems.push(iteratorResult.value);
  }
  return takenItems;
}

async function loadSnapshotView(
  { stores }: Pick<Boot, 'stores'>,
  { id, clusterInStore: { store, folder: clusterFolder, snapshots } }: ListedSnapshot,
): Promise<SnapshotView | undefined> {
  const readView = async (): Promise<SnapshotView | undefined> =>
    readSnapshotView(await stores.open(store, 'read'), clusterFolder, id);
  const kept = snapshots.newest.get(id);
  return kept === undefined
    ? withTimeout(readView(), TIMEOUT_MS, (ms) => storeTimeoutError(store, ms))
    : toSnapshotView(kept, store);
}

/** One cluster's part of a store. */
export interface IndexedCluster {
  readonly store: string;
  readonly folder: string;
  readonly snapshots: Pick<ClusterSnapshots, 'cluster' | 'ids' | 'newest'>;
  /** The same cluster in the stores that replicate to this one. Their snapshots are listed there instead. */
  readonly originals?: readonly ClusterSnapshots[];
}

export interface ListedSnapshot {
  readonly id: string;
  readonly clusterInStore: IndexedCluster;
}

interface Between {
  readonly since?: Date | undefined;
  readonly until?: Date | undefined;
  /** The sort key of the last item of the previous page. */
  readonly after?: string | undefined;
}

/** The sort key of a list. Ids begin with the time, and the store separates copies of one snapshot. */
export function getSnapshotSortKey({ id, clusterInStore: { store, snapshots } }: ListedSnapshot): string {
  return `${id} ${store} ${snapshots.cluster}`;
}

/**
 * Lazily merges the clusters' snapshots within the bounds, newest first and without replicated duplicates.
 */
export function* mergeNewestFirst(
  clustersInStores: readonly IndexedCluster[],
  bounds: Between,
): Generator<ListedSnapshot> {
  const mergeCursors = clustersInStores.map((clusterInStore) => ({
    part: clusterInStore,
    ...findIdIndexRange(clusterInStore, bounds),
    key: '',
  }));
  const advanceCursor = (clusterCursor: (typeof mergeCursors)[number]): void => {
    const id =
      clusterCursor.to > clusterCursor.from
        ? clusterCursor.part.snapshots.ids[--clusterCursor.to]!
        : undefined;
    clusterCursor.key =
      id === undefined ? '' : getSnapshotSortKey({ id, clusterInStore: clusterCursor.part });
  };
  mergeCursors.forEach(advanceCursor);
  while (mergeCursors.length > 0) {
    const newestCursor = mergeCursors.reduce((first, each) => (each.key > first.key ? each : first));
    if (newestCursor.key === '') return;
    const { part: clusterInStore } = newestCursor;
    const id = clusterInStore.snapshots.ids[newestCursor.to]!;
    if (clusterInStore.originals?.some(({ ids }) => includesSorted(ids, id)) !== true)
      yield { id, clusterInStore };
    advanceCursor(newestCursor);
  }
}

function findIdIndexRange(
  clusterInStore: IndexedCluster,
  { since, until, after: previousPageSortKey }: Between,
): { from: number; to: number } {
  const { ids } = clusterInStore.snapshots;
  const isBeforeSince = (id: string): boolean => since !== undefined && parseIdTime(id) < since;
  const isBeforeUpperBound = (id: string): boolean =>
    (until === undefined || parseIdTime(id) < until) &&
    (previousPageSortKey === undefined || getSnapshotSortKey({ id, clusterInStore }) < previousPageSortKey);
  return { from: countBefore(ids, isBeforeSince), to: countBefore(ids, isBeforeUpperBound) };
}
