/* The journal entries with which a weaker key departs from the owner's policy, and with which the owner settles that. */
import * as z from 'zod';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { appendJournalEntry, type JournalEntryType } from '../journal/journal.ts';
import { readPolicy } from './read-policy.ts';

const overrideSchema = z.object({ kind: z.enum(['new-cluster', 'recovery-window']) });
type Override = z.infer<typeof overrideSchema>;

export const OVERRIDE_ENTRY: JournalEntryType<Override> = { name: 'override', schema: overrideSchema };

/** The owner has reviewed the snapshots and entries up to a time of the store's clock. */
export const AGREEMENT_ENTRY: JournalEntryType<{ reviewedUntil: string }> = {
  name: 'agreement',
  schema: z.object({ reviewedUntil: z.iso.datetime() }),
};

/** Records an action that needs the owner's agreement, if the owner signed the policy. @throws StorageError */
export async function recordPolicyOverride(cluster: Cluster, kind: Override['kind']): Promise<void> {
  if (cluster.ring.role !== 'owner' && (await readPolicy(cluster)).signer === 'owner')
    await appendJournalEntry(cluster, OVERRIDE_ENTRY, { kind });
}
