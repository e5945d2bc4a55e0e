/*
 * With hourly base snapshots, a week has too many snapshot records for a restore to read one by one. The header indexes
 * therefore contain copies of the records' summaries.
 */
import { isDeepStrictEqual } from 'node:util';
import { readIndexesSince } from '../change-log/header-index.ts';
import { type Cluster, readSummaryAndEpoch } from '../cluster/cluster-folder.ts';
import { ignoreObjectError, KlosetStoreError } from '../errors.ts';
import { snapshotRecordName, parseIdTime } from '../format/object-names.ts';

import { decryptSummary } from '../objects/snapshot-record.ts';
import { readThroughMemo, type SummaryWithEpoch } from '../store/read-memo.ts';

/** This many of the newest records are always read, because damage to them leads to warnings. */
const NEWEST_RECORDS_READ = 4;
/** Reading up to this many records takes no longer than reading the indexes. */
const MAX_RECORDS_READ = 24;

/**
 * Returns the summaries that a restore may take from indexes.
 *
 * @param ids of the snapshots whose summaries are needed, sorted
 * @throws StorageError
 */
export async function readIndexedSummaries(
  cluster: Cluster,
  ids: readonly string[],
): Promise<ReadonlyMap<string, SummaryWithEpoch>> {
  const { memo } = cluster.store;
  if (memo?.usesIndexes !== true || ids.length <= MAX_RECORDS_READ) return new Map();
  return readThroughMemo(cluster.store, `indexed summaries ${cluster.id}`, async () => {
    const olderIds = new Set(ids.slice(0, -NEWEST_RECORDS_READ));
    const summariesById = new Map<string, SummaryWithEpoch>();
    const indexedSnapshots = (await readIndexesSince(cluster, 0, undefined)).flatMap(
      ({ snapshots }) => snapshots,
    );
    for (const { id, epoch, summary: encryptedSummaryBase64 } of indexedSnapshots.filter((each) =>
      olderIds.has(each.id),
    )) {
      const encryptedSummaryWithEpoch = {
        epoch,
        encryptedSummary: Buffer.from(encryptedSummaryBase64, 'base64'),
      };
      try {
        const name = snapshotRecordName(cluster.id, id);
        const claimedSummary = {
          epoch,
          summary: decryptSummary(cluster.ring, cluster.id, id, encryptedSummaryWithEpoch, name),
        };
        const matchesStoredRecord = async (): Promise<boolean> =>
          isDeepStrictEqual(claimedSummary, await ignoreObjectError(readSummaryAndEpoch(cluster, id)));
        summariesById.set(id, claimedSummary);
        memo.unverifiedIndexEntries.set(name, {
          timeMs: +parseIdTime(id),
          matchesStoredObject: matchesStoredRecord,
        });
      } catch (error) {
        // Skip an indexed summary that cannot be used. The caller reads the snapshot's record instead.
        if (!(error instanceof KlosetStoreError)) throw error;
      }
    }
    return summariesById;
  });
}
