/*
 * A store has too many snapshot records for a reader to read one by one. The newest checkpoint has copies of their
 * summaries, and the header indexes have those of the snapshots since then.
 */
import { isDeepStrictEqual } from 'node:util';
import { type IndexedSummary, readIndexesSince } from '../change-log/header-index.ts';
import { type Cluster, readSummaryAndEpoch } from '../cluster/cluster-folder.ts';
import { ignoreObjectError, KlosetStoreError } from '../errors.ts';
import { snapshotRecordName, parseIdTime } from '../format/object-names.ts';
import { decryptSummary } from '../objects/snapshot-record.ts';
import { readThroughMemo, type SummaryWithEpoch } from '../store/read-memo.ts';
import { findCheckpointCopy } from './checkpoint-copies.ts';

/** This many of the newest records are always read, because damage to them leads to warnings. */
const NEWEST_RECORDS_READ = 2;
/** Reading up to this many records takes no longer than finding their copies. */
const MAX_RECORDS_READ = 16;
/** A record that was stored this long after the time in its id may have been overwritten since it was indexed. */
const MAX_COMMIT_MS = 15 * 60_000;

/**
 * Returns the summaries that a reader may take from a checkpoint or from indexes.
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
    const summariesById = new Map<string, SummaryWithEpoch>();
    if (await memo.hasKnownCorruption(cluster, undefined)) return summariesById;
    for (const { id, epoch, summary } of await findCopies(cluster, ids.slice(0, -NEWEST_RECORDS_READ))) {
      const name = snapshotRecordName(cluster.id, id);
      const record = { epoch, encryptedSummary: Buffer.from(summary, 'base64') };
      try {
        const claim = { epoch, summary: decryptSummary(cluster.ring, cluster.id, id, record, name) };
        if (claim.summary.id !== id) continue;
        summariesById.set(id, claim);
        memo.unverifiedIndexEntries.set(name, {
          timeMs: +parseIdTime(id),
          matchesStoredObject: async () =>
            isDeepStrictEqual(claim, await ignoreObjectError(readSummaryAndEpoch(cluster, id))),
        });
      } catch (error) {
        // Skip a copy that cannot be used. The caller reads the snapshot's record instead.
        if (!(error instanceof KlosetStoreError)) throw error;
      }
    }
    return summariesById;
  });
}

async function findCopies(cluster: Cluster, ids: readonly string[]): Promise<IndexedSummary[]> {
  const copies: IndexedSummary[] = [];
  const remainingIds = new Set<string>();
  for (const id of ids) {
    const name = snapshotRecordName(cluster.id, id);
    const copy = await findCheckpointCopy(cluster, name);
    const storedAt = cluster.store.memo!.mirror.find(name)?.modified ?? Infinity;
    if (copy?.epoch !== undefined) copies.push({ id, epoch: copy.epoch, summary: copy.content });
    else if (+storedAt - +parseIdTime(id) < MAX_COMMIT_MS) remainingIds.add(id);
  }
  const [oldestId] = remainingIds;
  const indexes =
    oldestId === undefined ? [] : await readIndexesSince(cluster, +parseIdTime(oldestId), undefined);
  return [
    ...copies,
    ...indexes.flatMap(({ snapshots }) => snapshots.filter(({ id }) => remainingIds.has(id))),
  ];
}
