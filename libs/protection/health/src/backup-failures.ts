/* A failed backup is stored in the journal, so that every monitor knows of it. The next snapshot ends the failure. */
import {
  appendJournalEntry,
  type Cluster,
  JOURNAL_TOLERANCE_MS,
  type JournalEntryType,
  type JournalObject,
  readJournalEntries,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import * as z from 'zod';

const text = z.string().transform((value) => value.slice(0, 4000));
export const failureSchema = z.object({
  code: text,
  message: text,
  advice: text.optional(),
  at: z.iso.datetime(),
});

export type BackupFailure = z.output<typeof failureSchema>;

const FAILURE_ENTRY: JournalEntryType<BackupFailure> = { name: 'failure', schema: failureSchema };
/** More than one entry is read, in case the newest is corrupt. */
const ENTRIES_READ = 3;

/** @throws StorageError */
export async function recordBackupFailure(cluster: Cluster, failure: BackupFailure): Promise<void> {
  await appendJournalEntry(cluster, FAILURE_ENTRY, failure);
}

/** Returns the last failure since a snapshot. @throws StorageError */
export async function readBackupFailure(
  cluster: Cluster,
  journal: readonly JournalObject[],
  newest: Pick<SnapshotSummary, 'time'> | undefined,
): Promise<BackupFailure | undefined> {
  const sinceMs = newest === undefined ? 0 : Date.parse(newest.time);
  const candidates = journal.filter(
    ({ type, time }) => type === FAILURE_ENTRY.name && +time >= sinceMs - JOURNAL_TOLERANCE_MS,
  );
  const { entries } = await readJournalEntries(cluster, FAILURE_ENTRY, candidates.slice(-ENTRIES_READ));
  return entries.findLast(({ body }) => Date.parse(body.at) >= sinceMs)?.body;
}
