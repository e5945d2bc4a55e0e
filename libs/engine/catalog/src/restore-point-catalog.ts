/*
 * The catalog of one cluster: which snapshots count, which of them is `latest`, and which restore points exist.
 *
 * Invariants:
 * - Forgotten snapshots, backdated imports and snapshots written with a revoked key never count. Only a restore may fall back
 *   on a base snapshot that retention has forgotten.
 * - An incomplete snapshot is never `latest`, and never the base of a restore point.
 * - A snapshot that the members contradicted is in no restore range. It can only be named.
 * - Damage that the catalog can know of ends a restore range.
 */
import {
  type Cluster,
  findLatestEligibleSnapshot,
  isBackdatedId,
  isContradicted,
  listClusterObjects,
  listSnapshots,
  readTimelinesAndAllSegments,
  type SnapshotSummary,
  sortByCreation,
  type StoredHistory,
  type UnreadableSnapshot,
  withReadMemo,
} from '@etcd-kloset/kloset';
import { findAmbiguousLatestWarning } from '@etcd-kloset/restore';
import { readChangeLogReports } from './change-log-verification-reports.ts';
import { listChangeLogDamage } from './change-log-damage.ts';
import { findCurrentTimeline, readRecentHistory } from './current-timeline.ts';
import { withExpiredBases } from './expired-bases.ts';
import { describeAbandonedFollower } from './follower-liveness.ts';
import { findKnownDamagedIds } from './known-damage.ts';
import {
  chooseBaseSnapshot,
  listIntactRanges,
  listRestoreRanges,
  type RestoreRange,
} from './restore-ranges.ts';

export interface SnapshotCatalog {
  /** The snapshots that are not forgotten, backdated or written with a revoked key, in the order of their creation. */
  readonly validSnapshots: readonly SnapshotSummary[];
  /** The snapshots in `counting` that have lost no data. The last one is `latest`. */
  readonly intactSnapshots: readonly SnapshotSummary[];
  /** Ids of the snapshots that do not count because their key was revoked. */
  readonly revoked: readonly string[];
  readonly unreadable: readonly UnreadableSnapshot[];
}

/** A range of restorable revisions, with whether it is on the current timeline and how far it is verified. */
export interface RestorePoints extends RestoreRange {
  readonly isCurrentTimeline: boolean;
  /** The newest revision in the range that a backup, a check or a drill has verified against etcd's hashes. */
  readonly verifiedUpTo: number | undefined;
}

export interface RestorePointCatalog extends SnapshotCatalog {
  /** The restorable ranges, sorted by timeline and then by revision. */
  readonly ranges: readonly RestorePoints[];
  readonly history: StoredHistory;
  /** Ids of the snapshots and segments that the ranges leave out, because they are damaged. */
  readonly damaged: ReadonlySet<string>;
  readonly warnings: readonly string[];
}

/** @throws StorageError */
export async function readSnapshotCatalog(cluster: Cluster): Promise<SnapshotCatalog> {
  const listing = await listClusterObjects(cluster);
  const { snapshots, unreadable } = await listSnapshots([cluster], 'kept', listing);
  const eligibleSnapshots = snapshots.filter(
    ({ summary, late: keyRevocationTiming }) => keyRevocationTiming !== 'after' && !isBackdatedId(summary.id),
  );
  const latestSnapshot = await findLatestEligibleSnapshot(cluster, listing);
  const intactSnapshots = sortByCreation(
    eligibleSnapshots.filter(({ isIncomplete }) => !isIncomplete).map(({ summary }) => summary),
    latestSnapshot?.id,
  );
  const incompleteSnapshots = eligibleSnapshots
    .filter(({ isIncomplete }) => isIncomplete)
    .map(({ summary }) => summary);
  return {
    validSnapshots:
      incompleteSnapshots.length === 0 ? intactSnapshots : eligibleSnapshots.map(({ summary }) => summary),
    intactSnapshots,
    revoked: snapshots
      .filter(({ late: keyRevocationTiming }) => keyRevocationTiming === 'after')
      .map(({ summary }) => summary.id),
    unreadable,
  };
}

/**
 * Lists everything that can be restored for a cluster. It needs no owner key.
 *
 * @param sinceRevision lets the result omit the history before this revision, if the cluster has had only one timeline
 * @param expiredBases forgotten snapshots that count too
 * @throws StorageError; the signal's reason
 */
export async function readRestorePoints(
  uncachedCluster: Cluster,
  signal?: AbortSignal,
  sinceRevision = 0,
  expiredBases: readonly SnapshotSummary[] = [],
): Promise<RestorePointCatalog> {
  const cluster = withReadMemo(uncachedCluster);
  const catalog = await readSnapshotCatalog(cluster);
  const latestSnapshot = catalog.intactSnapshots.at(-1);
  const bases = withExpiredBases(catalog.intactSnapshots, expiredBases);
  const history =
    (await readUnbrokenHistorySince(cluster, bases, sinceRevision, signal)) ??
    (await readTimelinesAndAllSegments(cluster, bases, signal));
  const { timelines } = history;
  const currentTimeline = findCurrentTimeline(timelines);
  const damagedIds = await findKnownDamagedIds(cluster, timelines, signal);
  const unusableIds = new Set([...damagedIds, ...bases.filter(isContradicted).map(({ id }) => id)]);
  const hasChangeLog = timelines.some(({ segments }) => segments.length > 0);
  const changeLogReports = hasChangeLog
    ? await readChangeLogReports(cluster, (await listClusterObjects(cluster, signal)).markers.report)
    : [];
  const ranges = timelines
    .flatMap((timeline) => listIntactRanges(timeline, unusableIds))
    .map((range): RestorePoints => {
      // A report may be about segments that a rollback has undone since, or that are damaged now.
      const isHashedRevisionInRange = (revision: number): boolean =>
        range.timeline.segments.some(({ hashes }) => hashes?.some((each) => each.revision === revision)) &&
        revision <= range.to;
      const verifiedRevisions = [
        ...range.snapshots
          .filter(({ proof }) => proof === 'proven')
          .map(({ revision }) => Math.max(1, revision)),
        ...changeLogReports
          .filter(({ snapshot }) => range.snapshots.some(({ id }) => id === snapshot))
          .flatMap(({ verifiedUpTo }) => verifiedUpTo ?? [])
          .filter(isHashedRevisionInRange),
      ];
      return {
        ...range,
        isCurrentTimeline: range.timeline === currentTimeline,
        verifiedUpTo:
          verifiedRevisions.length === 0
            ? undefined
            : Math.min(
                range.to,
                verifiedRevisions.reduce((a, b) => Math.max(a, b)),
              ),
      };
    });
  const ambiguousLatestWarning =
    latestSnapshot && (await findAmbiguousLatestWarning({ cluster, summary: latestSnapshot }));
  const abandonedFollowerWarning = currentTimeline && describeAbandonedFollower(history, currentTimeline);
  const mismatchReasons = changeLogReports.flatMap(({ status, reason }) =>
    status === 'mismatch' ? (reason ?? []) : [],
  );
  return {
    ...catalog,
    ranges,
    history,
    damaged: damagedIds,
    warnings: [
      ...[ambiguousLatestWarning, abandonedFollowerWarning].filter((each) => each !== undefined),
      ...new Set(mismatchReasons),
      ...timelines
        .flatMap((each) => listChangeLogDamage(history, each, each === currentTimeline, damagedIds))
        .map(({ message }) => message),
      ...catalog.intactSnapshots
        .filter(({ id }) => damagedIds.has(id))
        .map(({ id }) => `snapshot ${id} is left out, because an object that it needs is missing or corrupt`),
    ],
  };
}

/**
 * Reads the history from the last snapshot before a revision on.
 *
 * @returns undefined if older snapshots or segments may matter, because of another timeline, a gap or damage
 */
async function readUnbrokenHistorySince(
  cluster: Cluster,
  snapshots: readonly SnapshotSummary[],
  revision: number,
  signal: AbortSignal | undefined,
): Promise<StoredHistory | undefined> {
  const baseIndex = snapshots.findLastIndex((each) => each.revision < revision);
  const isOneTimeline = snapshots.slice(1).every((each, index) => continuesSnapshot(each, snapshots[index]!));
  if (baseIndex < 1 || !isOneTimeline) return undefined;
  const history = await readRecentHistory(
    cluster,
    snapshots.slice(baseIndex),
    () => Promise.resolve(snapshots),
    signal,
  );
  const { timelines } = history;
  if (timelines.length > 1 || (await findKnownDamagedIds(cluster, timelines, signal)).size > 0)
    return undefined;
  return chooseBaseSnapshot(listRestoreRanges(timelines[0]!), revision) && history;
}

function continuesSnapshot(next: SnapshotSummary, previous: SnapshotSummary): boolean {
  return (
    next.lastUnambiguousId === undefined &&
    next.etcd.clusterId === previous.etcd.clusterId &&
    next.etcd.timeline === previous.etcd.timeline &&
    (next.etcd.linkedRevision ?? 0) > 0 &&
    next.revision >= previous.revision
  );
}

/** A timeline in which a revision can be restored. */
export interface RevisionLocation {
  readonly range: RestorePoints;
  readonly base: SnapshotSummary;
}

/** Finds a revision in every timeline. After a rollback, the same number stands for different data in each. */
export function findRevisionInTimelines(
  ranges: readonly RestorePoints[],
  revision: number,
): readonly RevisionLocation[] {
  return ranges.flatMap((range) => {
    const base = chooseBaseSnapshot([range], revision);
    return base === undefined ? [] : [{ range, base }];
  });
}
