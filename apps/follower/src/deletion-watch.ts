import {
  findMassDeletionsInActivity,
  hasNamespaceDeletion,
  MASS_DELETION_HISTORY_MS,
  type MassDeletionPolicy,
  type SegmentActivity,
} from '@etcd-kloset/kloset';

/**
 * Returns a test for whether a stored segment may belong to a mass deletion. The API then reads the cluster at once, and
 * decides by the stored policy.
 */
export function createDeletionWatch(
  getPolicy: () => MassDeletionPolicy,
): (activity?: readonly SegmentActivity[]) => boolean {
  let recent: SegmentActivity[] = [];
  return (activity = []) => {
    const firstMinute = (Date.now() - MASS_DELETION_HISTORY_MS) / 60_000;
    recent = [
      ...recent.filter(({ minute }) => minute >= firstMinute),
      ...activity.filter(({ deleted, groups }) => deleted > 0 || groups !== undefined),
    ];
    const deletion = activity.find(({ deleted }) => deleted > 0);
    if (deletion === undefined) return false;
    return (
      activity.some(hasNamespaceDeletion) ||
      findMassDeletionsInActivity(recent, [], { ...getPolicy(), minPercent: 0 }).some(
        ({ until }) => +until > deletion.minute * 60_000,
      )
    );
  };
}
