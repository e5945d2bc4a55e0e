import {
  createWriteTimeLookup,
  listRestoreRanges,
  type RestorePoint,
  type RestorePointCatalog,
} from '@etcd-kloset/catalog';
import { readIncompleteMarker, readSummary } from '@etcd-kloset/kloset';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { determineVerificationStatus } from '@etcd-kloset/restore';

export interface RestorePointPreview {
  readonly revision: number;
  /** The revision had been written by this time. */
  readonly time: Date;
  readonly isSnapshot: boolean;
  readonly verified: boolean;
  readonly warnings: readonly string[];
}

/**
 * Describes a restore point without the owner key. Up to the base snapshot's revision, its verification is that of `planRestore`. A
 * later revision cannot be replayed without the key, so it counts as verified only if the store has recorded its verification.
 *
 * @throws SnapshotOperationError `moment.none` for a revision that cannot be restored; KlosetStoreError; StorageError
 */
export async function previewRestorePoint(
  point: RestorePoint,
  readCatalog: () => Promise<RestorePointCatalog>,
): Promise<RestorePointPreview> {
  const { cluster, snapshot, warnings } = point;
  const summary = await readSummary(cluster, snapshot);
  const { revision = summary.revision } = point;
  const loss = await readIncompleteMarker(cluster, snapshot);
  const isBaseVerified = (await determineVerificationStatus({ summary, loss })).status === 'verified';
  if (revision === summary.revision)
    return { revision, time: new Date(summary.time), isSnapshot: true, verified: isBaseVerified, warnings };

  const { ranges: restorableRanges, history, damaged: damagedSnapshotIds } = await readCatalog();
  // A point on a damaged snapshot is resolved like that snapshot itself, so that its restore plan can name the damage.
  const candidateRevisionRanges = damagedSnapshotIds.has(snapshot)
    ? history.timelines.flatMap(listRestoreRanges).map((each) => ({ ...each, verifiedUpTo: undefined }))
    : restorableRanges;
  const range = candidateRevisionRanges.find(
    ({ from, to, snapshots }) =>
      from <= revision && revision <= to && snapshots.some(({ id }) => id === snapshot),
  );
  if (range === undefined) {
    const message = `Revision ${revision} of ${summary.cluster} cannot be restored from snapshot ${snapshot}.`;
    throw new SnapshotOperationError('moment.none', message, {
      advice: 'Choose a snapshot, or a point that the change log covers.',
    });
  }
  return {
    revision,
    time: point.at?.written ?? createWriteTimeLookup(range.timeline)(revision)!.time,
    isSnapshot: false,
    verified: revision < summary.revision ? isBaseVerified : revision <= (range.verifiedUpTo ?? 0),
    warnings,
  };
}
