import {
  type Cluster,
  ensurePruneFence,
  findExpiredEntries,
  isCopiedEntry,
  isDecisionEntry,
  isObjectError,
  isPostdated,
  journalPrefix,
  listJournal,
  readEncryptedJournalEntry,
  readPolicy,
  recordPolicy,
  type Store,
} from '@etcd-kloset/kloset';
import { abortableStore } from '@etcd-kloset/snapshot-io';
import { forEachConcurrently } from '@etcd-kloset/timing';
import { type ChangeLogCopyOptions } from './copy-change-log.ts';

/**
 * Copies, unchanged, the policy and the audit trail that the target lacks. This needs no key.
 *
 * @returns false if an entry could not be copied. A warning has named it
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
  const journal = (await listJournal(source, { includeHidden: true })).filter(isCopiedEntry);
  if (journal.length === 0) return true;
  const expired = findExpiredEntries(journal, await target.store.storage.now());
  const skippedIds = new Set([...(await listJournal(target)), ...expired].map(({ id }) => id));
  // The later timestamp of a copy would make a postdated entry valid.
  const missing = journal.filter((object) => !skippedIds.has(object.id) && !isPostdated(object));
  if (missing.some(isDecisionEntry)) await ensurePruneFence(target);
  let isComplete = true;
  await forEachConcurrently(missing, { atOnce: 8 }, async ({ id }) => {
    try {
      await target.store.storage.put(
        journalPrefix(clusterId) + id,
        await readEncryptedJournalEntry(source, id),
      );
    } catch (error) {
      if (!isObjectError(error)) throw error;
      warn?.(`a journal entry was not copied: ${error.message}`);
      isComplete = false;
    }
  });
  return isComplete;
}

/** Signatures are not valid in a store with other keys, so the target's key records the policy, unless the target has one. */
export async function copyPolicyToOtherKeys(source: Cluster, target: Cluster): Promise<void> {
  const { policy } = await readPolicy(source);
  if (policy !== undefined && (await readPolicy(target)).policy === undefined)
    await recordPolicy(target, policy);
}
