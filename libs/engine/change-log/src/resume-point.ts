import {
  type Cluster,
  findLatestEligibleSnapshot,
  getSnapshotRevisionSpan,
  hashOfRow,
  ignoreObjectError,
  isSnapshotDamaged,
  listClusterObjects,
  mergeCheckpoints,
  planReplay,
  readCheckpoints,
  readDamagedDigests,
  readSegmentsAfterSnapshot,
  readSummary,
  requireCurrentEpoch,
  readSnapshotWithRepairs,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { type RevisionRow } from '@etcd-kloset/mvcc';
import { findLastNonImportedSnapshot } from './find-backup.ts';
import { buildHistoryTail, type HistoryEnd, type HistoryTail, readHistoryEnd } from './history-end.ts';
import { COMPARED_REVISIONS } from './recent-revisions.ts';

/** The last revision that can be restored, from which a follower continues. */
export interface ResumePoint extends HistoryTail {
  readonly timeline: number;
  /** The latest snapshot. */
  readonly snapshot: SnapshotSummary;
  /** The id of the segment that ends at the resume point. */
  readonly previous: string | undefined;
  /** Tests a row against `lastRow`. */
  readonly matchesHash: ((row: RevisionRow) => boolean) | undefined;
  /** The end of the stored history, if it is later than the resume point. That happens after a segment was lost. */
  readonly beyond: HistoryEnd | undefined;
  /**
   * The last revision of the change log, if the revisions after it are neither in the log nor in the latest snapshot. The gap is found
   * only if the log's last segment was stored at most five minutes before that snapshot.
   */
  readonly revisionBeforeGap: number | undefined;
}

/**
 * Finds the last revision that the latest snapshot and the change log after it hold for an etcd cluster.
 *
 * @returns undefined if there is no usable base snapshot
 * @throws KlosetStoreError `key.ended`; StorageError
 */
export async function findResumePoint(
  cluster: Cluster,
  etcdClusterId: string,
  warn: (sentence: string) => void,
): Promise<ResumePoint | undefined> {
  const startTime = new Date();
  const listing = await listClusterObjects(cluster);
  await requireCurrentEpoch(cluster, {
    epochs: listing.markers.epoch,
    begun: startTime,
    now: new Date(),
    warn,
  });
  const latestSnapshot = await findLatestEligibleSnapshot(cluster, listing);
  const snapshot =
    latestSnapshot &&
    (await ignoreObjectError(
      readSnapshotWithRepairs({ ...latestSnapshot, cluster, markers: listing.markers }),
    ));
  if (snapshot?.summary.etcd.clusterId !== etcdClusterId) return undefined;
  const { summary, snapshotMap } = snapshot;
  const corruptDigests = await readDamagedDigests(cluster, listing.notes, () => undefined);
  if (await isSnapshotDamaged(cluster, listing, corruptDigests, summary.id)) return undefined;
  const recentSegments = await readSegmentsAfterSnapshot(cluster, summary);
  const { segments, retractedBy: retractionId } = planReplay(summary, Infinity, recentSegments);
  const lastLoggedRevision = recentSegments.reduce((last, { to }) => Math.max(last, to), 0);
  const hasGap = lastLoggedRevision > 0 && lastLoggedRevision < getSnapshotRevisionSpan(summary).after;
  const timelineNumber = summary.etcd.timeline ?? segments.at(-1)?.timeline ?? 1;
  const historyEnd = await readHistoryEnd(cluster, summary, [], undefined);
  if (retractionId !== undefined || historyEnd?.timeline !== timelineNumber) return undefined;

  const historyTail = buildHistoryTail(segments.at(-1) ?? summary, segments.slice(-COMPARED_REVISIONS));
  const revisionsToCompare = new Set(
    Array.from({ length: COMPARED_REVISIONS }, (_, index) => historyTail.revision - index),
  );
  const tailOverlapsSnapshot =
    summary.encoding === 'rows' && historyTail.revision - COMPARED_REVISIONS < summary.revision;
  const snapshotCheckpoints = tailOverlapsSnapshot
    ? await ignoreObjectError(
        readCheckpoints(cluster, snapshotMap, summary.compactRevision, revisionsToCompare),
      )
    : undefined;
  const { lastRow: lastRowHashAndEpoch } = historyTail;
  return {
    ...historyTail,
    checkpoints: mergeCheckpoints([snapshotCheckpoints ?? new Map(), historyTail.checkpoints]),
    timeline: timelineNumber,
    snapshot: summary,
    previous: segments.at(-1)?.id,
    matchesHash:
      lastRowHashAndEpoch &&
      (({ key, value }) =>
        hashOfRow(
          cluster.ring.rowHashKey(cluster.id, lastRowHashAndEpoch.epoch),
          Buffer.concat([key, value]),
        ) === lastRowHashAndEpoch.hash),
    beyond: historyEnd.revision > historyTail.revision ? historyEnd : undefined,
    revisionBeforeGap: hasGap ? lastLoggedRevision : undefined,
  };
}

/**
 * Finds the end of the stored history of one etcd cluster, even if another cluster has been backed up under the name since.
 *
 * @throws KlosetStoreError `key.ended`, because an old key cannot read the newest objects; StorageError
 */
export async function readLatestHistoryEnd(
  cluster: Cluster,
  etcdClusterId: string,
): Promise<HistoryEnd | undefined> {
  const startTime = new Date();
  const listing = await listClusterObjects(cluster);
  await requireCurrentEpoch(cluster, {
    epochs: listing.markers.epoch,
    begun: startTime,
    now: new Date(),
    warn: () => undefined,
  });
  const latestSnapshot = await findLatestEligibleSnapshot(cluster, listing);
  const summary =
    latestSnapshot &&
    (latestSnapshot.content?.summary ?? (await ignoreObjectError(readSummary(cluster, latestSnapshot.id))));
  const sameClusterBackup =
    summary?.etcd.clusterId === etcdClusterId
      ? summary
      : await findLastNonImportedSnapshot(cluster, listing.snapshots, etcdClusterId);
  return sameClusterBackup && readHistoryEnd(cluster, sameClusterBackup, listing.snapshots, undefined);
}
