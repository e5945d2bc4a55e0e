/* Records that a key has acted against the owner's policy, so that the violation outlasts the rules that it broke. */
import { appendJournalEntry, type Cluster, isStoreFull, type JournalEntryType } from '@etcd-kloset/kloset';
import * as z from 'zod';

const overrideSchema = z.object({
  /** Only release 0.4 wrote `new-cluster`. */
  kind: z.enum(['forgotten', 'recovery-window', 'new-cluster']),
  snapshots: z.array(z.string()).optional(),
  /** Set if the entry's writer only found the violation: the sentence that names the key and the time. */
  message: z.string().optional(),
  /** The `time` in the summary of the new cluster's first snapshot. */
  snapshotTime: z.string().optional(),
});

export type Override = z.infer<typeof overrideSchema>;

export const OVERRIDE_ENTRY: JournalEntryType<Override> = { name: 'override', schema: overrideSchema };

/** A full store cannot record it, but the policy's restore points are kept in any case. @throws StorageError */
export async function recordOverride(cluster: Cluster, override: Override): Promise<void> {
  try {
    await appendJournalEntry(cluster, OVERRIDE_ENTRY, override);
  } catch (error) {
    if (!isStoreFull(error)) throw error;
  }
}
