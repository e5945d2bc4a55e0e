/* `restore`, `recover` and the API record in the journal which restore point they have handed out. */
import { findLastRevisionBump } from '@etcd-kloset/change-log';
import {
  BRIEF_ACCESS_ENTRY,
  type Cluster,
  ignoreObjectError,
  listJournal,
  readJournalEntries,
  readSummary,
  type SnapshotSummary,
  tolerateDeniedJournal,
} from '@etcd-kloset/kloset';
import { type Newcomer } from './cluster-identity.ts';
import { contradictsChangeLog, type NewRows } from './logged-writes.ts';
import { countRowsUpTo } from './row-overlap.ts';

const RESTORE_ACTIONS = ['restore', 'recover', 'download'];
/** A restored file may be used this long after it was written. */
const MAX_RECORD_AGE_MS = 7 * 86_400_000;
/** Each comparison reads the tables of a snapshot. */
const MAX_RESTORES_COMPARED = 8;

type RestoredData = NewRows & Pick<Newcomer, 'revision' | 'compareRows'>;

export type RecordedRestore = Required<Pick<SnapshotSummary, 'restoredFrom' | 'restoredTo'>>;

/**
 * Returns the newest recorded restore that a database continues.
 *
 * @param previous the last snapshot of the cluster before that restore was used
 * @throws StorageError
 */
export async function findRecordedRestore(
  cluster: Cluster,
  data: RestoredData,
  previous: SnapshotSummary,
): Promise<RecordedRestore | undefined> {
  const since = new Date(Math.min(Date.parse(previous.time), Date.now()) - MAX_RECORD_AGE_MS);
  const journal = await tolerateDeniedJournal(cluster, listJournal(cluster, { since }));
  const restores = (await readJournalEntries(cluster, BRIEF_ACCESS_ENTRY, journal)).entries.filter(
    ({ body }) => RESTORE_ACTIONS.includes(body.action) && body.snapshot !== undefined,
  );
  const distinct = new Map(
    restores.toReversed().map(({ body }) => [`${body.snapshot} ${body.revision}`, body]),
  );
  for (const { snapshot, revision } of [...distinct.values()].slice(0, MAX_RESTORES_COMPARED)) {
    const summary = await ignoreObjectError(readSummary(cluster, snapshot!));
    // A restore of data from after a loss does not end that loss.
    if (summary === undefined || summary.lastUnambiguousId !== undefined) continue;
    const restoredRevision = revision ?? summary.revision;
    const overlap = data.revision < restoredRevision ? undefined : await data.compareRows(summary);
    if (overlap === undefined || (overlap.divergedRevision ?? Infinity) <= restoredRevision) continue;
    if (await contradictsChangeLog(cluster, summary, data, restoredRevision)) continue;
    if (
      overlap.sharedRows > 0 ||
      (overlap.olderRows === 0 && mayBeBumpOfRestore(data, summary, restoredRevision))
    )
      return {
        restoredFrom: summary.id,
        restoredTo: { timeline: summary.etcd.timeline, revision: restoredRevision },
      };
  }
  return undefined;
}

/**
 * If all restored rows have been overwritten and compacted, only a revision bump shows the restore. A bump that was made in an
 * empty database shows the restore of an empty snapshot instead, unless all restored keys had leases, which a recovery ends.
 */
function mayBeBumpOfRestore(
  { rows, compactRevision }: RestoredData,
  { keys }: SnapshotSummary,
  restoredRevision: number,
): boolean {
  const bumpRevision = findLastRevisionBump(rows);
  if (rows === undefined || bumpRevision <= restoredRevision) return false;
  const { count, placeholders } = countRowsUpTo(rows, bumpRevision);
  const wasEmptyAtBump = count === placeholders && compactRevision <= bumpRevision;
  return !wasEmptyAtBump || keys?.durable === 0;
}
