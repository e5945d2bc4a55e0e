import { forEachConcurrently, mapConcurrently } from '@etcd-kloset/timing';
import { isObjectError } from '../errors.ts';
import {
  changeLogObjectName,
  getIdHourPrefix,
  isMergedObjectId,
  parseIdTime,
  STORE_FILE,
} from '../format/object-names.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { withoutSupersededIndexes } from '../change-log/header-index.ts';
import {
  listAllChangeLogObjects,
  type ListedSegment,
  listRecentSegmentSeries,
  sortBySegmentId,
} from '../change-log/list-change-log.ts';
import { indexAllPeriods } from '../change-log/update-header-indexes.ts';
import {
  isIndexId,
  isRecentSegmentId,
  parseIndexPeriod,
  SERIES_MS,
  seriesPrefix,
} from '../format/change-log-names.ts';
import { deleteRolledUpSegments } from './delete-rolled-up-segments.ts';
import { isJoinedObjectIntact, joinOldSegments, SETTLED_MS } from './join-segments.ts';
import { type ObjectDeleter } from './object-deleter.ts';
import { MAX_RENEWAL_MS } from '../locks/lock-schedule.ts';
import { isChangeLogNeededAt, type NeededChangeLog } from '../change-log/needed-change-log.ts';
import { type PruneDecision } from './prune-decision.ts';
import { withExpiryRecords } from './expiry-records.ts';
import { LOCK_MARGIN_MS, type LockState } from '@etcd-kloset/storage';

const DELETE_CONCURRENCY = 16;
const VERSIONS_PER_LISTING = 32 * DELETE_CONCURRENCY;

interface Options {
  /** The store's time. */
  readonly now: Date;
  readonly dryRun: boolean;
  readonly signal: AbortSignal | undefined;
  readonly warn: (sentence: string) => void;
  /** Called before objects are deleted because they have expired. All of them are older than the given time. */
  readonly onExpiring: (before: Date) => Promise<void>;
}

/**
 * The age of a joined object counts from when it was joined, which is an hour or more after its segments. It expires earlier
 * if a later object does, so that no needed part of the change log gets a hole.
 */
function createExpiryPredicate(
  changeLog: NeededChangeLog,
  listed: readonly ListedSegment[],
): (object: ListedSegment) => boolean {
  const { arrivedSinceMs, orphanedBeforeMs, gaps = [] } = changeLog;
  const isNeeded = ({ id }: ListedSegment): boolean => isChangeLogNeededAt(changeLog, +parseIdTime(id));
  const isHeld = (object: ListedSegment): boolean =>
    isNeeded(object) && gaps.some(({ afterMs }) => +parseIdTime(object.id) <= afterMs);
  const isExpired = (object: ListedSegment): boolean =>
    (!isNeeded(object) && +object.modified <= arrivedSinceMs) || +object.modified <= orphanedBeforeMs;
  const expiredUntilMs = listed
    .filter(isExpired)
    .reduce((latest, { id, modified }) => Math.max(latest, Math.min(+parseIdTime(id), +modified)), 0);
  return (object) => isExpired(object) || (+parseIdTime(object.id) < expiredUntilMs && !isHeld(object));
}

/**
 * Deletes a cluster's expired change-log objects and joins the remaining segments. No record needs these
 * objects, so there is no deletion list or grace period.
 *
 * @returns the number of expired objects that were deleted
 * @throws StorageError if the change log cannot be listed
 */
export async function pruneChangeLog(
  cluster: Cluster,
  { changeLog, lockDays }: PruneDecision,
  deleter: ObjectDeleter,
  { now, dryRun, signal, warn, onExpiring }: Options,
): Promise<number> {
  const allObjects = await listAllChangeLogObjects(cluster, signal);
  const segmentObjects = sortBySegmentId(allObjects.filter(({ id }) => !isIndexId(id)));
  const isExpired = createExpiryPredicate(changeLog, segmentObjects);
  let removedCount = 0;
  const deletableObjects = await takeUntilFirstLock(
    cluster,
    segmentObjects.filter(isExpired),
    deleter,
    now,
    lockDays,
  );
  const deleteExpired = (): Promise<boolean> =>
    tryDeleteInBatches(cluster, deletableObjects, deleter, ({ size }) => {
      deleter.addToFreedTotals(size);
      removedCount++;
    });
  if (!dryRun && deletableObjects.length > 0)
    await onExpiring(findExpiryTime(segmentObjects, deletableObjects, now));
  const mayLeaveGap = !dryRun && deletableObjects.length > 0 && (changeLog.gaps ?? []).length > 0;
  await (mayLeaveGap
    ? withExpiryRecords(cluster, deletableObjects, now, deleteExpired, signal)
    : deleteExpired());
  if (dryRun) return removedCount;
  const remainingObjects = segmentObjects.filter((each) => !isExpired(each));
  const indexObjects = allObjects.filter(({ id }) => isIndexId(id));
  await tryDeleteInBatches(cluster, findObsoleteIndexes(indexObjects, remainingObjects, now), deleter);
  try {
    const recentSegments = remainingObjects.filter(({ id }) => isRecentSegmentId(id));
    const nonRecentObjects = remainingObjects.filter(({ id }) => !isRecentSegmentId(id));
    const removeSegments = (segments: readonly ListedSegment[]) =>
      tryDeleteInBatches(cluster, segments, deleter);
    const { segmentsWithoutRollUp, firstRefusedSeriesMs: firstUndeletableSeriesMs } =
      await deleteRolledUpSegments(
        cluster,
        { recent: recentSegments, ordinary: nonRecentObjects },
        now,
        removeSegments,
        signal,
      );
    const redundantObjectGroups = await joinOldSegments(
      cluster,
      sortBySegmentId([...nonRecentObjects, ...segmentsWithoutRollUp]),
      now,
      signal,
    );
    for (const { containingObject, segments } of redundantObjectGroups) {
      // A listing cannot show a roll-up inside a merged object, so the recent segments must be deleted before their roll-ups.
      if (+parseIdTime(containingObject.id) >= firstUndeletableSeriesMs) continue;
      if (!(await isJoinedObjectIntact(cluster, containingObject, signal))) continue;
      if (!(await tryDeleteInBatches(cluster, segments, deleter))) break;
    }
    await removeEmptySeriesFolders(cluster, now, signal);
    if (remainingObjects.length > 0)
      await indexAllPeriods(cluster, +now, signal, +parseIdTime(remainingObjects[0]!.id));
  } catch (error) {
    if (signal?.aborted === true || !isObjectError(error)) throw error;
    warn(`the change-log segments could not be merged: ${error.message}`);
  }
  return removedCount;
}

/** Returns the time of the first object after the deleted ones. */
function findExpiryTime(all: readonly ListedSegment[], deleted: readonly ListedSegment[], now: Date): Date {
  const lastDeletedMs = +parseIdTime(deleted.at(-1)!.id);
  const next = all.find(({ id }) => +parseIdTime(id) > lastDeletedMs);
  return next === undefined ? new Date(Math.max(+now, lastDeletedMs + 1)) : parseIdTime(next.id);
}

/**
 * Returns the objects before the first locked one, because deleting later ones would leave a hole in the change log. A
 * hold, or a lock that is far longer than the policy's, is skipped, or it would stop all deletions.
 */
async function takeUntilFirstLock(
  cluster: Cluster,
  oldestFirst: readonly ListedSegment[],
  deleter: ObjectDeleter,
  now: Date,
  lockDays = cluster.store.storage.lock?.requestedTerms?.days,
): Promise<ListedSegment[]> {
  if (oldestFirst.length === 0) return [];
  const storeLockEndMs =
    lockDays === undefined
      ? +((await deleter.readLock(STORE_FILE))?.until ?? now)
      : +now + lockDays * 86_400_000 + LOCK_MARGIN_MS;
  const unlocked: ListedSegment[] = [];
  const readLocks = (objects: readonly ListedSegment[]): Promise<(LockState | undefined)[]> =>
    mapConcurrently(objects, DELETE_CONCURRENCY, ({ id }) =>
      deleter.readLock(changeLogObjectName(cluster.id, id)),
    );
  for (const hour of Map.groupBy(oldestFirst, ({ id }) => getIdHourPrefix(id)).values()) {
    const isUnlocked = (await readLocks(selectLockSamples(hour))).every((lock) => lock === undefined);
    const locks = isUnlocked ? [] : await readLocks(hour);
    for (const [index, object] of hour.entries()) {
      const lock = locks[index];
      if (lock === undefined) unlocked.push(object);
      else if (+(lock.until ?? Infinity) > storeLockEndMs + 2 * MAX_RENEWAL_MS)
        deleter.recordPostponed('locked', [object], lock.until);
      else {
        deleter.recordPostponed('locked', oldestFirst.slice(oldestFirst.indexOf(object)), lock.until);
        return unlocked;
      }
    }
  }
  return unlocked;
}

/**
 * First locks end in the order of the uploads, and an extension covers consecutive segments. The other objects of an hour
 * therefore have no later lock than these, unless it was set by hand. The storage then refuses that deletion, as with a hold.
 */
function selectLockSamples(hour: readonly ListedSegment[]): ListedSegment[] {
  const singles = hour.filter(({ id }) => !isMergedObjectId(id));
  const lastUploaded = singles.toSorted((a, b) => +a.modified - +b.modified).at(-1);
  const samples = new Set([singles[0], singles.at(-1), lastUploaded]);
  return hour.filter((each) => samples.has(each) || isMergedObjectId(each.id));
}

/** An index is obsolete if its period has no segments, or if an index that is an hour old has superseded it. */
function findObsoleteIndexes(
  indexes: readonly ListedSegment[],
  segments: readonly ListedSegment[],
  now: Date,
): ListedSegment[] {
  const hourOldIndexes = indexes.filter(({ modified }) => +now - +modified >= SETTLED_MS);
  const currentIndexes = new Set(withoutSupersededIndexes(hourOldIndexes));
  const timesMs = segments.map(({ id }) => +parseIdTime(id));
  const supersededIndexes = new Set(hourOldIndexes.filter((each) => !currentIndexes.has(each)));
  return indexes.filter((each) => {
    const { fromMs, untilMs } = parseIndexPeriod(each.id);
    // A merged object has the time of its last segment, which may be after the end of a short period.
    const isEmpty = !timesMs.some((timeMs) => fromMs <= timeMs && timeMs < untilMs + SETTLED_MS);
    return supersededIndexes.has(each) || isEmpty || untilMs <= timesMs[0]!;
  });
}

/** A file system keeps the folder of a series whose segments are deleted, and every reader would list it. */
async function removeEmptySeriesFolders(
  cluster: Cluster,
  now: Date,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { storage } = cluster.store;
  if (storage.removeEmptyFolder === undefined) return;
  for (const seriesId of await listRecentSegmentSeries(cluster, signal))
    if (+now - +parseIdTime(seriesId) >= SERIES_MS)
      await storage.removeEmptyFolder(changeLogObjectName(cluster.id, seriesPrefix(seriesId)), { signal });
}

/**
 * @returns false if the storage refused a whole batch. Object locks expire in write order, so newer objects
 * are not tried
 */
async function tryDeleteInBatches(
  cluster: Cluster,
  objects: readonly ListedSegment[],
  deleter: ObjectDeleter,
  onRemoved: (object: ListedSegment) => void = () => undefined,
): Promise<boolean> {
  for (let offset = 0; offset < objects.length; offset += DELETE_CONCURRENCY) {
    if (offset % VERSIONS_PER_LISTING === 0) {
      const names = objects
        .slice(offset, offset + VERSIONS_PER_LISTING)
        .map(({ id }) => changeLogObjectName(cluster.id, id));
      const range = { after: names[0]!.slice(0, -1), limit: names.length + 4 };
      await deleter.listVersionsOf(names, changeLogObjectName(cluster.id, ''), range);
    }
    let deletedCount = 0;
    await forEachConcurrently(
      objects.slice(offset, offset + DELETE_CONCURRENCY),
      { atOnce: DELETE_CONCURRENCY },
      async (object) => {
        const name = changeLogObjectName(cluster.id, object.id);
        if (!(await deleter.tryDelete(name, object))) return;
        deletedCount++;
        onRemoved(object);
      },
    );
    if (deletedCount > 0) continue;
    if (deleter.waiting.some(({ why }) => why === 'locked'))
      deleter.recordPostponed('locked', objects.slice(offset + DELETE_CONCURRENCY), undefined);
    return false;
  }
  return true;
}
