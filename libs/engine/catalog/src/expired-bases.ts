/*
 * Object Lock, or a longer window of `prune`, keeps the change log after retention has stopped listing its base snapshots. A
 * restore falls back on those, so that every stored point stays restorable.
 */
import {
  type Cluster,
  ignoreObjectError,
  isBackdatedId,
  listClusterObjects,
  listSnapshots,
  parseIdTime,
  readSnapshotDecisions,
  MAX_REPLAY_MS,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';

/** The nearest snapshot before a point may be damaged, or may have been taken just after the write. */
const BASES_PER_TIME = 3;

/** Whether a forgotten snapshot may lead to a point that the listed ones reach only slowly, or not at all. */
export function lacksNearBase(base: SnapshotSummary | undefined, time: Date): boolean {
  return base === undefined || +time - Date.parse(base.time) > MAX_REPLAY_MS;
}

/**
 * Reads the last intact snapshots before each time that retention has forgotten. One that an operator has forgotten may be
 * forged, so it is left out.
 *
 * @throws StorageError
 */
export async function readExpiredBases(cluster: Cluster, times: readonly Date[]): Promise<SnapshotSummary[]> {
  const listing = await listClusterObjects(cluster);
  if (listing.markers.forgotten.length === 0) return [];
  const decisions = await ignoreObjectError(readSnapshotDecisions(cluster, listing));
  if (decisions === undefined) return [];
  const isExpired = (id: string): boolean => {
    const entry = decisions.entriesBySnapshot.get(id)?.findLast(({ body }) => body.action === 'forget');
    return decisions.forgottenIds.has(id) && (entry === undefined || entry.body.cause === 'retention');
  };
  const sortedIds = listing.snapshots.filter((id) => !isBackdatedId(id)).sort();
  const nearestIds = times.flatMap((time) =>
    sortedIds.filter((id) => parseIdTime(id) <= time).slice(-BASES_PER_TIME),
  );
  const ids = [...new Set(nearestIds)].filter(isExpired);
  if (ids.length === 0) return [];
  const { snapshots } = await listSnapshots([cluster], 'forgotten', { ...listing, snapshots: ids });
  return snapshots.flatMap(({ summary, late, isIncomplete }) =>
    late === 'after' ||
    isIncomplete ||
    summary.source !== 'cluster' ||
    summary.lastUnambiguousId !== undefined
      ? []
      : summary,
  );
}

/** Inserts older snapshots by their ids. The latest snapshot stays last. */
export function withExpiredBases(
  snapshots: readonly SnapshotSummary[],
  expired: readonly SnapshotSummary[],
): SnapshotSummary[] {
  const result = [...snapshots];
  for (const base of expired) {
    const index = result.findIndex(({ id }) => id > base.id);
    if (index !== -1) result.splice(index, 0, base);
  }
  return result;
}
