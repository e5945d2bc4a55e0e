import {
  applyReplacementsToNeeds,
  chunkName,
  type Cluster,
  type ClusterListing,
  listClusterObjects,
  markerName,
  readPlainRecord,
  readReplacements,
  resolveSnapshot,
  tableName,
} from '@etcd-kloset/kloset';

/**
 * Names the objects that a snapshot needs and that are missing or truncated, or the marker that records a permanent loss. It does not
 * detect corruption.
 *
 * @param listing must have begun after the snapshot was committed
 * @param corrupt digests of objects that count as missing, because a check found them corrupt
 * @throws StorageError
 */
export async function listMissingObjects(
  cluster: Cluster,
  listing: ClusterListing,
  id: string,
  corrupt: ReadonlySet<string> = new Set(),
): Promise<string[]> {
  const { markers } = listing;
  if (
    markers.incomplete.includes(id) &&
    (await resolveSnapshot({ cluster, id, markers }, true)).loss !== undefined
  )
    return [markerName(cluster.id, 'incomplete', id)];
  const { needs } = await readPlainRecord(cluster, id);
  return applyReplacementsToNeeds(needs, await readReplacements(cluster, markers.replaced, { needs }))
    .needs.filter(
      ({ kind, digest, size }) =>
        listing[kind === 'chunk' ? 'chunks' : 'tables'].get(digest) !== size || corrupt.has(digest),
    )
    .map(({ kind, digest }) => (kind === 'chunk' ? chunkName : tableName)(cluster.id, digest));
}

/**
 * Returns a warning if a snapshot lacks objects, for a caller that proposes a restore without running it.
 *
 * @throws StorageError
 */
export async function findMissingObjectsWarning(cluster: Cluster, id: string): Promise<string | undefined> {
  if ((await listMissingObjects(cluster, await listClusterObjects(cluster), id)).length === 0)
    return undefined;
  return (
    `Snapshot ${id} cannot be restored from this store, because objects are missing or truncated. ` +
    'Choose a store that has a copy, or an earlier snapshot. `etcd-kloset check` lists the affected snapshots.'
  );
}
