import { type Cluster, type ClusterListing, readRecordWithoutDecrypting } from '../cluster/cluster-folder.ts';
import { ignoreObjectError } from '../errors.ts';
import { chunkName, markerName, parseObjectName, tableName } from '../format/object-names.ts';
import { readSnapshotWithRepairs } from './snapshots.ts';
import {
  applyReplacementsToNeededObjects,
  readActiveReplacements,
} from '../damage/replaced-object-markers.ts';

type ObjectSizes = Pick<ClusterListing, 'markers' | 'chunks' | 'tables'>;

/**
 * Names the objects that a snapshot needs and that are missing or truncated, or the marker that records a permanent loss. It does not
 * detect corruption.
 *
 * @param corruptDigests digests of objects that count as missing, because a check found them corrupt
 * @throws StorageError
 */
export async function listMissingObjects(
  cluster: Cluster,
  listing: ObjectSizes,
  id: string,
  corruptDigests: ReadonlySet<string> = new Set(),
): Promise<string[]> {
  const { markers } = listing;
  if (
    markers.incomplete.includes(id) &&
    (await readSnapshotWithRepairs({ cluster, id, markers }, true)).loss !== undefined
  )
    return [markerName(cluster.id, 'incomplete', id)];
  const { neededObjects } = await readRecordWithoutDecrypting(cluster, id);
  const replacements = await readActiveReplacements(cluster, markers.replaced, { needs: neededObjects });
  const missingNames: string[] = [];
  for (const { kind, digest, size } of applyReplacementsToNeededObjects(neededObjects, replacements)
    .neededObjects) {
    const name = (kind === 'chunk' ? chunkName : tableName)(cluster.id, digest);
    let storedSize = listing[kind === 'chunk' ? 'chunks' : 'tables'].get(digest);
    // A listing that began before a backup's commit can show its record without its chunks. One confirmed loss decides.
    if (storedSize === undefined && missingNames.length === 0)
      storedSize = (await ignoreObjectError(cluster.store.storage.stat(name)))?.size;
    if (storedSize !== size || corruptDigests.has(digest)) missingNames.push(name);
  }
  return missingNames;
}

/** Whether a restore can do without these objects, because it reads the older version of one that was overwritten or deleted. */
export async function allHaveOlderVersions({ store }: Cluster, names: readonly string[]): Promise<boolean> {
  for (const name of names) {
    const versioningApi = parseObjectName(name).kind === 'incomplete' ? undefined : store.storage.versions;
    const allVersions = versioningApi && (await ignoreObjectError(versioningApi.list(name)));
    if (allVersions?.some(({ isCurrent }) => !isCurrent) !== true) return false;
  }
  return true;
}

/**
 * Whether a listing or a check shows that a snapshot cannot be restored.
 *
 * @param corruptDigests digests of the objects that a check found corrupt
 * @throws StorageError
 */
export async function isSnapshotDamaged(
  cluster: Cluster,
  listing: ObjectSizes,
  corruptDigests: ReadonlySet<string>,
  id: string,
): Promise<boolean> {
  const missingObjects = await ignoreObjectError(listMissingObjects(cluster, listing, id, corruptDigests));
  return missingObjects === undefined || !(await allHaveOlderVersions(cluster, missingObjects));
}
