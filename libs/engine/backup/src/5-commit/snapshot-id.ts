import {
  type Cluster,
  generateIdBetween,
  isBackdatedId,
  isObjectError,
  newBackdatedId,
  newTimestampedId,
  getObservationTimeMs,
  readSummary,
  SKEW_MS,
  type SnapshotSummary,
  parseIdTime,
  getIdMillisecondPrefix,
} from '@etcd-kloset/kloset';

/**
 * Ids order snapshots, so they take their time from the store's clock, which all hosts share. A parent's id may still be ahead of that
 * clock, and the new id then gets a time just after the parent's.
 */
export function chooseIdTimeAfterParent(
  hostTime: Date,
  clockOffsetMs = 0,
  parent: SnapshotSummary | undefined,
): Date {
  const storeClockTime = new Date(hostTime.getTime() + clockOffsetMs);
  if (parent?.source !== 'cluster' || getObservationTimeMs(parent) >= storeClockTime.getTime())
    return storeClockTime;
  const justAfterParentIdMs = parseIdTime(parent.id).getTime() + 1;
  return justAfterParentIdMs > storeClockTime.getTime() &&
    justAfterParentIdMs - storeClockTime.getTime() <= 2 * SKEW_MS
    ? new Date(justAfterParentIdMs)
    : storeClockTime;
}

/** A snapshot with a corrupt record must not stay the latest one only because the clock of its host was ahead. */
export async function chooseIdTimeAfterCorruptRecord(
  cluster: Cluster,
  snapshotIds: readonly string[],
  time: Date,
): Promise<Date> {
  const lastId = snapshotIds.findLast((id) => !isBackdatedId(id));
  if (lastId === undefined) return time;
  const aheadMs = parseIdTime(lastId).getTime() + 1 - time.getTime();
  const isCorruptRecordAhead =
    aheadMs > 0 && aheadMs <= SKEW_MS && (await tryReadRevision(cluster, lastId)) === undefined;
  return isCorruptRecordAhead ? new Date(time.getTime() + aheadMs) : time;
}

interface NewSnapshot {
  readonly time: Date;
  readonly revision: number;
  /** The snapshot must never count as the latest one. */
  readonly isDoubted?: boolean | undefined;
}

/**
 * Generates the id of a new snapshot. Snapshots can share a time, as with files whose names give only the
 * day. Their ids then sort by revision, and for equal revisions by the order in which they were stored.
 *
 * @param snapshotIds the ids of the cluster's snapshots
 */
export async function newSnapshotId(
  cluster: Cluster,
  snapshotIds: readonly string[],
  { time, revision, isDoubted: isKnownCorrupt = false }: NewSnapshot,
): Promise<string> {
  const id = isKnownCorrupt ? newBackdatedId(time) : newTimestampedId(time);
  const idsWithSameTime = snapshotIds
    .filter((each) => getIdMillisecondPrefix(each) === getIdMillisecondPrefix(id))
    .sort();
  if (idsWithSameTime.length === 0) return id;
  const revisions = await Promise.all(idsWithSameTime.map((each) => tryReadRevision(cluster, each)));
  const precedingIndex = revisions.findLastIndex((each) => each !== undefined && each <= revision);
  return generateIdBetween(idsWithSameTime[precedingIndex], idsWithSameTime[precedingIndex + 1]) ?? id;
}

async function tryReadRevision(cluster: Cluster, id: string): Promise<number | undefined> {
  try {
    return (await readSummary(cluster, id)).revision;
  } catch (error) {
    if (!isObjectError(error)) throw error;
    return undefined;
  }
}
