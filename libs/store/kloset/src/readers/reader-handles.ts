/*
 * Creates the handles that use header indexes and checkpoints. A host's keys can forge both, so no operation that
 * deletes or forgets anything may use these handles.
 */
import { readLastCheckReport } from '../check/check-reports.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { markerName, parseObjectName } from '../format/object-names.ts';
import { listIds } from '../store/list-ids.ts';
import { ReadMemo } from '../store/read-memo.ts';
import { createReaderCache } from './checkpoint-copies.ts';
import { readIndexedSummaries } from './indexed-summaries.ts';

/**
 * How many of the newest reports are searched for the last check report. Drill reports are in the same folder, so the
 * newest report may not be from a check.
 */
const MAX_REPORTS_READ = 10;

/**
 * Returns a handle for one read-only operation. It lists each folder once, so it does not show later changes. A restore
 * passes the handle's store to `chooseAndConfirmRestorePoint`.
 */
export function withReadMemo<Opened extends Pick<Cluster, 'store' | 'ring'>>(opened: Opened): Opened {
  if (opened.store.memo !== undefined) return opened;
  const memo = new ReadMemo(opened.store.storage, mayHaveCorruptMetadata);
  memo.readIndexedSummaries = readIndexedSummaries;
  const store = { ...opened.store, storage: memo.mirror.storage, memo };
  return { ...opened, store: { ...store, cache: createReaderCache({ store, ring: opened.ring }) } };
}

/**
 * Whether the last check found, or may have found, a corrupt record or segment header, or a wrong index or checkpoint.
 * The copies could then contradict the objects that they describe.
 */
async function mayHaveCorruptMetadata(cluster: Cluster, signal: AbortSignal | undefined): Promise<boolean> {
  const reportIds = await listIds(cluster.store, markerName(cluster.id, 'report', ''), signal);
  const { found: listedProblems = [], problems: problemCount = 0 } =
    (await readLastCheckReport(cluster, reportIds.slice(-MAX_REPORTS_READ))) ?? {};
  return (
    problemCount > listedProblems.length ||
    listedProblems.some(
      ({ object, problem }) =>
        ['followed', 'snapshot', 'journal'].includes(parseObjectName(object).kind) && problem !== 'missing',
    )
  );
}
