/*
 * Recognises that etcd lost its data, as opposed to another cluster using the name.
 *
 * On kubeadm, a member without its data directory starts empty, and the follower backs that up within seconds. The backup records in
 * `lastUnambiguousId` that it shares no data with the snapshot before. If both come from the same etcd, the data was lost.
 */
import { suggestCommand } from '@etcd-kloset/errors';
import {
  type Cluster,
  getLastWriteTime,
  listClusterObjects,
  getObservationTimeMs,
  planReplay,
  readSegmentsAfterSnapshot,
  type SegmentOutline,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { findFirstMatchingSummary, findLastBackupBeforeLoss } from './find-backup.ts';

export interface DataLoss {
  /** The first snapshot after the loss, and when it was taken. */
  readonly snapshot: string;
  readonly detectedAt: Date;
  /** The last stored write before the loss, and the snapshot from which it is restored. */
  readonly lastWrite: { readonly snapshot: string; readonly revision: number; readonly time: Date };
  readonly message: string;
  readonly advice: string;
}

/**
 * Returns the data loss that precedes a snapshot, unless the data had been restored or an operator had confirmed the loss. It
 * needs no owner key, and no request for an ordinary snapshot.
 *
 * @throws StorageError; the signal's reason
 */
export async function findDataLoss(
  cluster: Cluster,
  summary: SnapshotSummary,
  signal?: AbortSignal,
): Promise<DataLoss | undefined> {
  const { lastUnambiguousId, cluster: name } = summary;
  if (lastUnambiguousId === undefined) return undefined;
  const { snapshots: snapshotIds } = await listClusterObjects(cluster, signal);
  const findFirstMatchingSnapshot = (ids: readonly string[], matches: (each: SnapshotSummary) => boolean) =>
    findFirstMatchingSummary(cluster, ids, matches, signal);
  const backupBeforeLoss = await findLastBackupBeforeLoss(
    cluster,
    snapshotIds.filter((id) => id < summary.id || id <= lastUnambiguousId),
    lastUnambiguousId,
    signal,
  );
  // An imported file does not say which etcd wrote it, so the last live backup before the file is compared instead.
  const lastNonImportedSnapshot =
    summary.source === 'cluster'
      ? summary
      : await findFirstMatchingSnapshot(
          snapshotIds.filter((id) => id > lastUnambiguousId && id < summary.id).reverse(),
          (each) => each.source === 'cluster',
        );
  if (
    backupBeforeLoss === undefined ||
    lastNonImportedSnapshot?.lastUnambiguousId !== lastUnambiguousId ||
    !sharesClusterIdOrPeerUrl(backupBeforeLoss, lastNonImportedSnapshot)
  )
    return undefined;
  const isAfterLoss = (each: SnapshotSummary): boolean =>
    each.lastUnambiguousId === lastUnambiguousId && sharesClusterIdOrPeerUrl(backupBeforeLoss, each);
  const firstBackupAfterLoss =
    (await findFirstMatchingSnapshot(
      snapshotIds.filter((id) => id > lastUnambiguousId),
      isAfterLoss,
    )) ?? lastNonImportedSnapshot;

  const { segments, reachedRevision } = planReplay(
    backupBeforeLoss,
    Infinity,
    await readSegmentsAfterSnapshot(cluster, backupBeforeLoss, signal),
  );
  const lastWriteTime =
    segments.length === 0 ? new Date(backupBeforeLoss.time) : estimateLastWriteTime(segments.at(-1)!);
  const recoverCommand = suggestCommand('recover', [backupBeforeLoss.id], { cluster: name, time: 'now' });
  return {
    snapshot: firstBackupAfterLoss.id,
    detectedAt: new Date(firstBackupAfterLoss.time),
    lastWrite: { snapshot: backupBeforeLoss.id, revision: reachedRevision, time: lastWriteTime },
    message:
      `etcd lost its data: ${name} was at revision ${reachedRevision} at ${lastWriteTime.toISOString()}, ` +
      `and had started again without that data by ${firstBackupAfterLoss.time}`,
    advice:
      `To recover the last write before the loss, run \`${recoverCommand}\` with your other options. ` +
      `If ${name} was rebuilt on purpose, run \`etcd-kloset confirm\`, and take a backup.`,
  };
}

/** A paused follower receives the last writes only after the loss. Its last contact with etcd is then nearer to their time. */
function estimateLastWriteTime(segment: SegmentOutline): Date {
  const receivedAt = getLastWriteTime(segment);
  return segment.writeTimes === ''
    ? new Date(Math.min(+receivedAt, getObservationTimeMs(segment)))
    : receivedAt;
}

/**
 * Compares peer URLs as well as cluster ids. A restore can change the cluster id, and losing the data then changes it
 * back, but the members keep their addresses.
 */
export function sharesClusterIdOrPeerUrl(
  { etcd: a }: Pick<SnapshotSummary, 'etcd'>,
  { etcd: b }: Pick<SnapshotSummary, 'etcd'>,
): boolean {
  const peerUrls = new Set(a.members.flatMap((member) => member.peerUrls));
  return (
    b.clusterId !== undefined &&
    (a.clusterId === b.clusterId ||
      b.members.some((member) => member.peerUrls.some((url) => peerUrls.has(url))))
  );
}
