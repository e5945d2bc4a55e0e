import { type SnapshotSummary } from '../format/snapshot-summary.ts';

export interface RestoredSnapshot extends Pick<SnapshotSummary, 'restoredTo' | 'lastUnambiguousId'> {
  readonly etcd: Pick<SnapshotSummary['etcd'], 'timeline'>;
}

/**
 * Whether a recorded restore has returned the cluster to this revision of a timeline, or to an earlier point. The record
 * alone is not enough, because a restored file may never be used. A later backup must have found the restored data in etcd.
 */
export function isRolledBackTo(
  snapshots: readonly RestoredSnapshot[],
  timeline: number | undefined,
  revision: number,
): boolean {
  if (timeline === undefined) return false;
  return snapshots.some(({ etcd, restoredTo, lastUnambiguousId }) => {
    if (restoredTo === undefined || lastUnambiguousId !== undefined || (etcd.timeline ?? 0) <= timeline)
      return false;
    // An imported file has no timeline, so only its revision can be compared.
    const restoredTimeline = restoredTo.timeline ?? timeline;
    return restoredTimeline < timeline || (restoredTimeline === timeline && restoredTo.revision <= revision);
  });
}
