/*
 * If a lock prevents the owner from deleting a corrupt object or a key file, the journal records the decision. A check
 * then treats the damage as known, the lock is left to expire, and a later prune deletes the object.
 */
import * as z from 'zod';
import { type Cluster } from '../cluster/cluster-folder.ts';
import {
  appendJournalEntry,
  type JournalEntryType,
  type JournalObject,
  listJournal,
  readJournalEntries,
} from '../journal/journal.ts';
import { usedRetiredKey } from '../keys/late-writes-with-retired-keys.ts';
import { tolerateDeniedJournal } from '../journal/prune-fence.ts';

const schema = z.object({ objects: z.array(z.string()) });

const DISCARD_ENTRY: JournalEntryType<z.infer<typeof schema>> = { name: 'discard', schema };

/** @throws StorageError */
export async function discardObjects(cluster: Cluster, names: readonly string[]): Promise<void> {
  if (names.length > 0) await appendJournalEntry(cluster, DISCARD_ENTRY, { objects: [...names] });
}

/** Returns the names of the discarded objects. @throws StorageError */
export async function readDiscardedObjects(
  cluster: Cluster,
  journal?: readonly JournalObject[],
): Promise<ReadonlySet<string>> {
  const { entries } = await readJournalEntries(
    cluster,
    DISCARD_ENTRY,
    journal ?? (await tolerateDeniedJournal(cluster, listJournal(cluster))),
  );
  return new Set(
    entries
      // A revoked owner could otherwise backdate an entry that discards the key files of the remaining owners.
      .filter(
        ({ signer, epoch, time, storedAt }) =>
          signer === 'owner' &&
          !usedRetiredKey(cluster.ring, epoch, { statedAt: time, arrivedAt: storedAt }, 0),
      )
      .flatMap(({ body }) => body.objects),
  );
}
