/*
 * Keeps a mass deletion open until it is undone or confirmed. A reading searches only the last day for deletions, so a
 * monitor records in the journal those that stay open.
 */
import {
  appendJournalEntry,
  buildMassDeletionId,
  type Cluster,
  isRolledBackTo,
  type JournalEntryType,
  type JournalObject,
  readJournalEntries,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { isKlosetError } from '@etcd-kloset/errors';
import { DAY_MS, HOUR_MS } from '@etcd-kloset/timing';
import * as z from 'zod';
import { isDeletionClosed } from './problems/cluster-findings.ts';
import { type MassDeletionEvidence } from './problems/evidence.ts';
import { type StoredEvidence } from './stored-evidence.ts';

/** How far back a reading searches the change log and the snapshots for mass deletions. */
export const DETECTION_PERIOD_MS = DAY_MS;
/** Until a deletion has this age, it may still grow, or be declared routine. */
const MIN_RECORDED_AGE_MS = HOUR_MS;
const MAX_DELETIONS = 100;
/** More than one entry is read, in case the newest is corrupt. */
const ENTRIES_READ = 2;

const count = z.int().nonnegative();
const names = z.array(z.string()).readonly().optional();
const deletionSchema = z.object({
  since: z.iso.datetime(),
  until: z.iso.datetime().optional(),
  revisionBefore: count,
  deleted: count,
  deletedAgain: count.optional(),
  kinds: z.record(z.string(), count),
  namespaces: names,
  deletedNamespaces: names,
  emptiedKinds: names,
  prefixes: names,
  isOnlyNamespaces: z.boolean().optional(),
  isMostKeys: z.boolean().optional(),
  timeline: count.optional(),
});
const entrySchema = z.object({ open: z.array(deletionSchema).max(MAX_DELETIONS) });
const DELETIONS_ENTRY: JournalEntryType<z.output<typeof entrySchema>> = {
  name: 'deletions',
  schema: entrySchema,
};

type DeletionEvidence = Pick<StoredEvidence, 'operations' | 'recordedDeletions'>;

/** @param snapshots show whether a restore has undone a deletion since it was recorded @throws StorageError */
export async function readRecordedDeletions(
  cluster: Cluster,
  journal: readonly JournalObject[],
  snapshots: readonly SnapshotSummary[],
): Promise<MassDeletionEvidence[]> {
  const objects = journal.filter(({ type }) => type === DELETIONS_ENTRY.name).slice(-ENTRIES_READ);
  const { entries } = await readJournalEntries(cluster, DELETIONS_ENTRY, objects);
  return (entries.at(-1)?.body.open ?? []).map((deletion) => ({
    ...deletion,
    isRestored: isRolledBackTo(snapshots, deletion.timeline, deletion.revisionBefore),
  }));
}

/** The recorded deletions and those of the last day, whether or not they are closed. */
export function listKnownDeletions({
  operations,
  recordedDeletions = [],
}: DeletionEvidence): MassDeletionEvidence[] {
  const { massDeletions: recent = [] } = operations ?? {};
  const isRecent = (recorded: MassDeletionEvidence): boolean =>
    recent.some(
      ({ since, revisionBefore }) => since === recorded.since && revisionBefore === recorded.revisionBefore,
    );
  return [...recordedDeletions.filter((each) => !isRecent(each)), ...recent];
}

/** Stores the list of open deletions if it has changed. A monitor with read-only credentials leaves that to others. */
export async function recordOpenDeletions(
  cluster: Cluster,
  stored: DeletionEvidence & Pick<StoredEvidence, 'needsNewerKey'>,
  now: Date,
): Promise<void> {
  if (stored.needsNewerKey === true) return;
  const open = listKnownDeletions(stored)
    .filter((deletion) => !isDeletionClosed(deletion, stored.operations ?? {}))
    .filter(({ since }) => +now - Date.parse(since) >= MIN_RECORDED_AGE_MS)
    .slice(-MAX_DELETIONS)
    .map((deletion) => deletionSchema.parse(deletion));
  const identify = (deletions: readonly MassDeletionEvidence[]): string =>
    deletions.map(buildMassDeletionId).sort().join();
  if (identify(open) === identify(stored.recordedDeletions ?? [])) return;
  try {
    await appendJournalEntry(cluster, DELETIONS_ENTRY, { open });
  } catch (error) {
    if (!isKlosetError(error)) throw error;
  }
}
