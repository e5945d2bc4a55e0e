import { forEachConcurrently } from '@etcd-kloset/timing';
import { markerName, snapshotRecordName } from '../format/object-names.ts';
import { isPinned, readValidMarkers } from '../markers/markers.ts';
import { type History, findAlwaysKeptSnapshots } from '../retention/snapshot-history.ts';
import { findAnomaly } from '../retention/anomalies.ts';
import { buildDeletionEntryForRecord } from '../pending-deletion/deletion-lists.ts';
import { announceByDeletingIdleFlag, filterDeletableWithoutNewList } from './full-store.ts';
import { type PruneListing } from './list-for-prune.ts';
import { deletionNeedsWritableStoreError, notDeletedError, tooSlowError } from './prune-errors.ts';
import { DELETE_CONCURRENCY, type PruneRun } from './prune-run.ts';

export async function deleteForgottenRecords(
  run: PruneRun,
  folder: PruneListing,
  history: History,
): Promise<void> {
  const { forgotten, forgottenIds, present: presentSnapshots, pinned } = history;
  // A forgotten record is deleted even if it cannot be decrypted.
  const candidates = folder.snapshots.filter((id) => forgottenIds.has(id));
  if (candidates.length === 0) return;
  const anomaly = findAnomaly(presentSnapshots, {
    accepted: history.last?.arrived,
    every: history.last?.every,
  });
  if (anomaly !== undefined) {
    const advice = 'Review the snapshots. If they are as expected, run `forget` with --accept.';
    run.recordFailure(notDeletedError(`no forgotten snapshot was deleted: ${anomaly.message}`, advice));
    return;
  }
  const allSnapshots = [...presentSnapshots, ...forgotten].sort((a, b) => +a.time - +b.time);
  const keepReasons = await findAlwaysKeptSnapshots(run.cluster, allSnapshots, folder.snapshots);
  const hasVerifiedSnapshot = presentSnapshots.some(({ worth }) => worth === 2);
  const removableIds = candidates.filter((id) => {
    const reasons = [
      ...(keepReasons.get(id) ?? []).filter((reason) => reason !== 'newest-proven' || !hasVerifiedSnapshot),
      ...(pinned.has(id) ? (['pinned'] as const) : []),
    ];
    if (reasons.length > 0) run.kept.push({ snapshot: id, reasons });
    return reasons.length === 0;
  });
  let remainingIds = removableIds;
  while (remainingIds.length > 0) {
    const remainingIdSet = new Set(remainingIds);
    const isNeeded = run.needs.usedBy([...run.records].filter((id) => !remainingIdSet.has(id)));
    const isNeededByForgotten = run.needs.usedBy(remainingIds);
    const deletionListEntries = [
      ...remainingIds.map(buildDeletionEntryForRecord),
      ...run.needs.all.filter(
        ({ kind, digest }) =>
          folder[kind].has(digest) && isNeededByForgotten(kind, digest) && !isNeeded(kind, digest),
      ),
    ];
    let flagDeletedAt: Date | undefined;
    if (!(await run.tryWriting(() => run.announceDeletions(deletionListEntries)))) {
      flagDeletedAt = await announceByDeletingIdleFlag(run, 'records');
      if (flagDeletedAt === undefined) break;
      const idsDeletableWithoutList = await filterDeletableWithoutNewList(
        run,
        folder,
        remainingIds,
        flagDeletedAt,
      );
      if (idsDeletableWithoutList.length < remainingIds.length)
        run.recordFailure(
          deletionNeedsWritableStoreError(remainingIds.length - idsDeletableWithoutList.length),
        );
      remainingIds = idsDeletableWithoutList;
    }
    remainingIds = await filterStillForgotten(run, remainingIds);
    const previousCount = remainingIds.length;
    while (remainingIds.length > 0 && (await run.isAnnouncementFresh(flagDeletedAt))) {
      await forEachConcurrently(
        remainingIds.slice(0, DELETE_CONCURRENCY),
        { atOnce: DELETE_CONCURRENCY },
        (id) => deleteRecord(run, id, folder),
      );
      remainingIds = remainingIds.slice(DELETE_CONCURRENCY);
      // Version 0.2.0 does not wait for a prune that announced itself by deleting an idle flag. Read the markers again
      // after each batch, to notice a pin by that version as early as possible.
      if (flagDeletedAt !== undefined && remainingIds.length > 0)
        remainingIds = await filterStillForgotten(run, remainingIds);
    }
    if (remainingIds.length > 0 && remainingIds.length === previousCount) throw tooSlowError(run.cluster);
  }
  run.removed.sort();
}

async function deleteRecord(run: PruneRun, id: string, folder: PruneListing): Promise<void> {
  if (!(await run.removals.delete(snapshotRecordName(run.cluster.id, id), folder.record.get(id)))) return;
  run.removals.countFreed(folder.record.get(id)!.size);
  run.removed.push(id);
  run.records.delete(id);
  // Delete the marker right away. If the snapshot is copied back later, it must not still be forgotten.
  await run.removals.delete(markerName(run.cluster.id, 'forgotten', id), undefined);
}

/**
 * Reads the markers again, because a snapshot may have been pinned or its `forget` undone in the meantime.
 */
async function filterStillForgotten(run: PruneRun, ids: readonly string[]): Promise<string[]> {
  if (run.options.dryRun) return [...ids];
  const { signal } = run.options;
  const listMarkerIds = async (kind: 'forgotten' | 'pinned'): Promise<Set<string>> => {
    const existingIds = new Set<string>();
    const prefix = markerName(run.cluster.id, kind, '');
    for await (const { name } of run.cluster.store.storage.list(prefix, { signal })) existingIds.add(name);
    return new Set(ids.filter((id) => existingIds.has(markerName(run.cluster.id, kind, id))));
  };
  const forgottenIds = await listMarkerIds('forgotten');
  const pins = await readValidMarkers(run.cluster, 'pinned', [...(await listMarkerIds('pinned'))]);
  return ids.filter((id) => {
    const pin = pins.get(id);
    const isKept = pin !== undefined && isPinned(pin);
    if (isKept) run.kept.push({ snapshot: id, reasons: ['pinned'] });
    return forgottenIds.has(id) && !isKept;
  });
}
