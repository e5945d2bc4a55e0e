import {
  isHidden,
  type ObjectHistory,
  toNewestVersionInfo,
  type ObjectInfo,
  type Storage,
} from '@etcd-kloset/storage';
import {
  clusterPrefix,
  changeLogPrefix,
  journalPrefix,
  type ParsedName,
  parseObjectName,
  ROOT_PREFIXES,
  STORE_FILE,
} from '../format/object-names.ts';
import { type ClusterListing, createListingBuilder } from '../cluster/cluster-folder.ts';
import { listClustersWithChangeLog } from '../change-log/segment-objects.ts';
import { type ListedSegment } from '../change-log/list-change-log.ts';
import { isObjectError } from '../errors.ts';
import { requireMemoryForNames } from '../store/read-object.ts';
import { isSuspect, listHistories } from '../tampering/tampered-objects.ts';

/** This many unknown names are listed, and the rest are only counted. */
const MAX_UNKNOWN = 20;

/** A partial check keeps the listings of all clusters in memory, up to this many names (about 100 MB). */
const MAX_KEPT_NAMES = 500_000;

/** The result of listing a store, before any object is read. */
export interface Survey {
  /** The total size of all objects with known names. */
  readonly bytes: number;
  readonly hasStoreFile: boolean;
  /** Names of the key files, with their folder. */
  readonly keyFiles: readonly string[];
  /** The names of the epoch announcements. */
  readonly announcements: readonly string[];
  /** The folders of clusters, sorted. */
  readonly clusters: readonly string[];
  /** The listing of each cluster. Undefined if they were not requested or are too large to keep. */
  readonly listings: ReadonlyMap<string, ClusterListing> | undefined;
  /** The change-log objects of each cluster, if the listings were kept. */
  readonly changeLogs: ReadonlyMap<string, readonly ListedSegment[]> | undefined;
  /** The deleted objects that still have an older version, by name. */
  readonly removed: ReadonlyMap<string, ObjectInfo>;
  /** The objects that may have been tampered with, by cluster folder. Store-wide objects have the empty key. */
  readonly suspects: ReadonlyMap<string, readonly ObjectHistory[]>;
  readonly unknown: { readonly count: number; readonly names: readonly string[] };
}

/**
 * @param clusterId the folder id of the only cluster to list, or undefined for all
 * @param keepListings whether to keep the listings of the clusters
 */
export async function listStoreContents(
  storage: Storage,
  clusterId: string | undefined,
  keepListings: boolean,
  signal: AbortSignal | undefined,
): Promise<Survey> {
  const clusterIds = new Set<string>();
  let listingBuildersByCluster = keepListings
    ? new Map<string, ReturnType<typeof createListingBuilder>>()
    : undefined;
  const changeLogObjects: (ListedSegment & ParsedName)[] = [];
  let clusterObjectCount = 0;
  const keyFileNames: string[] = [];
  const unknownNames: string[] = [];
  const epochAnnouncementNames: string[] = [];
  let unknownNameCount = 0;
  let totalSizeBytes = 0;
  let hasStoreFile = false;
  for await (const object of listObjects(storage, clusterId, signal)) {
    const { name, size } = object;
    const parsedName = parseObjectName(name);
    if (parsedName.kind === 'unknown') {
      if (++unknownNameCount <= MAX_UNKNOWN) unknownNames.push(name);
      continue;
    }
    totalSizeBytes += size;
    if (['journal', 'monitoring', 'probe', 'fence'].includes(parsedName.kind)) continue;
    if (parsedName.kind === 'store') hasStoreFile = true;
    else if (parsedName.kind === 'key') keyFileNames.push(name);
    else if (parsedName.cluster === '') epochAnnouncementNames.push(name);
    else {
      clusterIds.add(parsedName.cluster);
      if (listingBuildersByCluster !== undefined && ++clusterObjectCount > MAX_KEPT_NAMES)
        listingBuildersByCluster = undefined;
      if (parsedName.kind === 'followed') {
        if (listingBuildersByCluster !== undefined) changeLogObjects.push({ ...object, ...parsedName });
      } else {
        if (listingBuildersByCluster !== undefined && !listingBuildersByCluster.has(parsedName.cluster))
          listingBuildersByCluster.set(parsedName.cluster, createListingBuilder());
        listingBuildersByCluster?.get(parsedName.cluster)!.add(object, parsedName);
      }
    }
    requireMemoryForNames(clusterIds.size + keyFileNames.length + epochAnnouncementNames.length, storage.url);
  }
  const suspects = await listSuspects(storage, clusterId, signal);
  const deletedObjects = new Map(
    suspects.filter(isHidden).map((history) => [history.name, toNewestVersionInfo(history)]),
  );
  for (const name of deletedObjects.keys()) {
    const parsedName = parseObjectName(name);
    if (parsedName.kind === 'snapshot') clusterIds.add(parsedName.cluster);
    if (parsedName.kind === 'epoch' && parsedName.cluster === '') epochAnnouncementNames.push(name);
  }
  // Deleted key files matter only if none is left, because owners remove single ones on purpose.
  if (keyFileNames.length === 0)
    keyFileNames.push(...[...deletedObjects.keys()].filter((name) => parseObjectName(name).kind === 'key'));
  return {
    bytes: totalSizeBytes,
    hasStoreFile: hasStoreFile || deletedObjects.has(STORE_FILE),
    keyFiles: keyFileNames,
    announcements: epochAnnouncementNames,
    clusters: [...clusterIds].sort(),
    listings:
      listingBuildersByCluster &&
      new Map([...listingBuildersByCluster].map(([id, { buildListing }]) => [id, buildListing()])),
    changeLogs: listingBuildersByCluster && Map.groupBy(changeLogObjects, (each) => each.cluster),
    removed: deletedObjects,
    suspects: Map.groupBy(suspects, ({ name }) => parseObjectName(name).cluster),
    unknown: { count: unknownNameCount, names: unknownNames },
  };
}

async function* listObjects(
  storage: Storage,
  clusterId: string | undefined,
  signal: AbortSignal | undefined,
): AsyncGenerator<ObjectInfo> {
  if (clusterId === undefined) {
    yield* storage.list('', { signal });
    return;
  }
  yield* storage.list(clusterPrefix(clusterId), { signal });
  try {
    yield* storage.list(changeLogPrefix(clusterId), { signal });
  } catch (error) {
    // Storage permissions that were set up before the change log existed may not cover its prefix.
    if (!isObjectError(error) || (await listClustersWithChangeLog({ storage }))?.has(clusterId) === true)
      throw error;
  }
  for (const prefix of ROOT_PREFIXES) yield* storage.list(prefix, { signal });
  const storeFileInfo = await storage.stat(STORE_FILE, { signal });
  if (storeFileInfo !== undefined) yield storeFileInfo;
}

/** Extends a listing with the deleted records, configurations, pins and replacement markers that still have an older version. */
export function withDeletedObjects(
  listing: ClusterListing,
  clusterId: string,
  removed: Survey['removed'],
): ClusterListing {
  const parsedDeletedNames = [...removed.keys()]
    .map(parseObjectName)
    .filter((name) => name.cluster === clusterId);
  const withDeletedIds = (kind: ParsedName['kind'], ids: readonly string[]): string[] =>
    [
      ...new Set([...ids, ...parsedDeletedNames.filter((name) => name.kind === kind).map(({ id }) => id)]),
    ].sort();
  const { snapshots, configs: configIds, markers } = listing;
  return {
    ...listing,
    snapshots: withDeletedIds('snapshot', snapshots),
    configs: withDeletedIds('config', configIds),
    markers: {
      ...markers,
      pinned: withDeletedIds('pinned', markers.pinned),
      replaced: withDeletedIds('replaced', markers.replaced),
    },
  };
}

/** Returns the deleted change-log objects of a cluster that still have an older version. */
export function listDeletedSegments(clusterId: string, removed: Survey['removed']): ListedSegment[] {
  return [...removed.values()].flatMap(({ name, modified, size }) => {
    const parsedName = parseObjectName(name);
    return parsedName.kind === 'followed' && parsedName.cluster === clusterId
      ? { id: parsedName.id, modified, size }
      : [];
  });
}

/** Lists the objects of a versioned bucket that are behind a delete marker, or may have been overwritten. */
export async function listSuspects(
  storage: Storage,
  clusterId: string | undefined,
  signal: AbortSignal | undefined,
): Promise<ObjectHistory[]> {
  const prefixes =
    clusterId === undefined
      ? ['']
      : [
          clusterPrefix(clusterId),
          changeLogPrefix(clusterId),
          journalPrefix(clusterId),
          ...ROOT_PREFIXES,
          STORE_FILE,
        ];
  const filter = (history: ObjectHistory): boolean => isHidden(history) || isSuspect(history);
  return (
    await Promise.all(prefixes.map((prefix) => listHistories(storage, prefix, { filter, signal })))
  ).flat();
}
