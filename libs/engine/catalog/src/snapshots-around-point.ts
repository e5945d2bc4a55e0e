/*
 * Only keys have revisions. Users, roles, alarms and attached files are known only at the time of each snapshot, so a
 * restore must take them from a snapshot before its restore point, even if a later one supplies the keys.
 */
import { getLastRevision, type SnapshotSummary } from '@etcd-kloset/kloset';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { readSnapshotCatalog } from './restore-point-catalog.ts';

/** Each list is in the order of creation, and omits the base snapshot. */
export interface SnapshotsAroundPoint {
  /** The snapshots of the base snapshot's timeline that were taken by the restore point. */
  readonly preceding: readonly SnapshotSummary[];
  /** Like `preceding`, with imported files and earlier timelines, whose state a rollback may have undone. */
  readonly earlier: readonly SnapshotSummary[];
  readonly later: readonly SnapshotSummary[];
}

/**
 * The result does not depend on a requested time, because recovery plans, tickets and printed commands identify a
 * restore point by its base snapshot and its revision.
 *
 * @throws StorageError
 */
export async function listSnapshotsAroundPoint(
  { cluster, summary }: Pick<OpenedSnapshot, 'cluster' | 'summary'>,
  revision: number,
): Promise<SnapshotsAroundPoint> {
  const { intactSnapshots } = await readSnapshotCatalog(cluster);
  const position = intactSnapshots.findIndex(({ id }) => id === summary.id);
  const olderSnapshots =
    position < 0 ? intactSnapshots.filter(({ id }) => id < summary.id) : intactSnapshots.slice(0, position);
  const sharesTimeline = ({ source, etcd }: SnapshotSummary): boolean =>
    source === 'cluster' &&
    etcd.clusterId === summary.etcd.clusterId &&
    etcd.timeline === summary.etcd.timeline;
  // An idle etcd has several snapshots of one revision. The first of them is nearest to the write.
  const firstAtRevision = olderSnapshots.find(
    (each) => sharesTimeline(each) && getLastRevision(each) === revision,
  );
  const isBaseLater = revision < summary.revision;
  const earlier = olderSnapshots.filter(
    (each) =>
      !isBaseLater || !sharesTimeline(each) || getLastRevision(each) < revision || each === firstAtRevision,
  );
  const usedIds = new Set([summary, ...earlier].map(({ id }) => id));
  return {
    preceding: earlier.filter(sharesTimeline),
    earlier,
    later: intactSnapshots.filter(({ id }) => !usedIds.has(id)),
  };
}

export function hasUsersOrRoles({ buckets }: SnapshotSummary): boolean {
  return buckets.some(({ name, rows }) => ['authUsers', 'authRoles'].includes(name) && rows > 0);
}

/** Names the attached files that only one of two snapshots has, or that have different content in them. */
export function listDifferingAttachments(a: SnapshotSummary, b: SnapshotSummary): string[] {
  const copiesByName = Map.groupBy([...a.attachments, ...b.attachments], ({ name }) => name);
  return [...copiesByName]
    .filter(([, [first, second]]) => first!.sha256 !== second?.sha256)
    .map(([name]) => name);
}
