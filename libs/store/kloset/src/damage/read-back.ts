/*
 * New snapshots and copies reuse stored objects, so one corrupt chunk would spoil all of them. Backups and copies therefore
 * read those objects back once a day. That needs no key, because an object's name is its digest.
 */
import { isColdClass } from '@etcd-kloset/storage';
import { forEachConcurrently } from '@etcd-kloset/timing';
import { type Cluster, type ClusterListing } from '../cluster/cluster-folder.ts';
import { type NeededObject } from '../format/snapshot-map.ts';
import { findReadError } from './replaced-object-markers.ts';

const READ_LIMITS = { atOnce: 4 };

export interface ReadBackResult {
  readonly corrupt: readonly NeededObject[];
  /** The objects that the credentials may not read. */
  readonly denied: readonly NeededObject[];
}

/**
 * Verifies objects against their digests, without the cache. It skips those in cold storage.
 *
 * @throws StorageError if the whole storage fails
 */
export async function readBack(
  cluster: Pick<Cluster, 'store' | 'id'>,
  objects: readonly NeededObject[],
  { classes }: Pick<ClusterListing, 'classes'>,
): Promise<ReadBackResult> {
  const corrupt: NeededObject[] = [];
  const denied: NeededObject[] = [];
  const warmObjects = objects.filter(({ digest }) => !isColdClass(classes.get(digest)?.storageClass));
  await forEachConcurrently(warmObjects, READ_LIMITS, async (object) => {
    const error = await findReadError(cluster, object);
    if (error === undefined || error.code === 'storage.frozen') return;
    (error.code === 'storage.denied' ? denied : corrupt).push(object);
  });
  return { corrupt, denied };
}
