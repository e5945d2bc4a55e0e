import { journalPrefix } from '../format/object-names.ts';
import { findExpiredEntries } from '../journal/entry-lifetimes.ts';
import { listJournal } from '../journal/journal.ts';
import { type PruneRun } from './prune-run.ts';

/** After this many refusals in a row, the later entries of a type are assumed to be locked too. */
const MAX_REFUSALS = 3;

export async function pruneJournal({ cluster, deleter, options }: PruneRun, storeTime: Date): Promise<void> {
  // One wrong clock must not expire the audit trail.
  const now = new Date(Math.min(+storeTime, +options.now()));
  const expired = findExpiredEntries(await listJournal(cluster), now);
  for (const objects of Map.groupBy(expired, ({ type }) => type).values()) {
    let refusals = 0;
    for (const { id } of objects) {
      refusals = (await deleter.tryDelete(journalPrefix(cluster.id) + id, undefined)) ? 0 : refusals + 1;
      if (refusals === MAX_REFUSALS) break;
    }
  }
}
