import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { forEachConcurrently } from '@etcd-kloset/timing';
import { isObjectError } from '../errors.ts';
import { deletionListName, isBackdatedId, SPACE_PROBE } from '../format/object-names.ts';
import { type NeededObject } from '../format/snapshot-map.ts';
import { isStoreFull } from '../markers/deferred-markers.ts';
import { listDeletionListTimes } from '../pending-deletion/deletion-lists.ts';
import {
  FLAG_BASELINE,
  FLAG_TOLERANCE_MS,
  IDLE_FLAGS,
  type IdleFlag,
  writeMissingIdleFlags,
} from '../pending-deletion/idle-flags.ts';
import { getDeletionTimings, readStoreClock, type Store } from '../store/store.ts';
import { deleteChunkOrTable, isDueForDeletion, listUnneededObjects } from './delete-unneeded-objects.ts';
import { type PruneListing, listForPrune } from './list-for-prune.ts';
import { cannotAnnounceDeletionsError, pruneTooSlowError } from './prune-errors.ts';
import { DELETE_CONCURRENCY, type PruneRun } from './prune-run.ts';
import { refreshRecordsAndLists } from './read-records.ts';

/**
 * A full store accepts no deletion list, and its backups cannot wait two days for space. Two rules replace the list and
 * the grace period there:
 *
 * - A prune announces its deletions by deleting an idle flag, and then reads the records and markers again. Other
 *   operations write first and then read the flag. So either the prune sees the change, or the operation waits for the
 *   prune and then checks what exists. Neither relies on a later step of the other, so both may be killed at any time.
 * - An object is deleted early only if no backup that began within `maxBackupMs` is likely to use it, so that running backups
 *   succeed.
 */

/** The size of the test write, which is that of a chunk. If a backup failed for lack of space, less than this is free. */
const PROBE_BYTES = 8 * 1024 * 1024;

/**
 * The baseline object (see idle-flags.ts) must be this old before an idle flag is deleted. A rewritten flag is then
 * recognizably newer than the baseline, even if the storage rounds its time down.
 */
const MIN_BASELINE_AGE_MS = 2 * FLAG_TOLERANCE_MS;

/** Whether the store rejects a chunk for lack of space. False if that cannot be tested. */
export async function isStoreTooFullForChunk(
  { storage }: Store,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  try {
    // Delete any earlier probe object first. The deletion fails if that object is locked, so a store never keeps more
    // than one probe.
    await storage.delete(SPACE_PROBE, { signal });
    await storage.put(SPACE_PROBE, randomBytes(PROBE_BYTES), { signal });
    await storage.delete(SPACE_PROBE, { signal });
    return false;
  } catch (error) {
    if (signal?.aborted === true || !isObjectError(error)) throw error;
    return isStoreFull(error);
  }
}

/**
 * Announces deletions without writing anything.
 *
 * @returns the time of the announcement by the store's clock, or undefined after it has recorded a failure in `run`
 */
export async function announceByDeletingIdleFlag(run: PruneRun, flag: IdleFlag): Promise<Date | undefined> {
  const { cluster, options } = run;
  const { signal } = options;
  try {
    const deletionListTimesById = await listDeletionListTimes(cluster, signal);
    const flagBaselineWrittenAt = deletionListTimesById.get(FLAG_BASELINE);
    if (flagBaselineWrittenAt === undefined)
      await writeMissingIdleFlags(cluster, deletionListTimesById, signal);
    if (
      flagBaselineWrittenAt === undefined ||
      +(await readStoreClock(cluster.store)) - +flagBaselineWrittenAt <= MIN_BASELINE_AGE_MS
    )
      await sleep(MIN_BASELINE_AGE_MS, undefined, { signal });
    const announcedAt = await readStoreClock(cluster.store);
    await cluster.store.storage.delete(deletionListName(cluster.id, IDLE_FLAGS[flag]), { signal });
    return announcedAt;
  } catch (error) {
    if (signal?.aborted === true || !isObjectError(error)) throw error;
    run.recordFailure(cannotAnnounceDeletionsError(error));
    return undefined;
  }
}

/**
 * Selects the records that can be deleted without putting their objects on a new deletion list. If an old list names one of
 * a record's objects, the grace period could end while a backup still uses the record as its parent.
 */
export async function filterDeletableWithoutNewList(
  run: PruneRun,
  listing: PruneListing,
  ids: readonly string[],
  now: Date,
): Promise<string[]> {
  const { graceMs, maxBackupMs, deletionWindowMs } = getDeletionTimings(run.cluster.store);
  await run.deletionLists.refresh(await listDeletionListTimes(run.cluster, run.options.signal));
  const expiringObjects = run.needs.all.filter(({ kind, digest }) => {
    const pendingSince = run.deletionLists.getGracePeriodStart(
      digest,
      listing[kind].get(digest)?.modified ?? now,
    );
    return pendingSince !== undefined && +now - +pendingSince >= graceMs - maxBackupMs - 2 * deletionWindowMs;
  });
  if (expiringObjects.length === 0) return [...ids];
  return ids.filter((id) => {
    const isUsedByRecord = run.needs.createIsNeededPredicate([id]);
    return !expiringObjects.some(({ kind, digest }) => isUsedByRecord(kind, digest));
  });
}

/**
 * Lists the unneeded objects of `listing` that can be deleted in a full store.
 *
 * @param initialListing the listing from before this run deleted any record
 */
export function listFreeableObjects(
  run: PruneRun,
  listing: PruneListing,
  initialListing: PruneListing,
  now: Date,
): NeededObject[] {
  const { parents: possibleParentIds, writtenBefore } = findPossibleParentSnapshots(run, initialListing, now);
  const isNeededByParent = run.needs.createIsNeededPredicate(possibleParentIds);
  return listUnneededObjects(run, listing).filter(
    (object) =>
      !isNeededByParent(object.kind, object.digest) &&
      (listing[object.kind].get(object.digest)!.modified < writtenBefore ||
        isDueForDeletion(run, listing, object, now)),
  );
}

/**
 * Deletes the objects that {@link listFreeableObjects} selects.
 *
 * @returns a new listing without the objects that it tried to delete
 */
export async function deleteFreeableObjects(
  run: PruneRun,
  initialListing: PruneListing,
  now: Date,
): Promise<PruneListing> {
  const listing = await listForPrune(run.cluster, run.options.signal);
  const remainingListing = { ...listing, chunk: new Map(listing.chunk), table: new Map(listing.table) };
  let objectsLeftToDelete = listFreeableObjects(run, listing, initialListing, now);
  while (objectsLeftToDelete.length > 0) {
    const announcedAt = await announceByDeletingIdleFlag(run, 'data');
    if (announcedAt === undefined) break;
    // List the records twice, because a listing is not atomic. A single listing can miss both a new record and its
    // parent, if another prune deletes the parent meanwhile.
    await refreshRecordsAndLists(run);
    objectsLeftToDelete = await refreshAndFilterUnneeded(run, objectsLeftToDelete);
    const countBeforeDeleting = objectsLeftToDelete.length;
    while (objectsLeftToDelete.length > 0 && (await run.isAnnouncementFresh(announcedAt))) {
      const batch = objectsLeftToDelete.splice(0, DELETE_CONCURRENCY);
      await forEachConcurrently(batch, { atOnce: DELETE_CONCURRENCY }, (object) =>
        deleteChunkOrTable(run, object),
      );
      for (const { kind, digest } of batch) remainingListing[kind].delete(digest);
    }
    if (objectsLeftToDelete.length > 0 && objectsLeftToDelete.length === countBeforeDeleting)
      throw pruneTooSlowError(run.cluster);
  }
  return remainingListing;
}

async function refreshAndFilterUnneeded(
  run: PruneRun,
  objects: readonly NeededObject[],
): Promise<NeededObject[]> {
  await refreshRecordsAndLists(run);
  return objects.filter(({ kind, digest }) => !run.isNeeded(kind, digest));
}

/**
 * Finds the snapshots that a running backup may use as its parent. A backup reuses only the objects of its parent,
 * which was the newest snapshot at some time within `maxBackupMs`. Such a parent may have been deleted by an earlier run.
 * Its objects were then either written after `writtenBefore`, or inherited from the oldest of `parents`.
 */
function findPossibleParentSnapshots(
  run: PruneRun,
  { snapshots, arrivals }: PruneListing,
  now: Date,
): { readonly parents: readonly string[]; readonly writtenBefore: Date } {
  const earliestRunningBackupStart = new Date(+now - getDeletionTimings(run.cluster.store).maxBackupMs);
  const isRecent = (id: string): boolean => arrivals.get(id)! > earliestRunningBackupStart;
  const oldestParentId = snapshots.findLast((id) => !isRecent(id) && !isBackdatedId(id));
  const possibleParentIds = snapshots.filter((id) => id === oldestParentId || isRecent(id));
  if (!snapshots.some(isRecent))
    return { parents: possibleParentIds, writtenBefore: earliestRunningBackupStart };
  return {
    parents: possibleParentIds,
    writtenBefore: oldestParentId === undefined ? new Date(0) : arrivals.get(oldestParentId)!,
  };
}
