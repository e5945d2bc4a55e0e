import { type HistoryEnd, type TimelineLink } from '@etcd-kloset/change-log';
import { isNewClusterConfirmed, type SnapshotSummary } from '@etcd-kloset/kloset';
import { findRecordedRestore } from '../4-store/recorded-restores.ts';
import {
  findAmbiguityWithConcurrentBackup,
  findConcurrentFirstBackup,
  findLastUnambiguousSnapshotId,
  skipRejectedCluster,
} from '../4-store/ambiguous-cluster-name.ts';
import { hasSameKubernetesUid, type Newcomer } from '../4-store/cluster-identity.ts';
import { type CompareRows, compareWithSnapshotAndChangeLog } from '../4-store/row-overlap.ts';
import { lacksMostWrites } from '../4-store/logged-writes.ts';
import { type ChosenParent, type RecordOptions, type ScannedContent } from './record-inputs.ts';

/** Determines the fields of a summary that say whether it continues the cluster of the earlier snapshots. */
export async function identifyCluster(
  { cluster, facts: snapshotMetadata, isAlreadyCompared, signal }: RecordOptions,
  parent: ChosenParent,
  {
    end: storedHistoryEnd,
    link: timelineLink,
    compareRows,
  }: { end: HistoryEnd | undefined; link: TimelineLink | undefined; compareRows: CompareRows },
  { revision, compactRevision, keys, sequence: rowSequence }: ScannedContent,
): Promise<Pick<SnapshotSummary, 'lastUnambiguousId' | 'newClusterAfter' | 'restoredFrom' | 'restoredTo'>> {
  // Prefer the last snapshot of the live cluster. The parent may be an imported file, which does not show which cluster
  // the name refers to.
  const previousSnapshot = storedHistoryEnd?.snapshot ?? parent.summary;
  if (isAlreadyCompared === true || snapshotMetadata.isDoubted === true || previousSnapshot === undefined)
    return {};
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
    return { restoredFrom: previousSnapshot.restoredFrom, restoredTo: previousSnapshot.restoredTo };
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
  const restoredData = {
    revision,
    compareRows: compareRowsIncludingChangeLog,
    compactRevision,
    rows: rowSequence,
  };
  const newSnapshot: Newcomer = {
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
    findRecordedRestore: (earlier) => findRecordedRestore(cluster, restoredData, earlier),
    compareRows: compareRowsIncludingChangeLog,
    lacksMostWrites: (earlier) => lacksMostWrites(cluster, earlier, restoredData, signal),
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
  if (unambiguousId === undefined)
    return newSnapshot.isRolledBack ? { ...(await newSnapshot.findRecordedRestore(previousSnapshot)) } : {};
  if (!(await isNewClusterConfirmed(cluster, unambiguousId))) return { lastUnambiguousId: unambiguousId };
  return { newClusterAfter: unambiguousId };
}
