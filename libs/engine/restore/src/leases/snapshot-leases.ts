import { createEmptyLiveRowTrackers, createTableLoader, markRowLive, withLiveMap } from '@etcd-kloset/kloset';
import { createKeyHasher } from '@etcd-kloset/mvcc';
import {
  abortableCluster,
  forEachKeyRow,
  isKubernetesSnapshot,
  type OpenedSnapshot,
} from '@etcd-kloset/snapshot-io';
import { readPreparedRowsAndLeases, withRowsAndLeases } from '../rows-for-revision-or-prefix.ts';
import { LeaseExpiry, type LeaseReport } from './lease-expiry.ts';

interface SnapshotLeases {
  /** Undefined if the keys cannot be decoded. No lease is ended then, because etcd never deletes a key whose lease is missing. */
  readonly report: LeaseReport | undefined;
  /** The state without the expired leases and without all rows of their keys. Undefined if no lease is ended. */
  readonly withoutExpired?: OpenedSnapshot;
}

/**
 * Finds the expired leases of a state in one pass over its keys. The result depends only on the arguments, so all members
 * of a cluster get the same data.
 *
 * @param snapshot the result of `verifyAndPrepareRowsAndLeases`
 * @throws KlosetStoreError; the signal's reason
 */
export async function findExpiredLeases(
  snapshot: OpenedSnapshot,
  { ageSeconds, endsLeases }: { readonly ageSeconds: number; readonly endsLeases: boolean },
  signal?: AbortSignal,
): Promise<SnapshotLeases> {
  if (snapshot.summary.encoding === 'opaque') return { report: undefined };
  const cluster = abortableCluster(snapshot.cluster, signal);
  const { rowChunks, leases } = await readPreparedRowsAndLeases({ ...snapshot, cluster });
  // If the leases are kept, those with a guessed TTL have a warning of their own.
  const expiry = new LeaseExpiry(leases.rows, ageSeconds, endsLeases ? leases.guessed : []);
  const keptLeaseRows = leases.rows.filter((row) => !expiry.isLeaseRowExpired(row));
  const hasExpiredLeases = keptLeaseRows.length < leases.rows.length;
  if (endsLeases ? leases.rows.length === 0 : !hasExpiredLeases) return { report: expiry.buildReport(false) };

  const hashKey = createNonZeroKeyHash();
  // A row that is not restored keeps the hash 0.
  const keyHashesByChunk =
    endsLeases && hasExpiredLeases ? rowChunks.map(({ rows }) => new BigUint64Array(rows)) : undefined;
  let undecodedRowCount = 0;
  await forEachKeyRow(
    { ...snapshot, cluster, snapshotMap: { ...snapshot.snapshotMap, rowChunks } },
    createTableLoader(cluster, snapshot.snapshotMap.tables),
    (rows, row, chunk) => {
      const key = rows.userKey(row);
      if (key !== undefined) expiry.recordKeyLease(key, rows.lease(row));
      else if (rows.valueSize(row) > 0) undecodedRowCount++;
      if (keyHashesByChunk !== undefined) keyHashesByChunk[chunk]![row] = hashKey(key ?? new Uint8Array(0));
    },
    signal,
  );
  if (undecodedRowCount > 0) return { report: undefined };
  const report = expiry.buildReport(isKubernetesSnapshot(snapshot.summary));
  if (keyHashesByChunk === undefined) return { report };

  const expiredKeyHashes = new Set(Array.from(expiry.iterateExpiredKeys(), hashKey));
  const trackers = createEmptyLiveRowTrackers(rowChunks);
  keyHashesByChunk.forEach((keyHashes, chunk) =>
    keyHashes.forEach((keyHash, row) => {
      if (keyHash !== 0n && !expiredKeyHashes.has(keyHash)) markRowLive(trackers[chunk]!, row, 0);
    }),
  );
  const withoutExpired = withRowsAndLeases(snapshot, {
    rowChunks: trackers.filter(({ rows }) => rows > 0).map(withLiveMap),
    leases: { ...leases, rows: keptLeaseRows, guessed: [] },
  });
  return { report, withoutExpired: { ...withoutExpired, hasEndedLeases: true } };
}

function createNonZeroKeyHash(): (key: Uint8Array) => bigint {
  const hasher = createKeyHasher();
  return (key) => {
    hasher.hash(key, 0, key.length);
    return (BigInt(hasher.high >>> 0) << 32n) | BigInt(hasher.low >>> 0) || 1n;
  };
}
