import { forEachConcurrently } from '@etcd-kloset/timing';
import { markerName, snapshotRecordName } from '../format/object-names.ts';
import { type History, findAlwaysKeptSnapshots } from '../retention/snapshot-history.ts';
import { findAnomaly, chooseBackupInterval } from '../retention/anomalies.ts';
import { buildDeletionEntryForRecord } from '../pending-deletion/deletion-lists.ts';
import { announceByDeletingIdleFlag, filterDeletableWithoutNewList } from './full-store.ts';
import { type PruneListing } from './list-for-prune.ts';
import { deletionNeedsWritableStoreError, notDeletedError, pruneTooSlowError } from './prune-errors.ts';
import { DELETE_CONCURRENCY, type PruneRun } from './prune-run.ts';
import { readSnapshotDecisions, type SnapshotDecisions } from '../markers/snapshot-decisions.ts';
import { type PruneSettings } from './prune-settings.ts';
import { findShortestIntervalSince } from '../policy/read-policy.ts';

export async function deleteForgottenRecords(
  run: PruneRun,
  listing: PruneListing,
  history: History,
  { review, routineKeys }: PruneSettings,
): Promise<void> {
  const { forgotten: forgottenSnapshots, decisions, present: presentSnapshots } = history;
  reportKeptSnapshots(run, decisions);
  // A forgotten record is deleted even if it cannot be decrypted.
  const forgottenRecordIds = listing.snapshots.filter(
    (id) => decisions.releasedIds.has(id) && review.isReleased(id),
  );
  for (const snapshot of decisions.releasedIds)
    if (!review.isReleased(snapshot)) run.kept.push({ snapshot, reasons: ['policy'] });
  if (forgottenRecordIds.length === 0) return;
  const anomaly = findAnomaly(
    presentSnapshots,
    {
      accepted: history.lastAccepted?.arrived,
      every: chooseBackupInterval(
        [],
        undefined,
        history.lastAccepted,
        findShortestIntervalSince(review.stored, history.lastAccepted?.arrived),
      ),
    },
    routineKeys,
  );
  if (anomaly !== undefined) {
    const advice = 'Review the snapshots. If they are as expected, run `forget` with --accept.';
    run.recordFailure(notDeletedError(`no forgotten snapshot was deleted: ${anomaly.message}`, advice));
    return;
  }
  const allSnapshots = [...presentSnapshots, ...forgottenSnapshots].sort((a, b) => +a.time - +b.time);
  const keepReasonsById = await findAlwaysKeptSnapshots(run.cluster, allSnapshots, listing.snapshots);
  const hasVerifiedSnapshot = presentSnapshots.some(
    ({ id, retentionRank }) => retentionRank === 2 && !decisions.keptByPinIds.has(id),
  );
  const removableIds = forgottenRecordIds.filter((id) => {
    const reasons = (keepReasonsById.get(id) ?? []).filter(
      (reason) => reason !== 'newest-proven' || !hasVerifiedSnapshot,
    );
    if (reasons.length > 0) run.kept.push({ snapshot: id, reasons });
    return reasons.length === 0;
  });
  // A locked record is not announced, or every `pin` and undo would have to wait for this prune.
  let remainingIds = await run.deleter.withoutLocked(removableIds, (id) => listing.record.get(id)!);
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
    remainingIds = await filterStillReleased(run, listing, remainingIds);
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
        remainingIds = await filterStillReleased(run, listing, remainingIds);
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

/** Reads the decisions again, because a snapshot may have been pinned or its `forget` undone in the meantime. */
async function filterStillReleased(
  run: PruneRun,
  { markers, arrivals }: PruneListing,
  snapshots: readonly string[],
): Promise<string[]> {
  const { cluster, options } = run;
  if (options.dryRun) return [...snapshots];
  const listMarkerIds = async (kind: 'forgotten' | 'pinned'): Promise<string[]> => {
    const prefix = markerName(cluster.id, kind, '');
    const ids: string[] = [];
    for await (const { name } of cluster.store.storage.list(prefix, { signal: options.signal }))
      ids.push(name.slice(prefix.length));
    return ids;
  };
  const currentMarkers = {
    ...markers,
    forgotten: await listMarkerIds('forgotten'),
    pinned: await listMarkerIds('pinned'),
  };
  const decisions = await readSnapshotDecisions(
    cluster,
    { snapshots, arrivals, markers: currentMarkers },
    { isForRemoval: true },
  );
  reportKeptSnapshots(run, decisions);
  return [...decisions.releasedIds];
}

function reportKeptSnapshots(run: PruneRun, { keptByPinIds, doubts }: SnapshotDecisions): void {
  for (const snapshot of keptByPinIds) run.kept.push({ snapshot, reasons: ['pinned'] });
  for (const { error } of doubts)
    run.recordFailure(
      notDeletedError(
        `forgotten snapshots were kept, because an unreadable journal entry may have pinned them: ${error.message}`,
        'List them with `etcd-kloset snapshots --forgotten`. To release them, give their ids to `etcd-kloset forget` with the owner key.',
      ),
    );
}
