/*
 * Decides whether a new snapshot holds the data of the same cluster as an earlier one. It does if the UID of `kube-system`
 * matches, if its history continues that snapshot, or if it continues a recorded restore. Nothing else is inferred.
 */
import { type RowOverlap, sharesClusterIdOrPeerUrl } from '@etcd-kloset/change-log';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import { type ExaminedKeys } from './key-sample.ts';
import { type RecordedRestore } from './recorded-restores.ts';
import { type CompareRows } from './row-overlap.ts';

/** The properties of a new snapshot that are compared with earlier snapshots of the same name. */
export interface Newcomer {
  readonly etcd: SnapshotSummary['etcd'];
  readonly isRolledBack: boolean;
  readonly time: Date;
  readonly revision: number;
  readonly compactRevision: number;
  /** Undefined if the database could not be decoded. */
  readonly keys: ExaminedKeys | undefined;
  /** Returns the recorded restore that has produced this data. */
  readonly findRecordedRestore: (earlier: SnapshotSummary) => Promise<RecordedRestore | undefined>;
  readonly compareRows: CompareRows;
  /** Whether the new snapshot lacks most of the data in an earlier snapshot and the change log after it. */
  readonly lacksMostWrites: (earlier: SnapshotSummary) => Promise<boolean>;
}

/** Returns undefined unless both snapshots have a `kube-system` namespace with a readable UID. */
export function hasSameKubernetesUid(
  keys: ExaminedKeys | undefined,
  earlier: SnapshotSummary,
): boolean | undefined {
  const [current, stored] = [keys?.census, earlier.keys];
  if (current === undefined || current.hashKey !== stored?.hashKey) return undefined;
  if (current.uids.length === 0 || stored.uids.length === 0) return undefined;
  return current.uids.some((uid) => stored.uids.includes(uid));
}

/** @returns undefined if the rows would have to decide, and cannot be read */
export async function isSameCluster(
  newcomer: Newcomer,
  earlier: SnapshotSummary,
): Promise<boolean | undefined> {
  const hasSameUid = hasSameKubernetesUid(newcomer.keys, earlier);
  if (hasSameUid !== undefined) return hasSameUid;
  const overlap = await newcomer.compareRows(earlier);
  // An application that starts on an empty etcd can write all rows of an early snapshot again.
  const isStartedAgain = async (): Promise<boolean> =>
    newcomer.isRolledBack && (await newcomer.lacksMostWrites(earlier));
  if (overlap !== undefined && continuesHistory(newcomer, earlier, overlap) && !(await isStartedAgain()))
    return true;
  return (await newcomer.findRecordedRestore(earlier)) !== undefined || (overlap && false);
}

function continuesHistory(newcomer: Newcomer, earlier: SnapshotSummary, overlap: RowOverlap): boolean {
  const { storedRows, storedRevision, sharedRows, olderRows, hasDiverged } = overlap;
  const isOtherEtcd = isKnownToBeOtherEtcd(newcomer, earlier);
  if (storedRows === 0) return !isOtherEtcd;
  // An imported file may be older than the snapshot with which it is compared.
  if (newcomer.etcd.clusterId === undefined && sharedRows > 0) return !hasDiverged;
  // The change log after an empty snapshot may have advanced during this backup, which is no rollback.
  if (newcomer.revision < (newcomer.isRolledBack ? storedRevision : earlier.revision)) return false;
  // The earlier snapshot may come from a corrupt member. A few different rows then show its repair, and no loss of data.
  if (earlier.proof === 'mismatch' && !isOtherEtcd && 2 * sharedRows > olderRows) return true;
  if (hasDiverged) return false;
  // One script can give two clusters a few identical rows, so after a break all old rows must match.
  if (isOtherEtcd || newcomer.isRolledBack) return sharedRows > 0 && sharedRows >= olderRows;
  // A compaction may have removed all rows of the earlier snapshot. Otherwise at least its last row must still exist.
  return sharedRows > 0 || (olderRows === 0 && newcomer.compactRevision >= storedRevision);
}

/** Like {@link isSameCluster}, but from the summary alone, for a snapshot whose rows cannot be compared. */
export function mayContinueUnreadable(newcomer: Newcomer, earlier: SnapshotSummary): boolean {
  return !isKnownToBeOtherEtcd(newcomer, earlier) && (!newcomer.isRolledBack || newcomer.keys === undefined);
}

/** An imported file does not say which etcd wrote it. */
function isKnownToBeOtherEtcd(newcomer: Newcomer, earlier: SnapshotSummary): boolean {
  return (
    newcomer.etcd.clusterId !== undefined &&
    earlier.etcd.clusterId !== undefined &&
    !sharesClusterIdOrPeerUrl(earlier, newcomer)
  );
}
