import { isStorageError } from '@etcd-kloset/storage';
import { recordExpiry } from '../change-log/lost-ends.ts';
import { isStoreFull } from '../markers/deferred-markers.ts';
import { isObjectError, KlosetStoreError } from '../errors.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { type NeededObject } from '../format/snapshot-map.ts';
import { listDeletionListTimes } from '../pending-deletion/deletion-lists.ts';
import { writeMissingIdleFlags } from '../pending-deletion/idle-flags.ts';
import { getDeletionTimings } from '../store/store.ts';
import { pruneChangeLog } from './prune-change-log.ts';
import { type PruneListing, listForPrune } from './list-for-prune.ts';
import { notDeletedError, retiredKeyError, unknownNamesError } from './prune-errors.ts';
import { deleteForgottenRecords } from './delete-forgotten-records.ts';
import { deleteObsoleteMetadata } from './delete-obsolete-metadata.ts';
import {
  deleteDueObjects,
  isDueForDeletion,
  listUnneededObjects,
  scheduleDeletions,
} from './delete-unneeded-objects.ts';
import { deleteFreeableObjects, listFreeableObjects } from './full-store.ts';
import { type PruneClusterOptions, type PrunedCluster, PruneRun } from './prune-run.ts';
import { loadHistoryAndNeededObjects, requireNeededObjectsPresent } from './read-records.ts';
import { writeCheckpointIfDue } from './write-checkpoint.ts';
import { parseObjectName } from '../format/object-names.ts';
import { preserveBackupEvidence } from '../audit/backup-evidence.ts';
import { createListingBuilder } from '../cluster/cluster-folder.ts';
import { type SnapshotHistory } from '../snapshots/snapshot-history.ts';
import { type PruneDecision } from './prune-decision.ts';

/**
 * Prune deletes the records of forgotten snapshots and, two days later, the chunks and tables that no record
 * needs. It holds no lock, so backups, copies and other prunes may run at the same time. All times come from
 * the store's clock.
 *
 * Invariants:
 * - An object is never deleted while a record needs it, nor within the grace period (48 hours) after the last
 *   such record was deleted. A backup must commit within 24 hours, so the objects of its parent outlive it.
 * - Every deletion of a record, chunk or table is announced in a signed deletion list, and happens within
 *   minutes of it. Other operations wait that long and then check what exists (see
 *   pending-deletion/concurrent-prune.ts).
 * - A record is deleted only if it has a valid `forgotten` marker and no pin. Both are read again after the
 *   announcement. A snapshot that the caller's decision needs is never deleted.
 * - A chunk or table is deleted only on the basis of a listing of the records that is less than a minute old.
 * - An object that no record has ever needed is left alone for 24 hours, because a running backup may own it.
 * - If the folder contains an unknown name or an unreadable record, or a needed object is missing, no chunk
 *   or table is deleted.
 * - In a full store, the rules of full-store.ts take the place of the deletion list and the grace period.
 *
 * docs/reference/store-format.md specifies this under "Deletion protocol". testing/deletion-model.ts checks it in
 * every order of events.
 */

/** Prunes one cluster. A store error stops the run and is returned in `stopped` instead of being thrown. */
export async function pruneCluster(cluster: Cluster, options: PruneClusterOptions): Promise<PrunedCluster> {
  const run = new PruneRun(cluster, options);
  try {
    await runPruneSteps(run);
  } catch (error) {
    if (!(error instanceof KlosetStoreError)) throw error;
    // Report this error only as a warning if the run already failed with the same code, because the earlier failure caused it.
    if (run.reportedError?.code === error.code) run.warnings.add(error.message);
    else run.reportedError = error;
  }
  return run.buildReport();
}

async function runPruneSteps(run: PruneRun): Promise<void> {
  const { signal } = run.options;
  // If the host was suspended, this estimate is too early. That is safe, because less is then deleted.
  const startedAt = await run.cluster.store.storage.now();
  const listing = await listForPrune(run.cluster, signal);
  if (listing.unknown.length > 0) throw unknownNamesError(listing.unknown);
  const history = await loadHistoryAndNeededObjects(run, listing);
  await run.deletionLists.refresh(getModificationTimes(listing.deletionLists));
  const { add, buildListing } = createListingBuilder();
  for (const object of listing.objects) add(object, parseObjectName(object.name));
  // The credentials of a single cluster may not write the probe, so a rejected marker counts too.
  const isStoreFull = async (): Promise<boolean> =>
    !run.options.dryRun &&
    (run.cluster.store.hasDeferredMarkers?.() === true || run.options.isStoreTooFullForChunk());
  const decision = await run.options.decide(
    run.cluster,
    { listing: buildListing(), history, hasChangeLog: run.options.hasChangeLog, isStoreFull },
    startedAt,
  );
  for (const failure of decision.failures ?? []) run.recordFailure(failure);
  for (const warning of decision.warnings ?? []) run.warnings.add(warning);
  let evidenceError = await tryPreserveEvidence(run, listing, history, startedAt);
  await deleteForgottenRecords(run, listing, history, decision);
  await run.runStepCatchingStoreFull(() => runChangeLogPrune(run, listing, decision, startedAt));
  await requireNeededObjectsPresent(run, listing, history);
  if (!run.isStoreFull)
    await run.runStepCatchingStoreFull(() => deleteDueAndScheduleUnneeded(run, listing, startedAt));
  if (run.isStoreFull || (await shouldSkipGraceToFreeSpace(run, listing, startedAt)))
    await pruneObjectsOfFullStore(run, listing, startedAt);
  await run.runStepCatchingStoreFull(() => deleteObsoleteMetadata(run, listing, decision, startedAt));
  await run.cluster.store.writeDeferredMarkers?.(run.cluster.id);
  // The deletions may have made space for these entries.
  if (run.unrecordedExpiry !== undefined) await recordExpiryUnlessFull(run, run.unrecordedExpiry);
  if (run.unrecordedExpiry !== undefined)
    run.warnings.add('the store is still full, so the next check may report expired segments as lost');
  evidenceError &&= await tryPreserveEvidence(run, listing, history, startedAt);
  if (evidenceError !== undefined)
    run.warnings.add(`the audit report will lack the deleted snapshots: ${evidenceError.message}`);
  if (!run.options.dryRun && !run.isStoreFull) await tryWriteCheckpoint(run, listing);
  if (run.forgottenWithRetiredKey.size > 0) throw retiredKeyError([...run.forgottenWithRetiredKey]);
}

/** The entry precedes the deletions, so that a check does not take those of an interrupted prune for a loss. */
async function recordExpiryUnlessFull(run: PruneRun, before: Date): Promise<void> {
  try {
    await recordExpiry(run.cluster, before);
    run.unrecordedExpiry = undefined;
  } catch (error) {
    if (!isStoreFull(error)) throw error;
    run.unrecordedExpiry = before;
  }
}

/** A checkpoint only saves requests, so the prune succeeds without one. */
async function tryWriteCheckpoint(run: PruneRun, { objects }: PruneListing): Promise<void> {
  const deletedIds = new Set(run.deletedSnapshotIds);
  const remainingObjects = objects.filter(({ name }) => !deletedIds.has(parseObjectName(name).id));
  try {
    await writeCheckpointIfDue(run.cluster, remainingObjects, run.options.signal);
  } catch (error) {
    if (!isStorageError(error)) throw error;
    run.warnings.add(`no checkpoint was written, so commands may need more requests: ${error.message}`);
  }
}

/** Returns the error of a store that rejects the entry, because a full store must still be pruned. */
async function tryPreserveEvidence(
  run: PruneRun,
  listing: PruneListing,
  history: SnapshotHistory,
  now: Date,
): Promise<Error | undefined> {
  try {
    if (!run.options.dryRun) await preserveBackupEvidence(run.cluster, listing, history, now);
    return undefined;
  } catch (error) {
    if (!isStorageError(error) || !['storage.full', 'storage.denied'].includes(error.code)) throw error;
    return error;
  }
}

async function deleteDueAndScheduleUnneeded(run: PruneRun, listing: PruneListing, now: Date): Promise<void> {
  await deleteDueObjects(run, listing, now);
  await scheduleDeletions(run, listing);
}

/**
 * Whether the store is full and has objects that could be deleted before their grace period ends. Free space is tested
 * only if such objects exist, because the test uploads a whole chunk.
 */
async function shouldSkipGraceToFreeSpace(run: PruneRun, listing: PruneListing, now: Date): Promise<boolean> {
  const isNotYetDue = (object: NeededObject): boolean => !isDueForDeletion(run, listing, object, now);
  if (run.options.dryRun || !listFreeableObjects(run, listing, listing, now).some(isNotYetDue)) return false;
  return run.options.isStoreTooFullForChunk();
}

async function pruneObjectsOfFullStore(run: PruneRun, listing: PruneListing, now: Date): Promise<void> {
  run.deleter.clearPostponed('grace', 'minimum-storage');
  const remainingListing = await deleteFreeableObjects(run, listing, now);
  const restoreFlagsAndPrune = async (): Promise<void> => {
    await writeMissingIdleFlags(run.cluster, await listDeletionListTimes(run.cluster), run.options.signal);
    await deleteDueAndScheduleUnneeded(run, remainingListing, now);
  };
  if (await run.runStepCatchingStoreFull(restoreFlagsAndPrune)) return;
  run.deleter.clearPostponed('grace', 'minimum-storage');
  const { maxBackupMs } = getDeletionTimings(run.cluster.store);
  run.deleter.recordPostponed(
    'grace',
    listUnneededObjects(run, remainingListing),
    new Date(+now + maxBackupMs),
  );
  run.warnings.add('the store still rejects writes. A server may need a few minutes to notice freed space');
}

async function runChangeLogPrune(
  run: PruneRun,
  listing: PruneListing,
  decision: PruneDecision,
  now: Date,
): Promise<void> {
  const { dryRun, signal } = run.options;
  const warn = (sentence: string): void => void run.warnings.add(sentence);
  // A record that was deleted outside of prune may be undeleted, and is then a base snapshot again.
  const hasHiddenRecord = [...run.records].some((id) => !listing.record.has(id));
  const changeLog = hasHiddenRecord
    ? { ...decision.changeLog, orphanedBeforeMs: -Infinity }
    : decision.changeLog;
  try {
    run.deletedChangeLogObjects = await pruneChangeLog(run.cluster, { ...decision, changeLog }, run.deleter, {
      now,
      dryRun,
      signal,
      warn,
      onExpiring: (before) => recordExpiryUnlessFull(run, before),
    });
  } catch (error) {
    // Storage permissions that were set up before the change log existed may not cover its prefix.
    if (!isObjectError(error)) throw error;
    const reason = error.message.replace(/\.$/, '');
    run.recordFailure(notDeletedError(`the change log could not be listed: ${reason}`, error.advice));
  }
}

function getModificationTimes(lists: PruneListing['deletionLists']): ReadonlyMap<string, Date> {
  return new Map([...lists].map(([id, { modified }]) => [id, modified]));
}
