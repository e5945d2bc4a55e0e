/* With a base snapshot every hour, a week has more records than a restore may read. The header indexes repeat their summaries. */
import { isDeepStrictEqual } from 'node:util';
import { readIndexesSince } from '../change-log/header-index.ts';
import { type Cluster, readSummary } from '../cluster/cluster-folder.ts';
import { ignoreObjectError, KlosetStoreError } from '../errors.ts';
import { snapshotName } from '../format/object-names.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { decryptSummary } from '../objects/snapshot-record.ts';
import { readOnce } from '../store/read-memo.ts';

/** A summary, and the key epoch of its record. */
export interface SummaryWithEpoch {
  readonly summary: SnapshotSummary;
  readonly epoch: number;
}

/** This many of the newest records are always read, because damage to them leads to warnings. */
const NEWEST_RECORDS_READ = 4;
/** Reading up to this many records takes no longer than reading the indexes. */
const MAX_RECORDS_READ = 24;

const memoKey = ({ id }: Cluster): string => `indexed summaries ${id}`;

/**
 * Only a handle with a memo uses the indexes. Maintenance commands have none, and read every record.
 *
 * @param ids of the snapshots whose summaries are needed, sorted
 * @throws StorageError
 */
export async function readIndexedSummaries(
  cluster: Cluster,
  ids: readonly string[],
): Promise<ReadonlyMap<string, SummaryWithEpoch>> {
  if (cluster.store.memo === undefined || ids.length <= MAX_RECORDS_READ) return new Map();
  return readOnce(cluster.store, memoKey(cluster), async () => {
    const wanted = new Set(ids.slice(0, -NEWEST_RECORDS_READ));
    const found = new Map<string, SummaryWithEpoch>();
    const indexed = (await readIndexesSince(cluster, 0, undefined)).flatMap(({ snapshots }) => snapshots);
    for (const { id, epoch, summary } of indexed.filter((each) => wanted.has(each.id))) {
      const record = { epoch, encryptedSummary: Buffer.from(summary, 'base64') };
      try {
        found.set(id, {
          epoch,
          summary: decryptSummary(cluster.ring, cluster.id, id, record, snapshotName(cluster.id, id)),
        });
      } catch (error) {
        // The caller then reads the record.
        if (!(error instanceof KlosetStoreError)) throw error;
      }
    }
    return found;
  });
}

/**
 * Verifies the indexed summary of a chosen snapshot against its record.
 *
 * @returns false if the record is corrupt or differs. The handle then stops using indexed summaries, and the caller must choose again.
 * @throws StorageError
 */
export async function confirmIndexedSummary(cluster: Cluster, id: string): Promise<boolean> {
  const { memo } = cluster.store;
  const used = (await memo?.get(memoKey(cluster))) as ReadonlyMap<string, SummaryWithEpoch> | undefined;
  if (used?.has(id) !== true) return true;
  if (isDeepStrictEqual(used.get(id)!.summary, await ignoreObjectError(readSummary(cluster, id))))
    return true;
  memo!.set(memoKey(cluster), Promise.resolve(new Map()));
  return false;
}
