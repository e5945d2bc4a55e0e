import { findDifferingSegments } from '@etcd-kloset/change-log';
import { ignoreObjectError, putRetraction, type SnapshotSummary } from '@etcd-kloset/kloset';
import { type RecordOptions, type ScannedContent } from './record-inputs.ts';

/** Compares the change log with the rows of a new snapshot, and retracts the segments that are certainly wrong. */
export async function verifyChangeLogAndRetractWrong(
  options: RecordOptions,
  etcd: SnapshotSummary['etcd'],
  scannedContent: ScannedContent,
): Promise<void> {
  const { cluster, facts: snapshotMetadata, signal } = options;
  const { sequence: rows, revision, compactRevision } = scannedContent;
  if (rows === undefined) return;
  const observedEtcdState = {
    etcdCluster: etcd.clusterId,
    timeline: etcd.timeline,
    time: snapshotMetadata.time,
    revision,
    compactRevision,
    rows,
  };
  for (const {
    after: revisionBeforeSegment,
    to: segmentEndRevision,
    hasSameLastRow,
  } of await findDifferingSegments(cluster, observedEtcdState, signal)) {
    // Retract segments only if the change log is certainly wrong. Otherwise the source member may be at fault, or the
    // cluster was restored, which is when restore points are needed most.
    const isChangeLogWrong = hasSameLastRow && scannedContent.verdict.proof === 'proven';
    const reason =
      `the change log from revision ${revisionBeforeSegment + 1} to ${segmentEndRevision} differs from the data in etcd` +
      (isChangeLogWrong
        ? ', so it is no longer used for restore points. Please report this'
        : '. A restore of the cluster or a corrupt member can cause this. If neither applies, do not restore across these revisions, and report this as a bug');
    options.warn?.(reason);
    if (isChangeLogWrong)
      await ignoreObjectError(
        putRetraction(cluster, { etcdCluster: etcd.clusterId!, timeline: etcd.timeline }, [
          revisionBeforeSegment,
          segmentEndRevision + 1,
        ]),
        signal,
      );
    await options.onGap?.({ after: revisionBeforeSegment, reason });
  }
}
