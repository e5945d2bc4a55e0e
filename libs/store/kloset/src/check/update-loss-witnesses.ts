import { isStorageError } from '@etcd-kloset/storage';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { listLostObjects, putLossWitness, selectAfterEnd } from './lost-objects.ts';
import { ignoreObjectError } from '../errors.ts';
import { lossWitnessName } from '../format/object-names.ts';
import { deleteUnlessLocked } from '../store/replace-object.ts';
import { type ClusterCheck } from './cluster-check-state.ts';

/**
 * Writes a witness for each loss that a check has found, and deletes those whose data is stored again or has expired. A
 * failed write only causes a warning.
 *
 * @param lostSegmentIds undefined if the check has not searched the whole change log for losses
 */
export async function updateLossWitnesses(
  { listing, options: { note, signal }, report }: ClusterCheck,
  cluster: Cluster,
  lostSnapshotId: string | undefined,
  lostSegmentIds: readonly string[] | undefined,
): Promise<void> {
  const lostIds = [lostSnapshotId ?? [], lostSegmentIds ?? []].flat();
  const otherLosses = listLostObjects(listing).filter(({ id }) => !lostIds.includes(id));
  // A copy or a repair has written these witnesses, and nothing else shows their losses.
  const lostEnds = await selectAfterEnd(cluster, listing.snapshots.at(-1), otherLosses, signal);
  for (const { message } of lostEnds)
    report.warnings.push(`\`latest\` of cluster ${cluster.id} is refused until its next backup: ${message}`);
  if (note === false) return;
  try {
    for (const id of lostIds) if (!listing.lossWitnesses.has(id)) await putLossWitness(cluster, id);
  } catch (error) {
    if (!isStorageError(error)) throw error;
    report.warnings.push(`the loss could not be recorded, so a copy will not report it: ${error.message}`);
  }
  for (const loss of lostSegmentIds === undefined ? [] : otherLosses)
    if (!lostEnds.includes(loss))
      await ignoreObjectError(
        deleteUnlessLocked(cluster.store, lossWitnessName(cluster.id, loss.id), signal),
      );
}
