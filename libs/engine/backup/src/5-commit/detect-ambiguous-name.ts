import { hasRevisionBumpAfter, type HistoryEnd, type TimelineLink } from '@etcd-kloset/change-log';
import { recordPolicyOverride } from '@etcd-kloset/kloset';
import {
  findAmbiguityWithConcurrentBackup,
  findConcurrentFirstBackup,
  findLastUnambiguousSnapshotId,
  isNewClusterConfirmed,
  skipRejectedCluster,
} from '../4-store/ambiguous-cluster-name.ts';
import { hasSameKubernetesUid } from '../4-store/cluster-identity.ts';
import { type CompareRows, compareWithSnapshotAndChangeLog } from '../4-store/row-overlap.ts';
import { type ChosenParent, type RecordOptions, type ScannedContent } from './record-inputs.ts';

/**
 * Determines the summary's `lastUnambiguousId`: the last unambiguous snapshot, if the cluster name has become
 * ambiguous.
 */
export async function findLastUnambiguousIdIfAmbiguous(
  { cluster, facts: snapshotMetadata, isAlreadyCompared, isNewCluster, signal }: RecordOptions,
  parent: ChosenParent,
  {
    end: storedHistoryEnd,
    link: timelineLink,
    compareRows,
  }: { end: HistoryEnd | undefined; link: TimelineLink | undefined; compareRows: CompareRows },
  { revision, compactRevision, keys, sequence: rowSequence }: ScannedContent,
): Promise<string | undefined> {
  // Prefer the last snapshot of the live cluster. The parent may be an imported file, which does not show which cluster
  // the name refers to.
  const previousSnapshot = storedHistoryEnd?.snapshot ?? parent.summary;
  if (isAlreadyCompared === true || snapshotMetadata.isDoubted === true || previousSnapshot === undefined)
    return undefined;
  // Every etcd starts empty at revision 1. If two clusters may share this name, a match at only that revision does not
  // show that this backup and the previous snapshot come from the same cluster.
  const continuesPreviousTimeline =
    timelineLink !== undefined &&
    timelineLink.linkedRevision > (parent.read.ambiguousSnapshot === undefined ? 0 : 1) &&
    timelineLink.timeline === previousSnapshot.etcd.timeline &&
    (timelineLink.linkedRevision >= previousSnapshot.revision ||
      hasSameKubernetesUid(keys, previousSnapshot) !== false);
  const concurrentBackup = await findConcurrentFirstBackup(
    cluster,
    previousSnapshot,
    parent.listing.snapshots,
  );
  if (
    continuesPreviousTimeline &&
    (previousSnapshot.lastUnambiguousId ?? parent.read.otherClusterSnapshot ?? concurrentBackup) === undefined
  )
    return undefined;
  const compareRowsIncludingChangeLog: CompareRows = (snapshot) =>
    rowSequence && storedHistoryEnd
      ? compareWithSnapshotAndChangeLog(
          cluster,
          snapshot,
          { rows: rowSequence, compactRevision },
          compareRows,
          signal,
        )
      : compareRows(snapshot);
  const newSnapshot = {
    etcd: snapshotMetadata.etcd,
    // The new snapshot may continue a timeline that began after the previous snapshot.
    isRolledBack:
      storedHistoryEnd !== undefined &&
      (timelineLink?.linkedRevision === 0 ||
        storedHistoryEnd.timeline > (previousSnapshot.etcd.timeline ?? Infinity)),
    time: snapshotMetadata.time,
    revision,
    compactRevision,
    keys,
    wasBumpedAfter: (earlierRevision: number) => hasRevisionBumpAfter(rowSequence, earlierRevision),
    compareRows: compareRowsIncludingChangeLog,
  };
  const foundId =
    (await findLastUnambiguousSnapshotId(cluster, newSnapshot, previousSnapshot, parent.read)) ??
    (concurrentBackup &&
      (await findAmbiguityWithConcurrentBackup(
        cluster,
        newSnapshot,
        previousSnapshot,
        concurrentBackup,
        parent.listing,
      )));
  const unambiguousId = foundId && (await skipRejectedCluster(cluster, newSnapshot, foundId, parent.listing));
  if (unambiguousId === undefined) return undefined;
  if (isNewCluster !== true && !(await isNewClusterConfirmed(cluster, unambiguousId))) return unambiguousId;
  await recordPolicyOverride(cluster, 'new-cluster', snapshotMetadata.time);
  return undefined;
}
