import { parseIdTime } from '@etcd-kloset/kloset';
import { type Configuration } from '@etcd-kloset/platform';
import { type StoreIndexService } from '../store-index/store-index.service.ts';
import { includesSorted, type StoreState } from '../store-index/store-state.ts';

/** One store whose snapshots are copied to another. */
export interface Replication {
  readonly from: string;
  readonly to: string;
}

/** A snapshot in a source store. */
export interface SourceSnapshot {
  /** The cluster's folder, which is the same in both stores. */
  readonly folder: string;
  readonly cluster: string;
  readonly snapshot: string;
  /** When the snapshot was taken. */
  readonly time: Date;
}

export function listReplications({ stores }: Pick<Configuration, 'stores'>): Replication[] {
  return Object.values(stores).flatMap(({ name: from, replicateTo }) =>
    replicateTo.map((to) => ({ from, to })),
  );
}

/** All direct and indirect replication targets of a store. */
export function listReplicationTargets(
  { stores }: Pick<Configuration, 'stores'>,
  store: string,
): readonly string[] {
  const targets = new Set(stores[store]?.replicateTo);
  for (const target of targets)
    for (const indirectTarget of stores[target]?.replicateTo ?? []) targets.add(indirectTarget);
  targets.delete(store);
  return [...targets];
}

/**
 * Whether a snapshot that both stores have is listed under `store`, with `other` as its copy. If the stores
 * replicate to each other, or are both targets of a third store, the cluster's own store wins, and then the
 * first in the configuration.
 */
export function isListedAsOriginalStore(
  config: Pick<Configuration, 'stores'>,
  {
    store,
    other: otherStore,
    home: homeStore,
  }: { readonly store: string; readonly other: string; readonly home: string | undefined },
): boolean {
  const storeNames = Object.keys(config.stores);
  const winsTieBreak =
    homeStore === store ||
    (homeStore !== otherStore && storeNames.indexOf(store) < storeNames.indexOf(otherStore));
  if (listReplicationTargets(config, store).includes(otherStore))
    return !listReplicationTargets(config, otherStore).includes(store) || winsTieBreak;
  if (listReplicationTargets(config, otherStore).includes(store)) return false;
  return (
    winsTieBreak &&
    store !== otherStore &&
    storeNames
      .map((name) => listReplicationTargets(config, name))
      .some((targets) => targets.includes(store) && targets.includes(otherStore))
  );
}

/** Whether the last scan found the snapshot in the store. */
export function isInStore(
  state: StoreState | undefined,
  { folder, snapshot }: Pick<SourceSnapshot, 'folder' | 'snapshot'>,
): boolean {
  const indexedCluster = state?.clustersByFolder.get(folder);
  return indexedCluster !== undefined && includesSorted(indexedCluster.ids, snapshot);
}

/** The snapshots of `from` that the last scan did not find in `to`, newest first. */
export function listMissingCopies(
  storeIndex: Pick<StoreIndexService, 'get'>,
  { from, to }: Replication,
): SourceSnapshot[] {
  const targetContents = storeIndex.get(to)?.clustersByFolder;
  return [...(storeIndex.get(from)?.clustersByFolder ?? [])]
    .flatMap(([folder, indexedCluster]) => {
      const target = targetContents?.get(folder);
      return indexedCluster.ids
        .filter(
          (id) =>
            target === undefined || !(includesSorted(target.ids, id) || target.unreadableIds.includes(id)),
        )
        .map((id) => ({ folder, cluster: indexedCluster.cluster, snapshot: id, time: parseIdTime(id) }));
    })
    .sort((a, b) => (a.snapshot < b.snapshot ? 1 : -1));
}
