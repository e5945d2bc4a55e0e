import { type KeyLoss, MASS_DELETION_LOOKBACK_MS } from '@etcd-kloset/kloset';
import { type MassDeletionEvidence } from './evidence.ts';

/** Reports the loss of most keys between two snapshots as a mass deletion, unless the change log already explains most of it. */
export function listUnloggedDeletions(
  losses: readonly KeyLoss[],
  logged: readonly MassDeletionEvidence[],
): MassDeletionEvidence[] {
  return losses.flatMap(({ before, after, keysBefore, keysAfter, isDeletion, isRestored }) => {
    const deleted = keysBefore - keysAfter;
    const earliestMs = Date.parse(before.time) - MASS_DELETION_LOOKBACK_MS;
    const loggedCount = logged
      .filter((each) => each.revisionBefore < after.revision && Date.parse(each.since) >= earliestMs)
      // An earlier deletion may have continued past the snapshot, but not if it has been undone.
      .filter((each) => each.isRestored !== true || each.revisionBefore >= before.revision)
      .reduce((sum, each) => sum + each.deleted, 0);
    if (!isDeletion || 2 * loggedCount >= deleted) return [];
    return {
      since: after.time,
      deleted,
      kinds: {},
      isMostKeys: true,
      isRestored,
      revisionBefore: before.revision,
      snapshotBefore: before.id,
    };
  });
}
