/* Compares a new database that has the rows of a snapshot with the writes that the change log holds after that snapshot. */
import { findCheckpoints } from '@etcd-kloset/change-log';
import {
  type Cluster,
  compareCheckpoints,
  listCheckpoints,
  mergeCheckpoints,
  readSegmentsAfterSnapshot,
  type SegmentOutline,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { type RowSequence } from '@etcd-kloset/mvcc';

export interface NewRows {
  /** Undefined if the database could not be decoded. */
  readonly rows: RowSequence | undefined;
  readonly compactRevision: number;
}

/** Whether a rollback has removed more than half of the stored data, in bytes of the snapshot and the later segments. @throws StorageError */
export async function lacksMostWrites(
  cluster: Cluster,
  snapshot: SnapshotSummary,
  data: NewRows,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  if (data.rows === undefined) return false;
  const segments = await readSegmentsAfterSnapshot(cluster, snapshot, signal);
  const { sharedRevision } = compareWithSegments(segments, data, Infinity);
  const keptRevision = Math.max(snapshot.revision, sharedRevision, data.compactRevision);
  const lostBytes = estimateBytesAfter(segments, keptRevision);
  const snapshotBytes = snapshot.buckets.find(({ name }) => name === 'key')?.bytes ?? 0;
  return 2 * lostBytes > snapshotBytes + estimateBytesAfter(segments, snapshot.revision);
}

/** Whether the new database and the change log have different writes for a revision up to `untilRevision`. @throws StorageError */
export async function contradictsChangeLog(
  cluster: Cluster,
  snapshot: SnapshotSummary,
  { rows }: NewRows,
  untilRevision: number,
): Promise<boolean> {
  if (untilRevision <= snapshot.revision) return false;
  const segments = await readSegmentsAfterSnapshot(cluster, snapshot);
  // A restore that ends leases removes rows as a compaction does, so only the first row of each revision is compared.
  return compareWithSegments(segments, { rows, compactRevision: untilRevision }, untilRevision).hasDiverged;
}

function compareWithSegments(
  segments: readonly SegmentOutline[],
  { rows, compactRevision }: NewRows,
  untilRevision: number,
): ReturnType<typeof compareCheckpoints> {
  const logged = mergeCheckpoints(segments.map(listCheckpoints));
  const revisions = new Set([...logged.keys()].filter((revision) => revision <= untilRevision));
  return compareCheckpoints(logged, findCheckpoints(rows, compactRevision, revisions));
}

/** A segment records only its total size, so each of its revisions counts with an equal share. */
function estimateBytesAfter(segments: readonly SegmentOutline[], revision: number): number {
  return segments
    .filter(({ after, to }) => Math.max(after, revision) < to)
    .reduce(
      (sum, { after, to, rowBytes = 0 }) =>
        sum + (rowBytes * (to - Math.max(after, revision))) / (to - after),
      0,
    );
}
