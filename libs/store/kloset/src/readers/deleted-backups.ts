import { isStorageError } from '@etcd-kloset/storage';
import { listSegmentObjects } from '../change-log/list-change-log.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { isRecentSegmentId, RECENT_FOLDER, SERIES_MS } from '../format/change-log-names.ts';
import {
  changeLogObjectName,
  newTimestampedId,
  parseObjectName,
  snapshotRecordName,
  parseIdTime,
  getIdMillisecondPrefix,
} from '../format/object-names.ts';

/**
 * Counts the records and change-log objects that are newer than a snapshot, and that a delete marker hides from every listing. Our own
 * deletions leave no such marker. The result is 0 if the storage cannot list older versions.
 *
 * @param includesRecent also counts the recent segments after the last roll-up, which takes several more requests
 */
export async function countDeletedNewerBackups(
  cluster: Pick<Cluster, 'store' | 'id'>,
  snapshotId: string,
  signal: AbortSignal | undefined,
  includesRecent = false,
): Promise<number> {
  const { versions } = cluster.store.storage;
  if (versions?.removed === undefined) return 0;
  const listDeletedNamesAfter = async (prefix: string, after: string): Promise<string[]> =>
    (await versions.removed!(prefix, { after, signal })).flatMap(({ name }) => (name > after ? name : []));
  const countDeletedAfterSnapshot = async (
    toName: (cluster: string, id: string) => string,
  ): Promise<number> =>
    (await listDeletedNamesAfter(toName(cluster.id, ''), toName(cluster.id, snapshotId))).length;
  const countDeletedRecentSegments = async (): Promise<number> => {
    const listedObjects = await listSegmentObjects(cluster, { sinceMs: +parseIdTime(snapshotId), signal });
    const lastRollUpTimeMs = +parseIdTime(
      listedObjects.findLast(({ id }) => !isRecentSegmentId(id))?.id ?? snapshotId,
    );
    const prefix = changeLogObjectName(cluster.id, RECENT_FOLDER);
    const firstSeriesId = getIdMillisecondPrefix(newTimestampedId(new Date(lastRollUpTimeMs - SERIES_MS)));
    const deletedObjectNames = await listDeletedNamesAfter(prefix, prefix + firstSeriesId);
    return deletedObjectNames
      .map(parseObjectName)
      .filter(({ kind, id }) => kind === 'followed' && +parseIdTime(id) > lastRollUpTimeMs).length;
  };
  try {
    const counts = await Promise.all([
      countDeletedAfterSnapshot(snapshotRecordName),
      countDeletedAfterSnapshot(changeLogObjectName),
      includesRecent ? countDeletedRecentSegments() : 0,
    ]);
    return counts.reduce((sum, count) => sum + count);
  } catch (error) {
    // Ignore a permanent storage error, because a restore does not depend on this listing.
    if (isStorageError(error) && !error.retryable) return 0;
    throw error;
  }
}
