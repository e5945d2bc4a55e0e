import {
  type Cluster,
  type ClusterListing,
  allHaveOlderVersions,
  listMissingObjects,
} from '@etcd-kloset/kloset';

/**
 * Returns a warning if a snapshot lacks objects that a restore needs.
 *
 * @throws StorageError
 */
export async function findMissingObjectsWarning(
  cluster: Cluster,
  listing: ClusterListing,
  id: string,
): Promise<string | undefined> {
  if (await allHaveOlderVersions(cluster, await listMissingObjects(cluster, listing, id))) return undefined;
  return (
    `Snapshot ${id} cannot be restored from this store, because objects are missing or truncated. ` +
    'Choose a store that has a copy, or an earlier snapshot. `etcd-kloset check` lists the affected snapshots.'
  );
}
