/*
 * Creates the store handles that use header indexes. A holder of a writer key can forge header indexes, so no operation
 * that changes a store may use these handles.
 */
import { readLastCheckReport } from '../check/check-reports.ts';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { CHANGE_LOG_PREFIX, markerName } from '../format/object-names.ts';
import { listIds } from '../store/list-ids.ts';
import { ReadMemo } from '../store/read-memo.ts';
import { type Store } from '../store/store.ts';
import { readIndexedSummaries } from './indexed-summaries.ts';

/**
 * How many of the newest reports are searched for the last check report. Drill reports are in the same folder, so the
 * newest report may not be from a check.
 */
const MAX_REPORTS_READ = 10;

/** Returns a handle for one read-only operation that asks for the same headers several times. */
export function withReadMemo(store: Store): Store {
  return store.memo === undefined ? { ...store, memo: new ReadMemo(mayHaveCorruptChangeLog) } : store;
}

/**
 * Returns the handle that a restore passes to `chooseAndConfirmRestorePoint`, and then reads its data through. It also takes snapshot summaries
 * from indexes. The other readers do not, because they must report corrupt records.
 */
export function withRestoreMemo(store: Store): Store {
  const storeWithMemo = withReadMemo(store);
  storeWithMemo.memo!.readIndexedSummaries = readIndexedSummaries;
  return storeWithMemo;
}

/**
 * Whether the last check found, or may have found, a corrupt segment header or a wrong header index. The indexes could
 * then contradict the objects that they describe.
 */
async function mayHaveCorruptChangeLog(cluster: Cluster, signal: AbortSignal | undefined): Promise<boolean> {
  const reportIds = await listIds(cluster.store, markerName(cluster.id, 'report', ''), signal);
  const { found: listedProblems = [], problems: problemCount = 0 } =
    (await readLastCheckReport(cluster, reportIds.slice(-MAX_REPORTS_READ))) ?? {};
  return (
    problemCount > listedProblems.length ||
    listedProblems.some(
      ({ object, problem }) => object.startsWith(CHANGE_LOG_PREFIX) && problem !== 'missing',
    )
  );
}
