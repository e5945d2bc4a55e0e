/*
 * A confirmation says that an operator has reviewed an incident. Any key can silence an ordinary incident with it. Its
 * signer decides whether it also releases the data that the incident holds.
 */
import * as z from 'zod';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { readMonitoringRecord } from '../cluster/monitoring-records.ts';
import { parseIdTime } from '../format/object-names.ts';
import { type KeyRole } from '../keys/key-ring.ts';
import { readValidMarkers } from '../markers/markers.ts';
import {
  appendJournalEntry,
  type JournalEntryType,
  type JournalObject,
  readJournalEntries,
} from '../journal/journal.ts';
import { ensurePruneFence } from '../journal/prune-fence.ts';
import { listJournalForPolicy } from './read-policy.ts';

const confirmationSchema = z.object({
  incidents: z.array(z.string()),
  /** The snapshots that the owner has rejected as forged. No backup compares its cluster's identity with them. */
  rejected: z.array(z.string()).optional(),
});

export const CONFIRMATION_ENTRY: JournalEntryType<z.infer<typeof confirmationSchema>> = {
  name: 'confirmation',
  schema: confirmationSchema,
};

export interface Confirmation {
  readonly signer: KeyRole;
  readonly incidents: readonly string[];
  readonly rejected?: readonly string[] | undefined;
  /** Releases up to 0.4 confirmed all incidents up to a time, instead of naming them. */
  readonly until?: Date;
  /** Limits `until` to the incidents that snapshots show. */
  readonly onlySnapshots?: boolean | undefined;
}

/** The id of the incident in which a name has stopped continuing the cluster of this snapshot. */
export function buildNewClusterIncidentId(snapshot: string): string {
  return `new-cluster/${snapshot}`;
}

/** @throws StorageError */
export async function confirmIncidents(
  cluster: Cluster,
  incidents: readonly string[],
  {
    actor,
    rejected,
  }: { readonly actor?: string | undefined; readonly rejected?: readonly string[] | undefined } = {},
): Promise<void> {
  if (cluster.store.recorder !== undefined) return cluster.store.recorder.confirmIncidents(incidents);
  await ensurePruneFence(cluster);
  await appendJournalEntry(
    cluster,
    CONFIRMATION_ENTRY,
    { incidents: [...incidents], rejected: rejected && [...rejected] },
    actor,
  );
}

const agreementSchema = z.object({
  reviewedUntil: z.iso.datetime(),
  rejected: z.array(z.string()).optional(),
  onlySnapshots: z.boolean().optional(),
});
export const AGREEMENT_ENTRY: JournalEntryType<z.infer<typeof agreementSchema>> = {
  name: 'agreement',
  schema: agreementSchema,
};
const acknowledgedSchema = z.object({ tokens: z.array(z.unknown()) });

/**
 * Reads the confirmations, and converts the three forms that releases up to 0.4 wrote.
 *
 * @param acceptedIds the ids of the cluster's `accepted` markers
 * @throws StorageError
 */
export async function readConfirmations(
  cluster: Cluster,
  journal: readonly JournalObject[],
  acceptedIds: readonly string[] = [],
): Promise<Confirmation[]> {
  const [confirmations, agreements, markers, record] = await Promise.all([
    readJournalEntries(cluster, CONFIRMATION_ENTRY, journal),
    readJournalEntries(cluster, AGREEMENT_ENTRY, journal),
    readValidMarkers(cluster, 'accepted', acceptedIds),
    readMonitoringRecord(cluster, 'acknowledged'),
  ]);
  const tokens = acknowledgedSchema.safeParse(record).data?.tokens ?? [];
  return [
    ...confirmations.entries.map(({ signer, body }): Confirmation => ({ ...body, signer })),
    ...agreements.entries
      .filter(({ signer }) => signer === 'owner')
      .map(({ signer, body: { reviewedUntil, ...body } }): Confirmation => ({
        ...body,
        signer,
        incidents: [],
        until: new Date(reviewedUntil),
      })),
    ...Array.from(markers.keys(), (id): Confirmation => ({
      signer: 'keeper',
      incidents: [],
      until: parseIdTime(id),
      onlySnapshots: true,
    })),
    { signer: 'writer', incidents: tokens.filter((token) => typeof token === 'string') },
  ];
}

/** Whether an operator has confirmed that the name belongs to another cluster than it did at this snapshot. */
export async function isNewClusterConfirmed(cluster: Cluster, snapshot: string): Promise<boolean> {
  const confirmations = await readConfirmations(cluster, await listJournalForPolicy(cluster));
  const id = buildNewClusterIncidentId(snapshot);
  // After the owner's reversal, the confirmation that it has reversed no longer counts.
  const lastReversal = confirmations.findLastIndex(
    ({ signer, incidents, rejected }) =>
      signer === 'owner' && rejected !== undefined && incidents.includes(id),
  );
  return confirmations.slice(lastReversal + 1).some(({ incidents }) => incidents.includes(id));
}

/** The snapshots that another key had added, and that the owner has rejected with a reversal. @throws StorageError */
export async function readRejectedSnapshotIds(cluster: Cluster): Promise<Set<string>> {
  const confirmations = await readConfirmations(cluster, await listJournalForPolicy(cluster));
  return new Set(confirmations.flatMap(({ signer, rejected = [] }) => (signer === 'owner' ? rejected : [])));
}
