/* Writes the decisions that snapshot-decisions.ts reads. A reversed marker is deleted unless it is locked. */
import { forEachConcurrently } from '@etcd-kloset/timing';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { ignoreObjectError, KlosetStoreError } from '../errors.ts';
import { journalPrefix } from '../format/object-names.ts';
import { appendJournalEntry, isAtLeastAsStrong, type JournalEntry, listJournal } from '../journal/journal.ts';
import { tolerateDeniedJournal, ensurePruneFence } from '../journal/prune-fence.ts';
import { isStoreFull } from './deferred-markers.ts';
import { deleteMarker, putMarkerUnlessValidExists, readValidMarkers } from './markers.ts';
import {
  type Decision,
  DECISION_ENTRY,
  findUnexpiredPins,
  isAboutPin,
  isForgettingUndone,
  PIN_ENTRY,
  readDecisionEntries,
  type SnapshotDecisions,
} from './snapshot-decisions.ts';

const WRITE_CONCURRENCY = 16;

/**
 * Marks snapshots as forgotten.
 *
 * @param cause an operator's decision is always recorded in the journal, and retention only if it reverses an undo
 * @throws `key.needs-keeper`; StorageError
 */
export async function recordForgetting(
  cluster: Cluster,
  ids: readonly string[],
  cause: 'operator' | 'retention',
  now: Date,
  signal?: AbortSignal,
): Promise<void> {
  if (ids.length === 0) return;
  const entries = await readEntries(cluster);
  const undoneIds = ids.filter((id) => isForgettingUndone(entries.get(id) ?? []));
  const snapshots = cause === 'operator' ? [...ids] : undoneIds;
  // The entry precedes the markers, so that a monitor never takes the owner's markers for a violation.
  const isRecorded =
    snapshots.length === 0 || (await appendUnlessStoreFull(cluster, { action: 'forget', snapshots, cause }));
  // In a full store, the markers are enough unless an undo overrides them.
  if (!isRecorded && undoneIds.length > 0)
    await appendJournalEntry(cluster, DECISION_ENTRY, { action: 'forget', snapshots, cause });
  await forEachConcurrently(ids, { atOnce: WRITE_CONCURRENCY }, async (id) => {
    signal?.throwIfAborted();
    await putMarkerUnlessValidExists(cluster, 'forgotten', id, {}, now);
  });
}

/** @throws `key.needs-keeper`; StorageError */
export async function recordUndoOfForgetting(
  cluster: Cluster,
  ids: readonly string[],
  cause: 'operator' | 'retention' = 'operator',
): Promise<void> {
  if (ids.length === 0) return;
  const isRecorded = await appendUnlessStoreFull(cluster, { action: 'unforget', snapshots: [...ids], cause });
  await forEachConcurrently(ids, { atOnce: WRITE_CONCURRENCY }, async (id) => {
    if (!isRecorded) await deleteMarker(cluster, 'forgotten', id);
    // The fence tells a reader that may not list the journal that the locked marker may be out of date.
    else if (!(await tryDeleteMarker(cluster, 'forgotten', id))) await ensurePruneFence(cluster);
  });
}

/**
 * @param until Default: never
 * @returns when the snapshot's last pin expires. That is later than `until` if a stronger key has pinned it for longer
 * @throws `key.needs-keeper`; StorageError
 */
export async function recordPin(
  cluster: Cluster,
  id: string,
  until: Date | undefined,
  now: Date,
): Promise<Date | undefined> {
  const entries = (await readEntries(cluster)).get(id) ?? [];
  const strongerUntilMs = findEndOfStrongerPins(cluster, entries);
  const lastExpiryMs = Math.max(strongerUntilMs, +(until ?? Infinity));
  const lastExpiry = lastExpiryMs === Infinity ? undefined : new Date(lastExpiryMs);
  // The marker shows in a listing that a reader needs the journal.
  const hasOlderMarker =
    (await putMarkerUnlessValidExists(cluster, 'pinned', id, { until: lastExpiry?.toISOString() }, now)) ===
    'exists';
  await appendJournalEntry(cluster, PIN_ENTRY, {
    action: 'pin',
    ends: listPinIds(entries),
    snapshots: [id],
    until: until?.toISOString(),
    supersedes: [now.toISOString(), ...(hasOlderMarker ? await readPinMarkerTimes(cluster, id) : [])],
  });
  return lastExpiry;
}

/** @throws `key.needs-keeper`; `key.needs-owner` if the owner has pinned the snapshot; StorageError */
export async function unpinSnapshot(cluster: Cluster, id: string): Promise<void> {
  const entries = (await readEntries(cluster)).get(id) ?? [];
  if (findEndOfStrongerPins(cluster, entries) > Date.now())
    throw new KlosetStoreError(
      'key.needs-owner',
      `${id} was pinned with the owner key, so only that key can unpin it`,
      {
        advice: 'Run `etcd-kloset pin --undo` with the owner key.',
        context: { snapshot: id },
      },
    );
  const supersedes = await readPinMarkerTimes(cluster, id);
  if (
    await appendUnlessStoreFull(cluster, {
      action: 'unpin',
      snapshots: [id],
      supersedes,
      ends: listPinIds(entries),
    })
  ) {
    await tryDeleteMarker(cluster, 'pinned', id);
    return;
  }
  // Unpinning may be the only way to free space, so it must work without a write.
  for (const entry of entries.filter(({ body }) => isAboutPin(body)))
    await cluster.store.storage.delete(journalPrefix(cluster.id) + entry.id);
  await deleteMarker(cluster, 'pinned', id);
}

function listPinIds(entries: readonly JournalEntry<Decision>[]): string[] {
  return entries.filter(({ body }) => body.action === 'pin').map(({ id }) => id);
}

function findEndOfStrongerPins({ ring }: Cluster, entries: readonly JournalEntry<Decision>[]): number {
  const strongerPins = findUnexpiredPins(entries, undefined).filter(
    ({ signer }) => !isAtLeastAsStrong(ring.role, signer),
  );
  return Math.max(...strongerPins.map(({ untilMs }) => untilMs));
}

async function readEntries(cluster: Cluster): Promise<SnapshotDecisions['entriesBySnapshot']> {
  const journal = await tolerateDeniedJournal(cluster, listJournal(cluster, { includeHidden: true }));
  return (await readDecisionEntries(cluster, journal)).entriesBySnapshot;
}

async function readPinMarkerTimes(cluster: Cluster, id: string): Promise<string[]> {
  return Array.from((await readValidMarkers(cluster, 'pinned', [id])).values(), ({ time }) => time);
}

async function appendUnlessStoreFull(cluster: Cluster, decision: Decision): Promise<boolean> {
  // This throws for a writer key, whose entry would be stored but ignored.
  cluster.ring.maintenancePrivateKey(cluster.ring.epoch);
  try {
    await appendJournalEntry(cluster, isAboutPin(decision) ? PIN_ENTRY : DECISION_ENTRY, decision);
    return true;
  } catch (error) {
    if (isStoreFull(error)) return false;
    throw error;
  }
}

async function tryDeleteMarker(cluster: Cluster, kind: 'forgotten' | 'pinned', id: string): Promise<boolean> {
  return (await ignoreObjectError(deleteMarker(cluster, kind, id).then(() => true))) ?? false;
}
