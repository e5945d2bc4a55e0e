import { changeLogObjectName } from '../format/object-names.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { listSegmentObjects } from '../change-log/list-change-log.ts';
import { joinOldSegments } from '../prune/join-segments.ts';

/** Joins a cluster's change-log segments and deletes the single ones, as prunes would hours later. */
export async function joinSegmentsNow(cluster: Cluster): Promise<void> {
  const threeHoursFromNow = new Date(Date.now() + 3 * 3_600_000);
  const join = async () =>
    joinOldSegments(cluster, await listSegmentObjects(cluster), threeHoursFromNow, undefined);
  await join();
  for (const { segments: redundantSegments } of await join())
    for (const { id } of redundantSegments)
      await cluster.store.storage.delete(changeLogObjectName(cluster.id, id));
}
