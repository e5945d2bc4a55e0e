/* The journal entries with which a weaker key departs from the owner's policy, and with which the owner settles that. */
import * as z from 'zod';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { appendJournalEntry, type JournalEntryType, readJournalEntries } from '../journal/journal.ts';
import { readPolicy, listJournalForPolicy } from './read-policy.ts';

const overrideSchema = z.object({
  kind: z.enum(['new-cluster', 'recovery-window']),
  /** The `time` in the summary of the new cluster's first snapshot. */
  snapshotTime: z.string().optional(),
});
type Override = z.infer<typeof overrideSchema>;

export const OVERRIDE_ENTRY: JournalEntryType<Override> = { name: 'override', schema: overrideSchema };

const agreementSchema = z.object({
  reviewedUntil: z.iso.datetime(),
  rejected: z.array(z.string()).optional(),
  /** Set if the owner has reviewed only the snapshots, and not what other keys have recorded in the journal. */
  onlySnapshots: z.boolean().optional(),
});

/** The owner has reviewed the snapshots and entries up to a time of the store's clock. */
export const AGREEMENT_ENTRY: JournalEntryType<z.infer<typeof agreementSchema>> = {
  name: 'agreement',
  schema: agreementSchema,
};

/** A marker does not show that the owner wrote it, so the journal records the owner's acceptance. @throws StorageError */
export async function recordAcceptanceByOwner(cluster: Cluster, arrived: Date): Promise<void> {
  if (cluster.ring.role === 'owner' && (await readPolicy(cluster)).signer === 'owner')
    await appendJournalEntry(cluster, AGREEMENT_ENTRY, {
      reviewedUntil: arrived.toISOString(),
      onlySnapshots: true,
    });
}

/** Records an action that needs the owner's agreement, if the owner signed the policy. @throws StorageError */
export async function recordPolicyOverride(
  cluster: Cluster,
  kind: Override['kind'],
  snapshotTime?: Date,
): Promise<void> {
  if (cluster.ring.role !== 'owner' && (await readPolicy(cluster)).signer === 'owner')
    await appendJournalEntry(cluster, OVERRIDE_ENTRY, { kind, snapshotTime: snapshotTime?.toISOString() });
}

/** The snapshots that another key had added, and that the owner has rejected with a reversal. @throws StorageError */
export async function readRejectedSnapshotIds(cluster: Cluster): Promise<Set<string>> {
  const { entries } = await readJournalEntries(cluster, AGREEMENT_ENTRY, await listJournalForPolicy(cluster));
  return new Set(entries.flatMap(({ signer, body }) => (signer === 'owner' ? (body.rejected ?? []) : [])));
}
