/* Decides which revisions an incremental snapshot reads, and whether that is cheaper for etcd than a full snapshot. */
import { measureDatabase } from '@etcd-kloset/change-log';
import { type EtcdClient, isTooCostlyToWatch, type RankedMember } from '@etcd-kloset/etcd';
import { type BasisSnapshot } from './require-usable-parent.ts';
import { tooManyChangesError } from './watch-writes.ts';

export interface ChangeRange {
  /** Whether etcd has not compacted the parent's last revision. */
  readonly keepsParentRows: boolean;
  /** The watch reads the revisions after this one. */
  readonly watchAfterRevision: number;
  /** The revision that the cluster has reached. */
  readonly reachedRevision: number;
}

/** @throws EtcdError */
export async function findChangeRange(
  client: Pick<EtcdClient, 'findOldestReadableRevision'>,
  parentRevision: number,
  reachedRevision: number,
): Promise<ChangeRange> {
  // If etcd compacted at exactly the parent's last revision, no hash covers that row any more.
  const revisionBeforeParent = Math.max(1, parentRevision - 1);
  const oldestReadableRevision = await client.findOldestReadableRevision(
    revisionBeforeParent,
    reachedRevision,
  );
  return {
    keepsParentRows: oldestReadableRevision === revisionBeforeParent,
    watchAfterRevision: Math.max(oldestReadableRevision, parentRevision),
    reachedRevision,
  };
}

/**
 * etcd loads a watch's backlog into memory before a client can count its bytes, so their number is estimated.
 * @param maxBytes the limit for the total size of the rows that are read
 * @throws FullSnapshotNeeded
 */
export function requireAffordableChanges(
  parent: BasisSnapshot,
  { keepsParentRows, watchAfterRevision, reachedRevision }: ChangeRange,
  members: readonly RankedMember[],
  maxBytes: number,
): void {
  const revisions = reachedRevision - watchAfterRevision;
  const { databaseBytes, growthBytes } = measureDatabase(members, parent.summary);
  // A database does not grow if its compactions free as much as its clients write.
  const bytes = Math.max(growthBytes, keepsParentRows ? 0 : revisions * measureBytesPerRevision(parent));
  if (growthBytes > maxBytes || isTooCostlyToWatch({ revisions, bytes }, databaseBytes))
    throw tooManyChangesError();
}

/**
 * Estimates how many bytes the cluster writes per revision, from the snapshot's rows after its compaction revision. Only
 * the sizes of whole chunks are known, so a chunk that also has older rows is not counted, and the estimate can be too low.
 */
function measureBytesPerRevision({ summary: { revision, compactRevision }, chunks }: BasisSnapshot): number {
  const historyBytes = chunks
    .filter(({ firstMain }) => firstMain > compactRevision)
    .reduce((sum, { plainBytes }) => sum + plainBytes, 0);
  return historyBytes / Math.max(1, revision - compactRevision);
}
