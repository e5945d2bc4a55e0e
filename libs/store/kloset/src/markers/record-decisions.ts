/*
 * Writes the decisions that snapshot-decisions.ts reads. Releases up to 0.3 read only markers, so a reversed marker is
 * also deleted. If a lock prevents that, a fence stops their prune instead.
 */
import { forEachConcurrently } from '@etcd-kloset/timing';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { ignoreObjectError, KlosetStoreError } from '../errors.ts';
import { journalPrefix } from '../format/object-names.ts';
import { appendJournalEntry, isAtLeastAsStrong, type JournalEntry, listJournal } from '../journal/journal.ts';
import { ensurePruneFence, tolerateDeniedJournal } from '../journal/prune-fence.ts';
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
const LONGEST_PRUNE_MS = 86_400_000;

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
  await forEachConcurrently(ids, { atOnce: WRITE_CONCURRENCY }, async (id) => {
    signal?.throwIfAborted();
    await putMarkerUnlessValidExists(cluster, 'forgotten', id, {}, now);
  });
  const undoneIds = ids.filter((id) => isForgettingUndone(entries.get(id) ?? []));
  const snapshots = cause === 'operator' ? [...ids] : undoneIds;
  if (snapshots.length === 0) return;
  try {
    await appendJournalEntry(cluster, DECISION_ENTRY, { action: 'forget', snapshots });
  } catch (error) {
    // In a full store, the markers are enough unless an undo overrides them.
    if (!isStoreFull(error) || undoneIds.length > 0) throw error;
  }
}

/** @throws `key.needs-keeper`; StorageError */
export async function recordUndoOfForgetting(cluster: Cluster, ids: readonly string[]): Promise<void> {
  if (!(await appendUnlessStoreFull(cluster, { action: 'unforget', snapshots: [...ids] }))) {
    for (const id of ids) await deleteMarker(cluster, 'forgotten', id);
    return;
  }
  const now = new Date();
  await forEachConcurrently(ids, { atOnce: WRITE_CONCURRENCY }, async (id) => {
    if (await tryDeleteMarker(cluster, 'forgotten', id)) return;
    await ensurePruneFence(cluster);
    // An older prune that is already running does not see the fence, but it reads the pins again before it deletes.
    const until = new Date(+now + LONGEST_PRUNE_MS).toISOString();
    await putMarkerUnlessValidExists(cluster, 'pinned', id, { until, undo: true }, now);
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
  const putMarker = (): Promise<'created' | 'exists'> =>
    putMarkerUnlessValidExists(cluster, 'pinned', id, { until: lastExpiry?.toISOString() }, now);
  const hasOlderMarker = (await putMarker()) === 'exists';
  await appendJournalEntry(cluster, PIN_ENTRY, {
    action: 'pin',
    ends: listPinIds(entries),
    snapshots: [id],
    until: until?.toISOString(),
    supersedes: [now.toISOString(), ...(hasOlderMarker ? await readPinMarkerTimes(cluster, id) : [])],
  });
  if (hasOlderMarker)
    await ((await tryDeleteMarker(cluster, 'pinned', id)) ? putMarker() : ensurePruneFence(cluster));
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
