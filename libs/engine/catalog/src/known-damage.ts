/* Finds the snapshots and segments that cannot be restored because of damage that a listing shows, or that a check has recorded. */
import { readNewestReports } from '@etcd-kloset/drill';
import {
  type Cluster,
  isSnapshotDamaged,
  listClusterObjects,
  readDamagedDigests,
  type Timeline,
} from '@etcd-kloset/kloset';
import { mapConcurrently } from '@etcd-kloset/timing';

const READS_AT_ONCE = 16;

/**
 * The records of older snapshots are read only if there is a sign of damage, because a store may have thousands.
 *
 * @returns ids of snapshots and segments
 * @throws StorageError; the signal's reason
 */
export async function findKnownDamagedIds(
  cluster: Cluster,
  timelines: readonly Timeline[],
  signal: AbortSignal | undefined,
): Promise<ReadonlySet<string>> {
  const listing = await listClusterObjects(cluster, signal);
  const damagedDigests = await readDamagedDigests(cluster, listing.notes, () => undefined);
  const snapshotIds = timelines.flatMap((timeline) => timeline.snapshots.map(({ id }) => id)).sort();
  const isDamaged = (id: string): Promise<boolean> => isSnapshotDamaged(cluster, listing, damagedDigests, id);
  const hasSignOfDamage =
    damagedDigests.size > 0 ||
    (await readNewestReports(cluster, listing.markers.report, ['check'])).check?.['sound'] === false ||
    (snapshotIds.length > 0 && (await isDamaged(snapshotIds.at(-1)!)));
  const isDamagedByIndex = hasSignOfDamage
    ? await mapConcurrently(snapshotIds, READS_AT_ONCE, isDamaged)
    : [];
  return new Set([
    ...snapshotIds.filter((_, index) => isDamagedByIndex[index]),
    ...timelines.flatMap(({ segments }) =>
      segments.filter(({ digest }) => damagedDigests.has(digest)).map(({ id }) => id),
    ),
  ]);
}
