import { type ObjectInfo, type Storage } from '@etcd-kloset/storage';
import {
  clusterPrefix,
  changeLogPrefix,
  type ParsedName,
  parseObjectName,
  ROOT_PREFIXES,
  STORE_FILE,
} from '../format/object-names.ts';
import { type ClusterListing, createListingBuilder } from '../cluster/cluster-folder.ts';
import { listClustersWithChangeLog, type ListedSegment } from '../change-log/segment-objects.ts';
import { requireMemoryForNames } from '../store/read-object.ts';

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
  readonly followed: ReadonlyMap<string, readonly ListedSegment[]> | undefined;
  /** The names of deleted objects that still have an older version. */
  readonly removed: ReadonlySet<string>;
  readonly unknown: { readonly count: number; readonly names: readonly string[] };
}

/**
 * @param cluster the folder id of the only cluster to list, or undefined for all
 * @param keepListings whether to keep the listings of the clusters
 */
export async function listStoreContents(
  storage: Storage,
  cluster: string | undefined,
  keepListings: boolean,
  signal: AbortSignal | undefined,
): Promise<Survey> {
  const clusters = new Set<string>();
  let held = keepListings ? new Map<string, ReturnType<typeof createListingBuilder>>() : undefined;
  const followed: (ListedSegment & ParsedName)[] = [];
  let names = 0;
  const keyFiles: string[] = [];
  const unknown: string[] = [];
  const announcements: string[] = [];
  let count = 0;
  let bytes = 0;
  let hasStoreFile = false;
  for await (const object of listObjects(storage, cluster, signal)) {
    const { name, size } = object;
    const parsed = parseObjectName(name);
    if (parsed.kind === 'unknown') {
      if (++count <= MAX_UNKNOWN) unknown.push(name);
      continue;
    }
    bytes += size;
    if (parsed.kind === 'monitoring' || parsed.kind === 'probe') continue;
    if (parsed.kind === 'store') hasStoreFile = true;
    else if (parsed.kind === 'key') keyFiles.push(name);
    else if (parsed.cluster === '') announcements.push(name);
    else {
      clusters.add(parsed.cluster);
      if (held !== undefined && ++names > MAX_KEPT_NAMES) held = undefined;
      if (parsed.kind === 'followed') {
        if (held !== undefined) followed.push({ ...object, ...parsed });
      } else {
        if (held !== undefined && !held.has(parsed.cluster)) held.set(parsed.cluster, createListingBuilder());
        held?.get(parsed.cluster)!.add(object, parsed);
      }
    }
    requireMemoryForNames(clusters.size + keyFiles.length + announcements.length, storage.url);
  }
  const removed = await listDeletedNames(
    storage,
    cluster === undefined ? '' : clusterPrefix(cluster),
    signal,
  );
  for (const name of removed) {
    const parsed = parseObjectName(name);
    if (parsed.kind === 'snapshot') clusters.add(parsed.cluster);
  }
  // Deleted key files matter only if none is left, because owners remove single ones on purpose.
  if (keyFiles.length === 0)
    keyFiles.push(...[...removed].filter((name) => parseObjectName(name).kind === 'key'));
  return {
    bytes,
    hasStoreFile: hasStoreFile || removed.has(STORE_FILE),
    keyFiles,
    announcements,
    clusters: [...clusters].sort(),
    listings: held && new Map([...held].map(([id, { listing }]) => [id, listing()])),
    followed: held && Map.groupBy(followed, (each) => each.cluster),
    removed,
    unknown: { count, names: unknown },
  };
}

async function* listObjects(
  storage: Storage,
  cluster: string | undefined,
  signal: AbortSignal | undefined,
): AsyncGenerator<ObjectInfo> {
  if (cluster === undefined) {
    yield* storage.list('', { signal });
    return;
  }
  yield* storage.list(clusterPrefix(cluster), { signal });
  if ((await listClustersWithChangeLog({ storage }))?.has(cluster) === true)
    yield* storage.list(changeLogPrefix(cluster), { signal });
  for (const prefix of ROOT_PREFIXES) yield* storage.list(prefix, { signal });
  const file = await storage.stat(STORE_FILE, { signal });
  if (file !== undefined) yield file;
}

/** Adds deleted records and configurations that still have an older version to a listing. */
export function withDeletedObjects(
  listing: ClusterListing,
  cluster: string,
  removed: ReadonlySet<string>,
): ClusterListing {
  const names = [...removed].map(parseObjectName).filter((name) => name.cluster === cluster);
  const listIds = (kind: 'snapshot' | 'config'): string[] =>
    names.filter((name) => name.kind === kind).map(({ id }) => id);
  return {
    ...listing,
    snapshots: [...new Set([...listing.snapshots, ...listIds('snapshot')])].sort(),
    configs: [...new Set([...listing.configs, ...listIds('config')])].sort(),
  };
}

/** Lists the objects behind delete markers in a versioned bucket. Our own deletions leave none. */
async function listDeletedNames(
  { versions }: Storage,
  prefix: string,
  signal: AbortSignal | undefined,
): Promise<Set<string>> {
  const removed = (await versions?.removed?.(prefix, { signal })) ?? [];
  return new Set(removed.map(({ name }) => name));
}
