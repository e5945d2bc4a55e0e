import { forEachConcurrently } from '@etcd-kloset/timing';
import { listSegmentObjects } from '../change-log/list-change-log.ts';
import { readSegmentOutlines } from '../change-log/segment-header-summaries.ts';
import { ignoreObjectError } from '../errors.ts';
import { deletionListName, markerName } from '../format/object-names.ts';
import { findObsoleteRootCopies } from '../open/root-file-copies.ts';
import { removeRepairedFromDamageNotes } from '../damage/damage-notes.ts';
import { getDeletionTimings } from '../store/store.ts';
import { findRestoredOriginals } from '../damage/replaced-object-markers.ts';
import { type PruneListing } from './list-for-prune.ts';
import { type PruneDecision } from './prune-decision.ts';
import { DELETE_CONCURRENCY, type PruneRun } from './prune-run.ts';
import { pruneJournal } from './prune-journal.ts';
import { deleteDiscardedObjects } from './delete-leftovers.ts';

/**
 * Deletes the markers and notes of objects that are gone, old root file copies, obsolete deletion lists,
 * and obsolete configurations.
 */
export async function deleteObsoleteMetadata(
  run: PruneRun,
  listing: PruneListing,
  { expiredConfigNames = [] }: PruneDecision,
  pruneStartedAt: Date,
): Promise<void> {
  const existingSnapshotIds = new Set(listing.snapshots.filter((id) => !run.deletedSnapshotIds.includes(id)));
  const { markers } = listing;
  const orphanedMarkerNames = (['forgotten', 'pinned', 'incomplete'] as const).flatMap((kind) =>
    markers[kind]
      .filter((id) => !existingSnapshotIds.has(id))
      // That marker was handled together with its record.
      .filter((id) => kind !== 'forgotten' || !run.deletedSnapshotIds.includes(id))
      .map((id) => markerName(run.cluster.id, kind, id)),
  );
  const restoredOriginalDigests = await findRestoredOriginals(
    run.cluster,
    markers.replaced.filter((digest) => !run.replacements.has(digest)),
  );
  // A marker stays until its corrupt original is deleted, or a check would report that object as new damage.
  const obsoleteReplacementMarkers = markers.replaced
    .filter((digest) => restoredOriginalDigests.has(digest) || !isPresentOrNeeded(run, listing, digest))
    .map((digest) => markerName(run.cluster.id, 'replaced', digest));
  const obsoleteRootCopyNames = await findObsoleteRootCopies(run.cluster, listing.roots, run.options.signal);
  const obsoleteDeletionListIds = findObsoleteDeletionLists(run, listing, pruneStartedAt);
  const canDeleteLists =
    obsoleteDeletionListIds.length > 0 &&
    (await run.isWithinMaxAgeOrDryRun(pruneStartedAt, getDeletionTimings(run.cluster.store).maxBackupMs));
  const deletableListNames = canDeleteLists
    ? obsoleteDeletionListIds.map((id) => deletionListName(run.cluster.id, id))
    : [];
  const obsoleteNames = [
    ...orphanedMarkerNames,
    ...obsoleteReplacementMarkers,
    ...obsoleteRootCopyNames,
    ...deletableListNames,
    ...expiredConfigNames,
    ...listing.probes,
  ];
  await forEachConcurrently(
    await run.deleter.withoutLocked(obsoleteNames, (name) => ({ name, size: 0 })),
    { atOnce: DELETE_CONCURRENCY },
    async (name) => {
      await run.deleter.tryDelete(name, undefined);
    },
  );
  await pruneJournal(run, pruneStartedAt);
  await deleteDiscardedObjects(run);
  if (!run.options.dryRun && listing.notes.length > 0) await removeDeletedFromDamageNotes(run, listing);
}

/** Damage notes also name the chunks inside segments, so all notes stay if the change log cannot be read. */
async function removeDeletedFromDamageNotes(run: PruneRun, listing: PruneListing): Promise<void> {
  const { signal } = run.options;
  // Reading the outlines would take a denied listing for an empty change log.
  if ((await ignoreObjectError(listSegmentObjects(run.cluster, { signal }), signal)) === undefined) return;
  const segments = await ignoreObjectError(readSegmentOutlines(run.cluster, new Date(1), signal), signal);
  if (segments === undefined) return;
  const segmentDigests = new Set(segments.map(({ digest }) => digest));
  const isStillRelevant = (digest: string): boolean =>
    segmentDigests.has(digest) || isPresentOrNeeded(run, listing, digest);
  await removeRepairedFromDamageNotes(run.cluster, listing.notes, isStillRelevant, run.options.now());
}

function isPresentOrNeeded(run: PruneRun, listing: PruneListing, digest: string): boolean {
  return (['chunk', 'table'] as const).some(
    (kind) => listing[kind].has(digest) || run.isNeeded(kind, digest),
  );
}

/**
 * Finds deletion lists whose objects are all gone or needed again. None is returned while another prune may
 * be running, because a copy must be able to see what that prune deletes.
 */
function findObsoleteDeletionLists(run: PruneRun, listing: PruneListing, pruneStartedAt: Date): string[] {
  const { graceMs, deletionWindowMs } = getDeletionTimings(run.cluster.store);
  const mayOtherPruneBeRunning = [...listing.deletionLists.values()].some(
    ({ modified }) => +pruneStartedAt - +modified < deletionWindowMs,
  );
  if (mayOtherPruneBeRunning) return [];
  return run.deletionLists.findObsoleteListIds(
    new Date(+pruneStartedAt - graceMs),
    ({ kind, digest }, listWrittenAt) => {
      const info = listing[kind].get(digest);
      return info !== undefined && info.modified < listWrittenAt && !run.isNeeded(kind, digest);
    },
  );
}
