import { DAY_MS, forEachConcurrently } from '@etcd-kloset/timing';
import { getMinimumStorageDays } from '@etcd-kloset/storage';
import { chunkName, clusterPrefix, tableName } from '../format/object-names.ts';
import { type NeededObject } from '../format/snapshot-map.ts';
import { getDeletionTimings, readStoreClock } from '../store/store.ts';
import { putDeletionList } from '../pending-deletion/deletion-lists.ts';
import { type PruneListing, listForPrune } from './list-for-prune.ts';
import { pruneTooSlowError } from './prune-errors.ts';
import { DELETE_CONCURRENCY, type PruneRun } from './prune-run.ts';
import { refreshRecordsAndLists } from './read-records.ts';

/** Deletes the objects whose grace period has ended and that no record needs. */
export async function deleteDueObjects(run: PruneRun, listing: PruneListing, now: Date): Promise<void> {
  const { graceMs, maxListingAgeMs } = getDeletionTimings(run.cluster.store);
  let objectsLeftToDelete: NeededObject[] = [];
  for (const object of listUnneededObjects(run, listing)) {
    const { modified, storageClass } = listing[object.kind].get(object.digest)!;
    const pendingSince = run.deletionLists.getGracePeriodStart(object.digest, modified);
    if (pendingSince === undefined || run.announcedDigests.has(object.digest)) continue;
    const deletableAt = new Date(+pendingSince + graceMs);
    const minimumStorageEnd = new Date(+modified + getMinimumStorageDays(storageClass) * DAY_MS);
    if (now < deletableAt) run.deleter.recordPostponed('grace', [object], deletableAt);
    else if (minimumStorageEnd > now)
      run.deleter.recordPostponed('minimum-storage', [object], minimumStorageEnd);
    else objectsLeftToDelete.push(object);
  }
  objectsLeftToDelete = await run.deleter.withoutLocked(objectsLeftToDelete, (object) => ({
    name: getObjectName(run, object),
    size: object.size,
  }));
  await run.deleter.listVersionsOf(
    objectsLeftToDelete.map((object) => getObjectName(run, object)),
    clusterPrefix(run.cluster.id),
  );
  while (objectsLeftToDelete.length > 0) {
    if (!(await run.isAnnouncementFresh())) await run.announceDeletions([]);
    const refreshedAt = await readStoreClock(run.cluster.store);
    // List the folder again. Since `listing` was listed, another prune may have deleted an object and its deletion list,
    // and a copy may then upload the object again.
    const currentListing = run.options.dryRun ? listing : await listForPrune(run.cluster, run.options.signal);
    await refreshRecordsAndLists(run);
    objectsLeftToDelete = objectsLeftToDelete.filter(
      (object) =>
        currentListing[object.kind].has(object.digest) && isDueForDeletion(run, currentListing, object, now),
    );
    const countBeforeDeleting = objectsLeftToDelete.length;
    while (
      objectsLeftToDelete.length > 0 &&
      (await run.isWithinMaxAgeOrDryRun(refreshedAt, maxListingAgeMs))
    ) {
      await forEachConcurrently(
        objectsLeftToDelete.slice(0, DELETE_CONCURRENCY),
        { atOnce: DELETE_CONCURRENCY },
        (object) => deleteChunkOrTable(run, object),
      );
      objectsLeftToDelete = objectsLeftToDelete.slice(DELETE_CONCURRENCY);
    }
    if (objectsLeftToDelete.length > 0 && objectsLeftToDelete.length === countBeforeDeleting)
      throw pruneTooSlowError(run.cluster);
  }
}

export async function deleteChunkOrTable(run: PruneRun, object: NeededObject): Promise<void> {
  if (await run.deleter.tryDelete(getObjectName(run, object), object))
    run.deleter.addToFreedTotals(object.size);
}

function getObjectName(run: PruneRun, { kind, digest }: NeededObject): string {
  return (kind === 'chunk' ? chunkName : tableName)(run.cluster.id, digest);
}

export function isDueForDeletion(
  run: PruneRun,
  listing: PruneListing,
  { kind, digest }: NeededObject,
  now: Date,
): boolean {
  const pendingSince = run.deletionLists.getGracePeriodStart(digest, listing[kind].get(digest)!.modified);
  const { graceMs } = getDeletionTimings(run.cluster.store);
  return pendingSince !== undefined && +now - +pendingSince >= graceMs && !run.isNeeded(kind, digest);
}

/**
 * Puts unneeded objects on a deletion list. A recent object that no record has needed is skipped, because
 * it may belong to a running backup.
 */
export async function scheduleDeletions(run: PruneRun, listing: PruneListing): Promise<void> {
  const { maxBackupMs, graceMs } = getDeletionTimings(run.cluster.store);
  const now = await run.cluster.store.storage.now();
  const scheduledObjects = listUnneededObjects(run, listing).filter(({ kind, digest }) => {
    const { modified } = listing[kind].get(digest)!;
    if (
      run.deletionLists.getGracePeriodStart(digest, modified) !== undefined &&
      !run.announcedDigests.has(digest)
    )
      return false;
    return run.needs.get(kind, digest) !== undefined || +now - +modified >= maxBackupMs;
  });
  const unannouncedObjects = scheduledObjects.filter(({ digest }) => !run.announcedDigests.has(digest));
  if (!run.options.dryRun && unannouncedObjects.length > 0)
    await putDeletionList(run.cluster, unannouncedObjects, run.options.now());
  run.deleter.recordPostponed('grace', scheduledObjects, new Date(+now + graceMs));
}

export function listUnneededObjects(run: PruneRun, listing: PruneListing): NeededObject[] {
  return (['chunk', 'table'] as const).flatMap((kind) =>
    [...listing[kind]]
      .filter(([digest]) => !run.isNeeded(kind, digest))
      .map(([digest, { size }]) => ({ kind, digest, size })),
  );
}
