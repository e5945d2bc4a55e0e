import { type Cluster, type StoredSegment, readSegmentHeaders } from '@etcd-kloset/kloset';
import {
  combineCrc32c,
  CRC,
  HASH,
  LENGTH,
  MAIN,
  ROW_F64,
  ROW_U32,
  type RowSequence,
  SUB,
} from '@etcd-kloset/mvcc';

/**
 * Only segments from this recent period are compared with etcd, because Kubernetes compacts revisions after five to ten
 * minutes.
 */
const COMPARED_PERIOD_MS = 20 * 60_000;

/** Writes that the change log is missing. */
export interface ChangeLogGap {
  /** The last revision before the gap. */
  readonly after: number;
  readonly reason: string;
}

/** A segment whose rows differ from etcd's. */
interface DifferingSegment extends Pick<StoredSegment, 'after' | 'to'> {
  /**
   * Whether the segment's last revision matches etcd's although other rows differ. If so, a rollback cannot explain the
   * difference.
   */
  readonly hasSameLastRow: boolean;
}

/** The state that a backup has read from etcd. */
interface ObservedRows {
  readonly etcdCluster: string | undefined;
  readonly timeline: number | undefined;
  readonly time: Date;
  readonly revision: number;
  readonly compactRevision: number;
  readonly rows: RowSequence;
}

/**
 * Compares the most recent segments with the rows that etcd still has.
 *
 * @returns the segments that differ
 * @throws StorageError; the signal's reason
 */
export async function findDifferingSegments(
  cluster: Cluster,
  { etcdCluster, timeline, time, revision, compactRevision, rows }: ObservedRows,
  signal: AbortSignal | undefined,
): Promise<readonly DifferingSegment[]> {
  const comparisons: (Pick<StoredSegment, 'after' | 'to' | 'crc' | 'last'> & {
    observedCrc: number;
    hasSameLastRow: boolean;
  })[] = [];
  for await (const segmentHeader of readSegmentHeaders(
    cluster,
    new Date(time.getTime() - COMPARED_PERIOD_MS),
    signal,
  )) {
    const { after, to, crc, last: lastRowHash } = segmentHeader;
    const isComparable =
      segmentHeader.etcdCluster === etcdCluster &&
      (segmentHeader.timeline ?? timeline) === timeline &&
      after >= compactRevision &&
      to <= revision;
    if (isComparable && crc !== undefined)
      comparisons.push({ after, to, crc, last: lastRowHash, observedCrc: 0, hasSameLastRow: false });
  }
  const startRevision = Math.min(...comparisons.map(({ after }) => after));
  for (const { f64, u32, bytes, count: rowCount } of comparisons.length === 0 ? [] : rows.batches()) {
    for (let rowIndex = 0; rowIndex < rowCount; rowIndex++) {
      const mainRevision = f64[rowIndex * ROW_F64 + MAIN]!;
      if (mainRevision <= startRevision) continue;
      const u32Offset = rowIndex * ROW_U32;
      for (const comparison of comparisons) {
        if (mainRevision <= comparison.after || mainRevision > comparison.to) continue;
        comparison.observedCrc = combineCrc32c(
          comparison.observedCrc,
          u32[u32Offset + CRC]!,
          u32[u32Offset + LENGTH]!,
        );
        if (mainRevision === comparison.to && u32[u32Offset + SUB] === 0)
          comparison.hasSameLastRow =
            bytes.toString('hex', (u32Offset + HASH) * 4, (u32Offset + HASH) * 4 + 16) === comparison.last;
      }
    }
  }
  return comparisons.filter(({ crc, observedCrc }) => observedCrc !== crc);
}
