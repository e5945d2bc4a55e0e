import { isBackdatedId, parseIdTime } from '../format/object-names.ts';
import { CLOCK_MARGIN_MS, type SnapshotSummary } from '../format/snapshot-summary.ts';

/** The summary fields that decide which of two snapshots is newer. */
export type DatedSnapshot = Pick<
  SnapshotSummary,
  'source' | 'revision' | 'parent' | 'copiedFrom' | 'etcd' | 'opaqueReason'
> &
  Partial<Pick<SnapshotSummary, 'lastUnambiguousId' | 'newClusterAfter' | 'durationMs'>>;

export interface Latest {
  readonly id: string;
  /** A warning for the user if the choice was not simply the newest timestamp, or a timestamp is wrong. */
  readonly doubt?: string | undefined;
}

interface LatestInput {
  /** The sorted snapshot ids of one cluster. */
  readonly ids: readonly string[];
  /** Returns undefined if the record cannot be read. */
  readonly readSnapshot: (id: string) => Promise<DatedSnapshot | undefined>;
  /** The store's clock. It is called only if a snapshot is in the future according to the local clock. */
  readonly readStoreClock: () => Promise<Date>;
}

/** The tolerated skew between the clock of a backup host and the store's clock. */
const MAX_SKEW_MS = 5 * 60_000;
/** Limits how many records are read while skipping imported files in search of a live snapshot. */
const MAX_RECORDS_READ = 16;

/**
 * Chooses the latest snapshot of a cluster. This is the one with the newest timestamp, unless that timestamp
 * is wrong.
 *
 * Only the newest record is read, unless there is one of two signs of a wrong clock:
 * - The timestamp is in the future.
 * - The snapshot's parent (the latest snapshot when it was taken) is not the snapshot that sorts just before
 *   it. If those two neighbors come from the same etcd cluster, the one with the higher revision is newer.
 *
 * A revision alone proves nothing, because a restore can lower the revision and keep the cluster id.
 *
 * @returns undefined if no snapshot is eligible
 */
export async function chooseLatestSnapshot({
  ids,
  readSnapshot,
  readStoreClock,
}: LatestInput): Promise<Latest | undefined> {
  const summaryPromisesById = new Map<string, Promise<DatedSnapshot | undefined>>();
  const readMemoized = (id: string): Promise<DatedSnapshot | undefined> => {
    const summaryPromise = summaryPromisesById.get(id) ?? readSnapshot(id);
    summaryPromisesById.set(id, summaryPromise);
    return summaryPromise;
  };
  const eligibleIds = ids.filter((id) => !isBackdatedId(id));
  const untruncatedIds = await dropTruncatedImports(eligibleIds, readMemoized);
  const latestSnapshot = await findLatestByTime(untruncatedIds, readMemoized, readStoreClock);
  if (latestSnapshot === undefined || untruncatedIds.length === eligibleIds.length) return latestSnapshot;
  const warning = `${eligibleIds.at(-1)!} was imported from a truncated file: the latest snapshot is ${latestSnapshot.id}`;
  return { ...latestSnapshot, doubt: latestSnapshot.doubt ?? warning };
}

/**
 * Drops trailing imports of truncated files. Early versions accepted such files and gave them the current
 * time.
 */
async function dropTruncatedImports(
  ids: readonly string[],
  readDated: LatestInput['readSnapshot'],
): Promise<readonly string[]> {
  if (ids.length < 2) return ids;
  for (let end = ids.length; end > 0 && end > ids.length - MAX_RECORDS_READ; end--) {
    const lastSnapshot = await readDated(ids[end - 1]!);
    const isTruncated =
      lastSnapshot?.source === 'file' && lastSnapshot.opaqueReason?.startsWith('bbolt.truncated') === true;
    if (!isTruncated) return ids.slice(0, end);
  }
  // No complete snapshot was found, so keep them all.
  return ids;
}

async function findLatestByTime(
  ids: readonly string[],
  readDated: LatestInput['readSnapshot'],
  readStoreClock: LatestInput['readStoreClock'],
): Promise<Latest | undefined> {
  const lastId = ids.at(-1);
  if (lastId === undefined) return undefined;
  const firstFutureIndex = await findFirstFutureIndex(ids, readStoreClock);
  if (firstFutureIndex === ids.length) return chooseNewerOfLastTwoSnapshots(ids, readDated);

  const pastIds = ids.slice(0, firstFutureIndex);
  const lastPastId = pastIds.at(-1);
  const isPastSnapshotNewer =
    lastPastId !== undefined &&
    (await wasTakenAfterFutureDatedSnapshots(pastIds, ids.slice(firstFutureIndex), readDated));
  const clockWarning = `snapshot ${lastId} is dated in the future, so a clock was wrong`;
  return isPastSnapshotNewer
    ? { id: lastPastId, doubt: `${clockWarning}: the latest snapshot is ${lastPastId}, which came after it` }
    : { id: lastId, doubt: `${clockWarning}: it is still the latest snapshot` };
}

/** Returns the index of the first future-dated id, or `ids.length` if there is none. */
async function findFirstFutureIndex(
  ids: readonly string[],
  readStoreClock: () => Promise<Date>,
): Promise<number> {
  const findFirstIndexAfter = (time: number): number => {
    const index = ids.findIndex((id) => parseIdTime(id).getTime() > time + MAX_SKEW_MS);
    return index === -1 ? ids.length : index;
  };
  const indexByLocalClock = findFirstIndexAfter(Date.now());
  return indexByLocalClock === ids.length
    ? indexByLocalClock
    : findFirstIndexAfter((await readStoreClock()).getTime());
}

/**
 * Chooses the latest snapshot when no timestamp is in the future. The last id may still come from a clock that ran
 * ahead, so it is compared with the snapshot before it.
 */
async function chooseNewerOfLastTwoSnapshots(
  ids: readonly string[],
  readDated: LatestInput['readSnapshot'],
): Promise<Latest> {
  const [previousId, id] = ids.length > 1 ? [ids.at(-2)!, ids.at(-1)!] : [undefined, ids[0]!];
  if (previousId === undefined) return { id };
  const newestSnapshot = await readDated(id);
  if (newestSnapshot?.etcd.clusterId === undefined || newestSnapshot.copiedFrom !== undefined) return { id };
  if (newestSnapshot.parent === previousId) return { id };
  const lossReportId = await findOverlappingLossReport(ids.slice(0, -1), newestSnapshot, readDated);
  if (lossReportId !== undefined) return { id: lossReportId };
  const previousSnapshot = await readDated(previousId);
  const { timeline = 0, supersedesUntilMs = 0 } = previousSnapshot?.etcd ?? {};
  const takenFirst = {
    id: previousId,
    doubt: `${id} has a later time, but was taken first: the latest snapshot is ${previousId}`,
  };
  if (
    (newestSnapshot.etcd.timeline ?? Infinity) < timeline &&
    +parseIdTime(id) <= supersedesUntilMs + CLOCK_MARGIN_MS
  )
    return takenFirst;
  const latestOfOverlapping =
    previousSnapshot && chooseLaterOfOverlappingBackups([previousId, previousSnapshot], [id, newestSnapshot]);
  if (latestOfOverlapping !== undefined) return { id: latestOfOverlapping };
  if (
    previousSnapshot?.parent === id &&
    previousSnapshot.source === 'cluster' &&
    previousSnapshot.copiedFrom === undefined
  ) {
    // A slow backup may choose its parent after a later backup has finished. If both snapshots belong to the same
    // timeline, their revisions therefore decide which is newer.
    const isSameTimeline =
      isSameEtcdCluster(previousSnapshot, newestSnapshot) &&
      previousSnapshot.etcd.timeline !== undefined &&
      previousSnapshot.etcd.timeline === newestSnapshot.etcd.timeline;
    if (isSameTimeline && previousSnapshot.revision < newestSnapshot.revision) return { id };
    return takenFirst;
  }
  if (previousSnapshot !== undefined && wereAllTakenAsFirstBackup(previousSnapshot, newestSnapshot)) {
    const overlapReason = `the first two backups overlapped or used different keys, so ${id} was not compared with ${previousId}`;
    if (!isSameEtcdCluster(previousSnapshot, newestSnapshot))
      return { id, doubt: `${overlapReason}, which may be from another cluster` };
    if (
      (newestSnapshot.etcd.raftIndex ?? Infinity) < (previousSnapshot.etcd.raftIndex ?? 0) ||
      newestSnapshot.revision < previousSnapshot.revision
    )
      return { id, doubt: `${overlapReason}, which got further: etcd may have lost its data in between` };
  }
  // A missing parent is no evidence, because snapshots can be copied individually.
  if (newestSnapshot.parent === undefined || !ids.includes(newestSnapshot.parent)) return { id };
  const hasLowerRevisionThanPrevious =
    previousSnapshot !== undefined &&
    isSameEtcdCluster(previousSnapshot, newestSnapshot) &&
    (previousSnapshot.etcd.timeline ?? Infinity) >= (newestSnapshot.etcd.timeline ?? 0) &&
    previousSnapshot.revision > newestSnapshot.revision;
  if (!hasLowerRevisionThanPrevious) return { id };
  const clockWarning =
    `${id} has a later time but an earlier revision, so a clock was probably wrong: ` +
    `the latest snapshot is ${previousId}`;
  return { id: previousId, doubt: clockWarning };
}

/**
 * Returns a snapshot that recorded a data loss while the newest backup was running. Only a confirmation or a snapshot with the
 * earlier data ends a loss. A link at revision 1 shows no such data, because every etcd starts there.
 */
async function findOverlappingLossReport(
  earlierIds: readonly string[],
  newest: DatedSnapshot,
  readDated: LatestInput['readSnapshot'],
): Promise<string | undefined> {
  const { parent = '', etcd, lastUnambiguousId, newClusterAfter } = newest;
  if (etcd.linkedRevision !== 1 || (lastUnambiguousId ?? newClusterAfter) !== undefined) return undefined;
  for (const id of earlierIds
    .filter((each) => each > parent)
    .slice(-MAX_RECORDS_READ)
    .reverse()) {
    const snapshot = await readDated(id);
    if (snapshot?.lastUnambiguousId !== undefined && isSameEtcdCluster(snapshot, newest)) return id;
  }
  return undefined;
}

/** Whether a snapshot with a past timestamp was taken from the cluster after the future-dated ones. */
async function wasTakenAfterFutureDatedSnapshots(
  past: readonly string[],
  future: readonly string[],
  readDated: LatestInput['readSnapshot'],
): Promise<boolean> {
  const firstFutureSnapshot = await readDated(future[0]!);
  const parentId = firstFutureSnapshot?.copiedFrom === undefined ? firstFutureSnapshot?.parent : undefined;
  const parentIndex = parentId === undefined ? -1 : past.indexOf(parentId);
  // Skip the parent of the first future-dated snapshot and all snapshots before that parent. They are older, because
  // they existed before the clock went wrong.
  const candidatePastIds = past
    .slice(parentIndex + 1)
    .slice(-MAX_RECORDS_READ)
    .reverse();
  for (const id of candidatePastIds) {
    const candidate = await readDated(id);
    if (candidate?.source !== 'cluster') continue;
    if (parentIndex !== -1) return true;
    const lastFutureSnapshot = future.length === 1 ? firstFutureSnapshot : await readDated(future.at(-1)!);
    return (
      lastFutureSnapshot !== undefined &&
      isSameEtcdCluster(candidate, lastFutureSnapshot) &&
      candidate.revision >= lastFutureSnapshot.revision
    );
  }
  return false;
}

/**
 * Orders two backups that ran at the same time. One that read etcd before a rollback may finish after one that read it afterwards.
 * Its parent, its timeline number and its revision then all look newer, so only the times show the order.
 *
 * @returns undefined if the backups did not overlap, or if their times are too close to decide
 */
function chooseLaterOfOverlappingBackups(
  [firstId, first]: readonly [string, DatedSnapshot],
  [secondId, second]: readonly [string, DatedSnapshot],
): string | undefined {
  const startDifferenceMs = parseIdTime(secondId).getTime() - parseIdTime(firstId).getTime();
  // The duration omits the upload of the record, but a common parent also shows that neither backup saw the other.
  const haveOverlapped =
    startDifferenceMs < (first.durationMs ?? 0) ||
    (second.etcd.timeline !== undefined && first.parent === second.parent);
  if (!haveOverlapped || second.parent === undefined) return undefined;
  if (startDifferenceMs > CLOCK_MARGIN_MS) return secondId;
  // The clocks cannot order these two, but no data loss is repaired within seconds.
  if (
    isSameEtcdCluster(first, second) &&
    first.etcd.linkedRevision === 0 &&
    first.lastUnambiguousId !== undefined &&
    second.lastUnambiguousId === undefined
  )
    return firstId;
  const hasSecondRecordedRollback =
    second.etcd.linkedRevision === 0 &&
    (first.etcd.timeline !== second.etcd.timeline || first.lastUnambiguousId !== second.lastUnambiguousId);
  return hasSecondRecordedRollback ? secondId : undefined;
}

/** Whether each of two backups found the store empty, and so began the first timeline. */
function wereAllTakenAsFirstBackup(...backups: readonly DatedSnapshot[]): boolean {
  return backups.every(
    ({ parent, etcd }) => parent === undefined && etcd.timeline === 1 && etcd.linkedRevision === 0,
  );
}

function isSameEtcdCluster(a: DatedSnapshot, b: DatedSnapshot): boolean {
  return a.etcd.clusterId !== undefined && a.etcd.clusterId === b.etcd.clusterId;
}

/**
 * Sorts snapshots in the order in which they were taken. Snapshots dated later than `latest` are placed after
 * their parent, or by revision if the parent is missing.
 *
 * @param snapshots sorted by id
 */
export function sortByCreation<S extends Pick<SnapshotSummary, 'id' | 'revision' | 'parent'>>(
  snapshots: readonly S[],
  latestId: string | undefined,
): readonly S[] {
  const misdatedSnapshots = latestId === undefined ? [] : snapshots.filter(({ id }) => id > latestId);
  const [firstMisdated] = misdatedSnapshots;
  if (firstMisdated === undefined) return snapshots;
  const earlierSnapshots = snapshots.slice(0, -misdatedSnapshots.length);
  const parentIndex = earlierSnapshots.findIndex(({ id }) => id === firstMisdated.parent);
  const precedingIndex =
    parentIndex === -1
      ? earlierSnapshots.findLastIndex(({ revision }) => revision <= firstMisdated.revision)
      : parentIndex;
  // The latest snapshot stays last, whatever its revision.
  const insertionIndex = Math.min(precedingIndex + 1, earlierSnapshots.length - 1);
  return [
    ...earlierSnapshots.slice(0, insertionIndex),
    ...misdatedSnapshots,
    ...earlierSnapshots.slice(insertionIndex),
  ];
}
