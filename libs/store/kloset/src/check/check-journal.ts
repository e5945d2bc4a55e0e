import { journalPrefix } from '../format/object-names.ts';
import { isDecisionEntry } from '../journal/entry-lifetimes.ts';
import { ENTRY_BYTES, listJournal, requireIntactJournalEntry } from '../journal/journal.ts';
import { checkNewestCheckpoint } from './check-checkpoint.ts';
import { checkSmallObjects } from './check-objects.ts';
import { type ClusterCheck } from './cluster-check-state.ts';

/**
 * Verifies journal entries against their names. A partial check reads all decisions, its share of the other entries,
 * and those that the last check found damaged.
 */
export async function checkJournal(check: ClusterCheck, damagedNames: readonly string[]): Promise<void> {
  const prefix = journalPrefix(check.id);
  const includeHidden = [...check.removed.keys()].some((name) => name.startsWith(prefix));
  const journal = await listJournal(
    { store: { storage: check.storage, id: '', created: '' }, id: check.id },
    { includeHidden },
  );
  const selected = journal.filter(
    (object) =>
      isDecisionEntry(object) ||
      object.isHidden ||
      check.options.reads === 'noted' ||
      damagedNames.includes(prefix + object.id) ||
      check.shouldReadObject(object.id.split('-')[2]!),
  );
  const names = new Map(selected.map(({ id }) => [id, prefix + id]));
  await checkSmallObjects(
    check,
    'KLE',
    names,
    (id, bytes) => {
      requireIntactJournalEntry(bytes, prefix + id);
    },
    ENTRY_BYTES.most,
  );
  if (check.cluster !== undefined) await checkNewestCheckpoint(check, check.cluster, journal);
}
