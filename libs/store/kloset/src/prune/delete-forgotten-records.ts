import { forEachConcurrently } from '@etcd-kloset/timing';
import { markerName, snapshotRecordName } from '../format/object-names.ts';
import { isPinUnexpired, readValidMarkers } from '../markers/markers.ts';
import { type History, findAlwaysKeptSnapshots } from '../retention/snapshot-history.ts';
import { findAnomaly } from '../retention/anomalies.ts';
import { buildDeletionEntryForRecord } from '../pending-deletion/deletion-lists.ts';
import { announceByDeletingIdleFlag, filterDeletableWithoutNewList } from './full-store.ts';
import { type PruneListing } from './list-for-prune.ts';
import { deletionNeedsWritableStoreError, notDeletedError, pruneTooSlowError } from './prune-errors.ts';
import { DELETE_CONCURRENCY, type PruneRun } from './prune-run.ts';

export async function deleteForgottenRecords(
  run: PruneRun,
  listing: PruneListing,
  history: History,
): Promise<void> {
  const { forgotten: forgottenSnapshots, forgottenIds, present: presentSnapshots, pinned } = history;
  // A forgotten record is deleted even if it cannot be decrypted.
  const forgottenRecordIds = listing.snapshots.filter((id) => forgottenIds.has(id));
  if (forgottenRecordIds.length === 0) return;
  const anomaly = findAnomaly(
    presentSnapshots,
    {
      accepted: history.lastAccepted?.arrived,
      every: history.lastAccepted?.every,
    },
    run.options.routineKeys,
  );
  if (anomaly !== undefined) {
    const advice = 'Review the snapshots. If they are as expected, run `forget` with --accept.';
    run.recordFailure(notDeletedError(`no forgotten snapshot was deleted: ${anomaly.message}`, advice));
    return;
  }
  const allSnapshots = [...presentSnapshots, ...forgottenSnapshots].sort((a, b) => +a.time - +b.time);
  const keepReasonsById = await findAlwaysKeptSnapshots(run.cluster, allSnapshots, listing.snapshots);
  const hasVerifiedSnapshot = presentSnapshots.some(({ retentionRank }) => retentionRank === 2);
  const removableIds = forgottenRecordIds.filter((id) => {
    const reasons = [
      ...(keepReasonsById.get(id) ?? []).filter(
        (reason) => reason !== 'newest-proven' || !hasVerifiedSnapshot,
      ),
      ...(pinned.has(id) ? (['pinned'] as const) : []),
    ];
    if (reasons.length > 0) run.kept.push({ snapshot: id, reasons });
    return reasons.length === 0;
  });
  let remainingIds = removableIds;
  while (remainingIds.length > 0) {
    const remainingIdSet = new Set(remainingIds);
    const isNeededByOtherRecords = run.needs.createIsNeededPredicate(
      [...run.records].filter((id) => !remainingIdSet.has(id)),
    );
    const isNeededByForgotten = run.needs.createIsNeededPredicate(remainingIds);
    const deletionListEntries = [
      ...remainingIds.map(buildDeletionEntryForRecord),
      ...run.needs.all.filter(
        ({ kind, digest }) =>
          listing[kind].has(digest) &&
          isNeededByForgotten(kind, digest) &&
          !isNeededByOtherRecords(kind, digest),
      ),
    ];
    let flagDeletedAt: Date | undefined;
    if (!(await run.runStepCatchingStoreFull(() => run.announceDeletions(deletionListEntries)))) {
      flagDeletedAt = await announceByDeletingIdleFlag(run, 'records');
      if (flagDeletedAt === undefined) break;
      const idsDeletableWithoutList = await filterDeletableWithoutNewList(
        run,
        listing,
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
    const countBeforeDeleting = remainingIds.length;
    while (remainingIds.length > 0 && (await run.isAnnouncementFresh(flagDeletedAt))) {
      await forEachConcurrently(
        remainingIds.slice(0, DELETE_CONCURRENCY),
        { atOnce: DELETE_CONCURRENCY },
        (id) => deleteRecord(run, id, listing),
      );
      remainingIds = remainingIds.slice(DELETE_CONCURRENCY);
      // Version 0.2.0 does not wait for a prune that announced itself by deleting an idle flag. Read the markers again
      // after each batch, to notice a pin by that version as early as possible.
      if (flagDeletedAt !== undefined && remainingIds.length > 0)
        remainingIds = await filterStillForgotten(run, remainingIds);
    }
    if (remainingIds.length > 0 && remainingIds.length === countBeforeDeleting)
      throw pruneTooSlowError(run.cluster);
  }
  run.deletedSnapshotIds.sort();
}

async function deleteRecord(run: PruneRun, id: string, listing: PruneListing): Promise<void> {
  if (!(await run.deleter.tryDelete(snapshotRecordName(run.cluster.id, id), listing.record.get(id)))) return;
  run.deleter.addToFreedTotals(listing.record.get(id)!.size);
  run.deletedSnapshotIds.push(id);
  run.records.delete(id);
  // Delete the marker right away. If the snapshot is copied back later, it must not still be forgotten.
  await run.deleter.tryDelete(markerName(run.cluster.id, 'forgotten', id), undefined);
}

/**
 * Reads the markers again, because a snapshot may have been pinned or its `forget` undone in the meantime.
 */
async function filterStillForgotten(run: PruneRun, ids: readonly string[]): Promise<string[]> {
  if (run.options.dryRun) return [...ids];
  const { signal } = run.options;
  const findIdsWithMarker = async (kind: 'forgotten' | 'pinned'): Promise<Set<string>> => {
    const existingMarkerNames = new Set<string>();
    const prefix = markerName(run.cluster.id, kind, '');
    for await (const { name } of run.cluster.store.storage.list(prefix, { signal }))
      existingMarkerNames.add(name);
    return new Set(ids.filter((id) => existingMarkerNames.has(markerName(run.cluster.id, kind, id))));
  };
  const forgottenIds = await findIdsWithMarker('forgotten');
  const pinsBySnapshotId = await readValidMarkers(run.cluster, 'pinned', [
    ...(await findIdsWithMarker('pinned')),
  ]);
  return ids.filter((id) => {
    const pin = pinsBySnapshotId.get(id);
    const hasActivePin = pin !== undefined && isPinUnexpired(pin);
    if (hasActivePin) run.kept.push({ snapshot: id, reasons: ['pinned'] });
    return forgottenIds.has(id) && !hasActivePin;
  });
}
