import { forEachConcurrently } from '@etcd-kloset/timing';
import { getMinimumStorageDays } from '@etcd-kloset/storage';
import { chunkName, tableName } from '../format/object-names.ts';
import { type NeededObject } from '../format/snapshot-map.ts';
import { getDeletionTimings, readStoreClock } from '../store/store.ts';
import { putDeletionList } from '../pending-deletion/deletion-lists.ts';
import { type PruneListing, listForPrune } from './list-for-prune.ts';
import { tooSlowError } from './prune-errors.ts';
import { DELETE_CONCURRENCY, type PruneRun } from './prune-run.ts';
import { refreshRecordsAndLists } from './read-records.ts';

const DAY_MS = 86_400_000;

/** Deletes the objects whose grace period has ended and that no record needs. */
export async function deleteDueObjects(run: PruneRun, folder: PruneListing, now: Date): Promise<void> {
  const { graceMs, freshMs } = getDeletionTimings(run.cluster.store);
  let remainingObjects: NeededObject[] = [];
  for (const object of listUnneededObjects(run, folder)) {
    const { modified, storageClass } = folder[object.kind].get(object.digest)!;
    const pendingSince = run.lists.pendingSince(object.digest, modified);
    if (pendingSince === undefined || run.announcedDigests.has(object.digest)) continue;
    const deletableAt = new Date(+pendingSince + graceMs);
    const minimumStorageEnd = new Date(+modified + getMinimumStorageDays(storageClass) * DAY_MS);
    if (now < deletableAt) run.removals.recordPostponed('grace', [object], deletableAt);
    else if (minimumStorageEnd > now)
      run.removals.recordPostponed('minimum-storage', [object], minimumStorageEnd);
    else remainingObjects.push(object);
  }
  while (remainingObjects.length > 0) {
    if (!(await run.isAnnouncementFresh())) await run.announceDeletions([]);
    const refreshedAt = await readStoreClock(run.cluster.store);
    // List the folder again. Since `folder` was listed, another prune may have deleted an object and its deletion list,
    // and a copy may then upload the object again.
    const currentListing = run.options.dryRun ? folder : await listForPrune(run.cluster, run.options.signal);
    await refreshRecordsAndLists(run);
    remainingObjects = remainingObjects.filter(
      (object) =>
        currentListing[object.kind].has(object.digest) && isDueForDeletion(run, currentListing, object, now),
    );
    const previousCount = remainingObjects.length;
    while (remainingObjects.length > 0 && (await run.isYoungerThan(refreshedAt, freshMs))) {
      await forEachConcurrently(
        remainingObjects.slice(0, DELETE_CONCURRENCY),
        { atOnce: DELETE_CONCURRENCY },
        (object) => deleteObject(run, object),
      );
      remainingObjects = remainingObjects.slice(DELETE_CONCURRENCY);
    }
    if (remainingObjects.length > 0 && remainingObjects.length === previousCount)
      throw tooSlowError(run.cluster);
  }
}

export async function deleteObject(run: PruneRun, object: NeededObject): Promise<void> {
  const name = (object.kind === 'chunk' ? chunkName : tableName)(run.cluster.id, object.digest);
  if (await run.removals.delete(name, object)) run.removals.countFreed(object.size);
}

export function isDueForDeletion(
  run: PruneRun,
  folder: PruneListing,
  { kind, digest }: NeededObject,
  now: Date,
): boolean {
  const pendingSince = run.lists.pendingSince(digest, folder[kind].get(digest)!.modified);
  const { graceMs } = getDeletionTimings(run.cluster.store);
  return pendingSince !== undefined && +now - +pendingSince >= graceMs && !run.isNeeded(kind, digest);
}

/**
 * Puts unneeded objects on a deletion list. A recent object that no record has needed is skipped, because
 * it may belong to a running backup.
 */
export async function scheduleDeletions(run: PruneRun, folder: PruneListing): Promise<void> {
  const { backupMs, graceMs } = getDeletionTimings(run.cluster.store);
  const now = await run.cluster.store.storage.now();
  const scheduledObjects = listUnneededObjects(run, folder).filter(({ kind, digest }) => {
    const { modified } = folder[kind].get(digest)!;
    if (run.lists.pendingSince(digest, modified) !== undefined && !run.announcedDigests.has(digest))
      return false;
    return run.needs.get(kind, digest) !== undefined || +now - +modified >= backupMs;
  });
  const unannouncedObjects = scheduledObjects.filter(({ digest }) => !run.announcedDigests.has(digest));
  if (!run.options.dryRun && unannouncedObjects.length > 0)
    await putDeletionList(run.cluster, unannouncedObjects, run.options.now());
  run.removals.recordPostponed('grace', scheduledObjects, new Date(+now + graceMs));
}

export function listUnneededObjects(run: PruneRun, folder: PruneListing): NeededObject[] {
  return (['chunk', 'table'] as const).flatMap((kind) =>
    [...folder[kind]]
      .filter(([digest]) => !run.isNeeded(kind, digest))
      .map(([digest, { size }]) => ({ kind, digest, size })),
  );
}
