import { ignoreObjectError, KlosetStoreError } from '../errors.ts';
import { clusterPrefix, parseObjectName, snapshotRecordName } from '../format/object-names.ts';
import { parseSnapshotRecord } from '../objects/snapshot-record.ts';
import {
  RECORD_BYTES,
  decryptRecordSummary,
  readRecordWithoutDecrypting,
} from '../cluster/cluster-folder.ts';
import { readObject } from '../store/read-object.ts';
import { readActiveReplacements } from '../damage/replaced-object-markers.ts';
import { type ReadSummary } from '../snapshots/summary-cache.ts';
import { readObjectsNeededByAnyVersion } from '../locks/list-needed-objects.ts';
import { readSnapshotHistory, type SnapshotHistory } from '../snapshots/snapshot-history.ts';
import { listDeletionListTimes } from '../pending-deletion/deletion-lists.ts';
import { type PruneListing, listForPrune } from './list-for-prune.ts';
import { unreadableRecordError } from './prune-errors.ts';
import { type PruneRun } from './prune-run.ts';

/** Reads every record once. Its needed objects are protected even if its summary cannot be decrypted. */
export async function loadHistoryAndNeededObjects(
  run: PruneRun,
  listing: PruneListing,
): Promise<SnapshotHistory> {
  const { signal } = run.options;
  const { store, id: clusterId } = run.cluster;
  run.replacements = await readActiveReplacements(run.cluster, listing.markers.replaced, {
    treatFrozenAsLost: true,
  });
  const noteUnreadableObject = (name: string, error: Error): void => {
    if (error instanceof KlosetStoreError && error.code === 'key.ended') {
      const { id } = parseObjectName(name);
      if (listing.record.has(id)) run.forgottenWithRetiredKey.add(id);
      return;
    }
    run.warnings.add(`${name} is ignored: ${error.message}`);
  };
  const readSummaryAndRegisterNeeds: ReadSummary = async (id) => {
    signal?.throwIfAborted();
    const name = snapshotRecordName(clusterId, id);
    return readObject(store, name, RECORD_BYTES, (bytes) => {
      const record = parseSnapshotRecord(bytes, name);
      run.addRecordNeeds(id, record.neededObjects);
      return { summary: decryptRecordSummary(run.cluster, id, record), epoch: record.epoch };
    });
  };
  const history = await readSnapshotHistory(run.cluster, listing, readSummaryAndRegisterNeeds, {
    isForRemoval: true,
    onInvalidForgottenMarker: noteUnreadableObject,
  });
  // In a versioned bucket, a record that something else deleted can be undeleted, so its objects must be
  // kept.
  const deletedObjects =
    (await store.storage.versions?.removed?.(clusterPrefix(clusterId), { signal })) ?? [];
  for (const { name } of deletedObjects) {
    const { kind, id } = parseObjectName(name);
    if (kind !== 'snapshot') continue;
    const neededObjects = await readObjectsNeededByAnyVersion(store.storage, name, signal);
    if (neededObjects === undefined) throw unreadableRecordError([id]);
    run.addRecordNeeds(id, neededObjects);
    run.warnings.add(
      `${name} was deleted outside of prune. Its objects are kept, and \`check --undelete\` restores it`,
    );
  }
  return history;
}

/**
 * Stops the prune if a record is unreadable or a needed object is missing, because deleting could then make
 * the damage worse.
 */
export async function requireNeededObjectsPresent(
  run: PruneRun,
  listing: PruneListing,
  { incomplete }: SnapshotHistory,
): Promise<void> {
  const unreadableRecordIds = listing.snapshots.filter(
    (id) => !run.records.has(id) && !run.deletedSnapshotIds.includes(id),
  );
  await reloadRecordNeedsOrThrow(run, unreadableRecordIds);
  run.isNeeded = run.needs.createIsNeededPredicate(run.records);
  const isNeededByCompleteSnapshot = run.needs.createIsNeededPredicate(
    [...run.records].filter((id) => !incomplete.has(id) && listing.record.has(id)),
  );
  const hasMissingObjects = (existing: PruneListing): boolean =>
    run.needs.all.some(
      ({ kind, digest, size }) =>
        existing[kind].get(digest)?.size !== size &&
        !run.replacements.has(digest) &&
        isNeededByCompleteSnapshot(kind, digest),
    );
  // List twice. If a backup commits during a listing, it may show the record but not all of its objects.
  if (!hasMissingObjects(listing) || !hasMissingObjects(await listForPrune(run.cluster, run.options.signal)))
    return;
  throw new KlosetStoreError('prune.incomplete', 'objects that snapshots need are missing from the store', {
    advice:
      'Run `etcd-kloset check` to see which, and then `etcd-kloset repair`. Prune deletes no data until then.',
    context: { cluster: run.cluster.id },
  });
}

/**
 * Throws if one of these records exists and is still unreadable. A concurrent prune may have deleted a record, and a
 * copy may have written it again since.
 */
async function reloadRecordNeedsOrThrow(run: PruneRun, snapshotIds: readonly string[]): Promise<void> {
  const unreadableIds: string[] = [];
  for (const id of await filterExistingRecords(run, snapshotIds))
    if (!(await tryLoadRecordNeeds(run, id))) unreadableIds.push(id);
  const existingUnreadableIds = await filterExistingRecords(run, unreadableIds);
  if (existingUnreadableIds.length > 0) throw unreadableRecordError(existingUnreadableIds);
}

async function filterExistingRecords(run: PruneRun, snapshotIds: readonly string[]): Promise<string[]> {
  if (snapshotIds.length === 0) return [];
  const { store, id } = run.cluster;
  const existingNames = new Set<string>();
  const prefix = `${clusterPrefix(id)}snapshots/`;
  for await (const { name } of store.storage.list(prefix, { signal: run.options.signal }))
    existingNames.add(name);
  return snapshotIds.filter((each) => existingNames.has(snapshotRecordName(id, each)));
}

/** Protects the objects that a record needs. Returns false if the record cannot be read. */
async function tryLoadRecordNeeds(run: PruneRun, id: string): Promise<boolean> {
  const record = await ignoreObjectError(readRecordWithoutDecrypting(run.cluster, id));
  if (record !== undefined) run.addRecordNeeds(id, record.neededObjects);
  return record !== undefined;
}

/**
 * Reads new records and deletion lists. A new record may need an object that is pending deletion, even a
 * record that this run deleted and a copy wrote again. The lists are read after the records, because a
 * prune lists a record's objects before it deletes the record.
 */
export async function refreshRecordsAndLists(run: PruneRun): Promise<void> {
  const { store, id: clusterId } = run.cluster;
  const { signal, dryRun } = run.options;
  if (dryRun) return;
  for await (const { name } of store.storage.list(`${clusterPrefix(clusterId)}snapshots/`, { signal })) {
    const { kind, id } = parseObjectName(name);
    if (kind !== 'snapshot' || run.records.has(id)) continue;
    if (!(await tryLoadRecordNeeds(run, id))) await reloadRecordNeedsOrThrow(run, [id]);
  }
  run.isNeeded = run.needs.createIsNeededPredicate(run.records);
  await run.deletionLists.refresh(await listDeletionListTimes(run.cluster, signal));
}
