import { forEachConcurrently } from '@etcd-kloset/timing';
import { minimumStorageDays } from '@etcd-kloset/storage';
import { chunkName, tableName } from '../format/object-names.ts';
import { type NeededObject } from '../format/snapshot-map.ts';
import { deletionTimings, readStoreClock } from '../store/store.ts';
import { putDeletionList } from '../pending-deletion/deletion-lists.ts';
import { type PruneListing, listForPrune } from './list-for-prune.ts';
import { tooSlowError } from './prune-errors.ts';
import { DELETE_CONCURRENCY, type PruneRun } from './prune-run.ts';
import { refreshRecordsAndLists } from './read-records.ts';

const DAY_MS = 86_400_000;

/** Deletes the objects whose grace period has ended and that no record needs. */
export async function deleteDueObjects(run: PruneRun, folder: PruneListing, now: Date): Promise<void> {
  const { graceMs, freshMs } = deletionTimings(run.cluster.store);
  let left: NeededObject[] = [];
  for (const object of listUnneededObjects(run, folder)) {
    const { modified, storageClass } = folder[object.kind].get(object.digest)!;
    const since = run.lists.pendingSince(object.digest, modified);
    if (since === undefined || run.announcedDigests.has(object.digest)) continue;
    const from = new Date(+since + graceMs);
    const paidUntil = new Date(+modified + minimumStorageDays(storageClass) * DAY_MS);
    if (now < from) run.removals.recordPostponed('grace', [object], from);
    else if (paidUntil > now) run.removals.recordPostponed('minimum-storage', [object], paidUntil);
    else left.push(object);
  }
  while (left.length > 0) {
    if (!(await run.isAnnouncementFresh())) await run.announceDeletions([]);
    const refreshedAt = await readStoreClock(run.cluster.store);
    // Since `folder` was listed, other prunes may have deleted an object and its list, so that a copy uploads it again.
    const current = run.options.dryRun ? folder : await listForPrune(run.cluster, run.options.signal);
    await refreshRecordsAndLists(run);
    left = left.filter(
      (object) => current[object.kind].has(object.digest) && isGracePeriodOver(run, current, object, now),
    );
    const before = left.length;
    while (left.length > 0 && (await run.isYoungerThan(refreshedAt, freshMs))) {
      await forEachConcurrently(left.slice(0, DELETE_CONCURRENCY), { atOnce: DELETE_CONCURRENCY }, (object) =>
        deleteObject(run, object),
      );
      left = left.slice(DELETE_CONCURRENCY);
    }
    if (left.length > 0 && left.length === before) throw tooSlowError(run.cluster);
  }
}

export async function deleteObject(run: PruneRun, object: NeededObject): Promise<void> {
  const name = (object.kind === 'chunk' ? chunkName : tableName)(run.cluster.id, object.digest);
  if (await run.removals.delete(name, object)) run.removals.countFreed(object.size);
}

export function isGracePeriodOver(
  run: PruneRun,
  folder: PruneListing,
  { kind, digest }: NeededObject,
  now: Date,
): boolean {
  const since = run.lists.pendingSince(digest, folder[kind].get(digest)!.modified);
  const { graceMs } = deletionTimings(run.cluster.store);
  return since !== undefined && +now - +since >= graceMs && !run.isNeeded(kind, digest);
}

/**
 * Puts unneeded objects on a deletion list. A recent object that no record has needed is skipped, because
 * it may belong to a running backup.
 */
export async function scheduleDeletions(run: PruneRun, folder: PruneListing): Promise<void> {
  const { backupMs, graceMs } = deletionTimings(run.cluster.store);
  const now = await run.cluster.store.storage.now();
  const scheduled = listUnneededObjects(run, folder).filter(({ kind, digest }) => {
    const { modified } = folder[kind].get(digest)!;
    if (run.lists.pendingSince(digest, modified) !== undefined && !run.announcedDigests.has(digest))
      return false;
    return run.needs.get(kind, digest) !== undefined || +now - +modified >= backupMs;
  });
  const unwritten = scheduled.filter(({ digest }) => !run.announcedDigests.has(digest));
  if (!run.options.dryRun && unwritten.length > 0)
    await putDeletionList(run.cluster, unwritten, run.options.now());
  run.removals.recordPostponed('grace', scheduled, new Date(+now + graceMs));
}

export function listUnneededObjects(run: PruneRun, folder: PruneListing): NeededObject[] {
  return (['chunk', 'table'] as const).flatMap((kind) =>
    [...folder[kind]]
      .filter(([digest]) => !run.isNeeded(kind, digest))
      .map(([digest, { size }]) => ({ kind, digest, size })),
  );
}
