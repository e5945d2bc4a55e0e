import { putHeaderIndexIfItFits, toIndexEntry } from '../change-log/header-index.ts';
import { listHeaderIndexes, listSegmentObjects } from '../change-log/list-change-log.ts';
import { readHeadersByObject } from '../change-log/segment-headers.ts';
import { type StoredSegment } from '../change-log/segment.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { changeLogObjectName, parseIdTime } from '../format/object-names.ts';

const DAY_MS = 86_400_000;

/** Replaces a cluster's header indexes with forged ones. @param change returns the headers that an index claims in place of one */
export async function forgeIndexes(
  cluster: Cluster,
  change: (header: StoredSegment) => StoredSegment[],
): Promise<void> {
  for (const { id } of await listHeaderIndexes(cluster, 0))
    await cluster.store.storage.delete(changeLogObjectName(cluster.id, id));
  const objectsWithHeaders = await readHeadersByObject(
    cluster,
    await listSegmentObjects(cluster),
    [],
    undefined,
  );
  for (const [daysSinceUnixEpoch, objectsOfDay] of Map.groupBy(objectsWithHeaders, ({ object }) =>
    Math.floor(+parseIdTime(object.id) / DAY_MS),
  )) {
    const entries = objectsOfDay.map(({ object, epoch, headers }) =>
      toIndexEntry(object, epoch, headers.flatMap(change)),
    );
    await putHeaderIndexIfItFits(
      cluster,
      { fromMs: daysSinceUnixEpoch * DAY_MS, untilMs: (daysSinceUnixEpoch + 1) * DAY_MS },
      entries,
      [],
      undefined,
    );
  }
}
