import { mapConcurrentlyInOrder } from '@etcd-kloset/timing';
import { type Cluster, readSummary } from '../cluster/cluster-folder.ts';
import { isObjectError } from '../errors.ts';
import { isBackdatedId, snapshotRecordName } from '../format/object-names.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { listIds } from '../store/list-ids.ts';

export interface SnapshotSearch {
  /** A snapshot id. Only older snapshots are searched. */
  readonly before?: string | undefined;
  /** A snapshot id. Only newer snapshots are searched. */
  readonly after?: string | undefined;
  /** How many snapshots are searched. Each costs a request. Default: 100. */
  readonly limit?: number;
}

/** Returns the newest readable snapshot that matches. Imports with an earlier date are skipped. */
export async function findNewestSnapshot(
  cluster: Cluster,
  matches: (summary: SnapshotSummary) => boolean,
  { before: beforeSnapshotId, after: afterSnapshotId = '', limit = 100 }: SnapshotSearch = {},
): Promise<SnapshotSummary | undefined> {
  const snapshots = await listIds(
    cluster.store,
    snapshotRecordName(cluster.id, ''),
    undefined,
    afterSnapshotId,
  );
  const idsNewestFirst = snapshots
    .filter((id) => (beforeSnapshotId === undefined || id < beforeSnapshotId) && !isBackdatedId(id))
    .slice(-limit)
    .reverse();
  for await (const { result } of mapConcurrentlyInOrder(idsNewestFirst, 4, (id) =>
    readSummaryIfIntact(cluster, id),
  )) {
    if (result !== undefined && matches(result)) return result;
  }
  return undefined;
}

async function readSummaryIfIntact(cluster: Cluster, id: string): Promise<SnapshotSummary | undefined> {
  try {
    return await readSummary(cluster, id);
  } catch (error) {
    if (!isObjectError(error)) throw error;
    return undefined;
  }
}
