import { type Cluster } from '../cluster/cluster-folder.ts';
import { pruneFenceName } from '../format/object-names.ts';
import { isStorageError } from '@etcd-kloset/storage';

const CONTENT = Buffer.from(
  'The journal of this cluster decides what is kept. Prune it with a release after 0.3.\n',
);

/**
 * Stops the prune of releases up to 0.3, which do not read the journal, but delete nothing of a cluster whose folder
 * has a name that they do not know. Call it before appending an entry that promises to keep data. It needs no key.
 *
 * @throws StorageError
 */
export async function ensurePruneFence(cluster: Pick<Cluster, 'store' | 'id'>): Promise<void> {
  if (!(await hasPruneFence(cluster))) await cluster.store.storage.put(pruneFenceName(cluster.id), CONTENT);
}

async function hasPruneFence({ store, id }: Pick<Cluster, 'store' | 'id'>): Promise<boolean> {
  return (await store.storage.stat(pruneFenceName(id))) !== undefined;
}

/** Credentials from before the journal may not list it. It then counts as empty, unless the cluster depends on it. */
export async function tolerateDeniedJournal<Item>(
  cluster: Pick<Cluster, 'store' | 'id'>,
  pendingListing: Promise<Item[]>,
): Promise<Item[]> {
  try {
    return await pendingListing;
  } catch (error) {
    if (isStorageError(error) && error.code === 'storage.denied' && !(await hasPruneFence(cluster)))
      return [];
    throw error;
  }
}
