import { type StoredKey } from '@etcd-kloset/etcd';
import {
  type Cluster,
  type SnapshotSummary,
  planReplay,
  readSegmentHeaders,
  readSegmentsAfterSnapshot,
  SKEW_MS,
} from '@etcd-kloset/kloset';
import { crc32c } from '@etcd-kloset/mvcc';
import { encodeKeyAsRow } from './live-keys.ts';
import { UnknownOrder } from './fallback-errors.ts';

/**
 * Returns the sub revision of a key: the index of its row within its transaction. etcd does not report it for
 * compacted revisions.
 */
export type SubRevisionLookup = (key: StoredKey) => number;

/** The default, which is correct if each transaction writes one key. */
export const ASSUME_SINGLE_WRITE: SubRevisionLookup = () => 0;

/**
 * Looks up sub revisions in the change log, which records the multi-key transactions since a snapshot.
 * @returns undefined if the change log has no such transactions
 * @throws StorageError; the signal's reason
 */
export async function loadChangeLogSubRevisionLookup(
  cluster: Cluster,
  summary: SnapshotSummary,
  signal: AbortSignal | undefined,
): Promise<SubRevisionLookup | undefined> {
  const { segments } = planReplay(
    summary,
    Infinity,
    await readSegmentsAfterSnapshot(cluster, summary, signal),
  );
  const replayedSegmentIds = new Set(segments.map(({ id }) => id));
  const rowCrcsByRevision = new Map<number | undefined, readonly number[]>();
  // The segment outlines read above omit the row checksums of transactions, so the full segment headers are read again.
  if (replayedSegmentIds.size > 0) {
    for await (const { id, several: multiKeyTransactions = [] } of readSegmentHeaders(
      cluster,
      new Date(Date.parse(summary.time) - SKEW_MS),
      signal,
    ))
      if (replayedSegmentIds.has(id))
        for (const [mainRevision, ...crcs] of multiKeyTransactions) rowCrcsByRevision.set(mainRevision, crcs);
  }
  if (rowCrcsByRevision.size === 0) return undefined;
  return (key) => {
    const crcs = rowCrcsByRevision.get(Number(key.modRevision));
    if (crcs === undefined) return 0;
    const subRevision = crcs.findIndex((crc, sub) => {
      const row = encodeKeyAsRow(key, sub);
      return crc32c(row.value, crc32c(row.key)) === crc;
    });
    if (subRevision < 0) throw new UnknownOrder('the change log has different writes than etcd');
    return subRevision;
  };
}
