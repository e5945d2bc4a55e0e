import {
  type Cluster,
  ensurePruneFence,
  findExpiredEntries,
  isCopiedEntry,
  isDecisionEntry,
  isObjectError,
  isPostdated,
  type JournalObject,
  journalPrefix,
  listIds,
  listJournal,
  markerName,
  MAX_MARKER_BYTES,
  readObject,
  requireIntactMarker,
  snapshotRecordName,
  readEncryptedJournalEntry,
  readPolicy,
  recordPolicy,
  type Store,
  listWitnessedPolicyIds,
  putPolicyWitness,
} from '@etcd-kloset/kloset';
import { abortableStore } from '@etcd-kloset/snapshot-io';
import { forEachConcurrently } from '@etcd-kloset/timing';
import { type ChangeLogCopyOptions } from './copy-change-log.ts';

/**
 * Copies, unchanged, the policy, the pins and the audit trail that the target lacks. This needs no key.
 *
 * @returns false if an entry or a pin could not be copied. A warning has named it
 * @throws StorageError if a whole storage fails
 */
export async function copyJournal(
  from: Store,
  to: Store,
  clusterId: string,
  { signal, warn }: Pick<ChangeLogCopyOptions, 'signal' | 'warn'> = {},
): Promise<boolean> {
  const source = { store: abortableStore(from, signal), id: clusterId };
  const target = { store: abortableStore(to, signal), id: clusterId };
  let isComplete = true;
  const copy = async (label: string, name: string, read: () => Promise<Uint8Array>): Promise<void> => {
    try {
      await target.store.storage.put(name, await read());
    } catch (error) {
      if (!isObjectError(error)) throw error;
      // Unpinning deletes the marker.
      if (label === 'pin' && error.code === 'object.missing') return;
      warn?.(`a ${label} was not copied: ${error.message}`);
      isComplete = false;
    }
  };
  const missing = await listMissingEntries(source, target);
  if (missing.some(isDecisionEntry)) await ensurePruneFence(target);
  await forEachConcurrently(missing, { atOnce: 8 }, ({ id }) =>
    copy('journal entry', journalPrefix(clusterId) + id, () => readEncryptedJournalEntry(source, id)),
  );
  for (const id of missing.some(isDecisionEntry) ? await listWitnessedPolicyIds(source) : [])
    if (missing.some((each) => each.id === id)) await putPolicyWitness(target, id);
  // The markers follow the entries, because an entry may have reversed a locked marker.
  for (const name of await listMissingPinMarkers(source, target))
    await copy('pin', name, () =>
      readObject(source.store, name, MAX_MARKER_BYTES, (bytes) => {
        requireIntactMarker(bytes, name);
        return bytes;
      }),
    );
  return isComplete;
}

type Folder = Pick<Cluster, 'store' | 'id'>;

async function listMissingEntries(source: Folder, target: Folder): Promise<JournalObject[]> {
  const journal = (await listJournal(source, { includeHidden: true })).filter(isCopiedEntry);
  if (journal.length === 0) return [];
  const expired = findExpiredEntries(journal, await target.store.storage.now());
  const skippedIds = new Set([...(await listJournal(target)), ...expired].map(({ id }) => id));
  // The later timestamp of a copy would make a postdated entry valid.
  return journal.filter((object) => !skippedIds.has(object.id) && !isPostdated(object));
}

async function listMissingPinMarkers(source: Folder, target: Folder): Promise<string[]> {
  const prefix = markerName(source.id, 'pinned', '');
  const pinnedIds = await listIds(source.store, prefix, undefined);
  if (pinnedIds.length === 0) return [];
  const markedIds = await listIds(target.store, prefix, undefined);
  const copiedIds = await listIds(target.store, snapshotRecordName(target.id, ''), undefined);
  return pinnedIds.filter((id) => copiedIds.includes(id) && !markedIds.includes(id)).map((id) => prefix + id);
}

/** Signatures are not valid in a store with other keys, so the target's key records the policy, unless the target has one. */
export async function copyPolicyToOtherKeys(source: Cluster, target: Cluster): Promise<void> {
  const { policy } = await readPolicy(source);
  if (policy !== undefined && (await readPolicy(target)).policy === undefined)
    await recordPolicy(target, policy);
}
