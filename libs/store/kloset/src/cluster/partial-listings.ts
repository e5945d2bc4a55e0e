/*
 * Object Lock keeps thousands of chunks and tables that no snapshot needs any more. A backup therefore does not list
 * them, and asks for the few that it uses instead.
 */
import { forEachConcurrently } from '@etcd-kloset/timing';
import { isObjectError } from '../errors.ts';
import { chunkName, clusterPrefix, parseObjectName, tableName } from '../format/object-names.ts';
import { type NeededObject } from '../format/snapshot-map.ts';
import { listWithinMemoryLimit } from '../store/read-object.ts';
import { type Store } from '../store/store.ts';
import {
  type Cluster,
  type ClusterListing,
  createListingBuilder,
  listClusterObjects,
} from './cluster-folder.ts';

type Folder = Pick<Cluster, 'store' | 'id'>;

/** For more objects than this, a listing is faster than a request for each. */
const MAX_REQUESTED_OBJECTS = 200;
const REQUEST_CONCURRENCY = 16;

export function hasLockedBacklog({ storage }: Store): boolean {
  return storage.lock?.requestedTerms !== undefined;
}

/**
 * Lists what a backup needs to choose its parent. If the result has `omitsData`, it lacks the chunks, the tables and
 * the `accepted` markers.
 *
 * @throws StorageError
 */
export async function listForBackup(folder: Folder): Promise<ClusterListing> {
  const { store, id } = folder;
  if (!hasLockedBacklog(store)) return listClusterObjects(folder);
  const { add, buildListing } = createListingBuilder();
  // All other folders sort between the chunks and the tables, and `z` sorts after every digest.
  for await (const object of listWithinMemoryLimit(store.storage, clusterPrefix(id), {
    after: chunkName(id, 'z'),
  })) {
    if (object.name > tableName(id, '')) break;
    add(object, parseObjectName(object.name));
  }
  return { ...buildListing(), omitsData: true };
}

/** Returns a listing that shows which of these objects exist. @throws StorageError */
export async function withNeededObjects(
  folder: Folder,
  listing: ClusterListing,
  needs: readonly NeededObject[],
  signal?: AbortSignal,
): Promise<ClusterListing> {
  if (listing.omitsData !== true) return listing;
  const { chunks, tables, classes } =
    (await requestEach(folder, needs, signal)) ?? (await listClusterObjects(folder, signal));
  return { ...listing, chunks, tables, classes };
}

/** Returns undefined if there are too many objects, or if the credentials may list chunks but not read them. */
async function requestEach(
  { store, id }: Folder,
  needs: readonly NeededObject[],
  signal: AbortSignal | undefined,
): Promise<ClusterListing | undefined> {
  if (needs.length > MAX_REQUESTED_OBJECTS) return undefined;
  const { add, buildListing } = createListingBuilder();
  try {
    await forEachConcurrently(needs, { atOnce: REQUEST_CONCURRENCY }, async ({ kind, digest }) => {
      const object = await store.storage.stat((kind === 'chunk' ? chunkName : tableName)(id, digest), {
        signal,
      });
      if (object !== undefined) add(object, parseObjectName(object.name));
    });
  } catch (error) {
    if (!isObjectError(error)) throw error;
    return undefined;
  }
  return buildListing();
}
