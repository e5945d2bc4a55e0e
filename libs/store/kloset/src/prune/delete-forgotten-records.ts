import { forEachConcurrently } from '@etcd-kloset/timing';
import { clusterPrefix, markerName, snapshotRecordName } from '../format/object-names.ts';
import { buildDeletionEntryForRecord } from '../pending-deletion/deletion-lists.ts';
import { announceByDeletingIdleFlag, filterDeletableWithoutNewList } from './full-store.ts';
import { type PruneListing } from './list-for-prune.ts';
import { deletionNeedsWritableStoreError, notDeletedError, pruneTooSlowError } from './prune-errors.ts';
import { DELETE_CONCURRENCY, type PruneRun } from './prune-run.ts';
import { readSnapshotDecisions, type SnapshotDecisions } from '../markers/snapshot-decisions.ts';
import { type SnapshotHistory } from '../snapshots/snapshot-history.ts';
import { type PruneDecision } from './prune-decision.ts';

export async function deleteForgottenRecords(
  run: PruneRun,
  listing: PruneListing,
  { decisions }: SnapshotHistory,
  { snapshots }: PruneDecision,
): Promise<void> {
  reportKeptSnapshots(run, decisions);
  // A forgotten record is deleted even if it cannot be decrypted.
  const removableIds = [...decisions.releasedIds].filter((snapshot) => {
    const reasons = snapshots.get(snapshot);
    if (reasons !== undefined) run.kept.push({ snapshot, reasons });
    return reasons === undefined;
  });
  // A locked record is not announced, or every `pin` and undo would have to wait for this prune.
  let remainingIds = await run.deleter.withoutLocked(removableIds, (id) => listing.record.get(id)!);
  const { id: clusterId } = run.cluster;
  await run.deleter.listVersionsOf(
    remainingIds.flatMap((id) => [snapshotRecordName(clusterId, id), markerName(clusterId, 'forgotten', id)]),
    clusterPrefix(clusterId),
  );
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
