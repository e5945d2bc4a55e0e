import {
  applyReplacementsToNeeds,
  chunkName,
  type Cluster,
  type ClusterListing,
  ignoreObjectError,
  markerName,
  parseObjectName,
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

/** Whether a restore can do without these objects, because it reads the older version of one that was overwritten or deleted. */
export async function hasOlderVersions({ store }: Cluster, names: readonly string[]): Promise<boolean> {
  for (const name of names) {
    const versions = parseObjectName(name).kind === 'incomplete' ? undefined : store.storage.versions;
    const older = versions && (await ignoreObjectError(versions.list(name)));
    if (older?.some(({ isCurrent }) => !isCurrent) !== true) return false;
  }
  return true;
}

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
  if (await hasOlderVersions(cluster, await listMissingObjects(cluster, listing, id))) return undefined;
  return (
    `Snapshot ${id} cannot be restored from this store, because objects are missing or truncated. ` +
    'Choose a store that has a copy, or an earlier snapshot. `etcd-kloset check` lists the affected snapshots.'
  );
}
