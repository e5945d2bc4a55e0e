import { isHidden, isStorageError } from '@etcd-kloset/storage';
import { listSegmentObjects } from '../change-log/list-change-log.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { isRecentSegmentId, RECENT_FOLDER, SERIES_MS } from '../format/change-log-names.ts';
import {
  changeLogObjectName,
  formatIdTime,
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
 * @param skippedPeriod a part of the change log that is not searched, because a month of it takes 45 requests
 */
export async function countDeletedNewerBackups(
  cluster: Pick<Cluster, 'store' | 'id'>,
  snapshotId: string,
  signal: AbortSignal | undefined,
  includesRecent = false,
  skippedPeriod?: { readonly fromMs: number; readonly untilMs: number },
): Promise<number> {
  const { versions } = cluster.store.storage;
  if (versions?.removed === undefined) return 0;
  const listDeletedNamesAfter = async (prefix: string, after: string): Promise<string[]> =>
    (await versions.removed!(prefix, { after, signal })).flatMap(({ name }) => (name > after ? name : []));
  const countDeletedAfterSnapshot = async (
    toName: (cluster: string, id: string) => string,
  ): Promise<number> =>
    (await listDeletedNamesAfter(toName(cluster.id, ''), toName(cluster.id, snapshotId))).length;
  const countDeletedSegments = async (): Promise<number> => {
    if (
      skippedPeriod === undefined ||
      skippedPeriod.fromMs >= skippedPeriod.untilMs ||
      versions.history === undefined
    )
      return countDeletedAfterSnapshot(changeLogObjectName);
    const prefix = changeLogObjectName(cluster.id, '');
    const end = prefix + formatIdTime(new Date(skippedPeriod.fromMs));
    let count = (await listDeletedNamesAfter(prefix, prefix + formatIdTime(new Date(skippedPeriod.untilMs))))
      .length;
    for (let after = prefix + snapshotId; after < end;) {
      const page = (await versions.history(prefix, { after, limit: 1000, signal })) ?? [];
      count += page.filter((history) => history.name < end && isHidden(history)).length;
      after = page.at(-1)?.name ?? end;
    }
    return count;
  };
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
      countDeletedSegments(),
      includesRecent ? countDeletedRecentSegments() : 0,
    ]);
    return counts.reduce((sum, count) => sum + count);
  } catch (error) {
    // Ignore a permanent storage error, because a restore does not depend on this listing.
    if (isStorageError(error) && !error.retryable) return 0;
    throw error;
  }
}
