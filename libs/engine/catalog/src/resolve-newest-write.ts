/* Resolves `latest` and `--time now` to the newest stored write, and refuses them if a later write is known. */
import { formatCountWithNoun } from '@etcd-kloset/errors';
import {
  countDeletedNewerBackups,
  findLostEnd,
  getLastRevision,
  getObservationTimeMs,
  isContradicted,
  parseIdTime,
  readTimelinesAndAllSegments,
  readUndoneEtcdClusters,
  type SnapshotSummary,
  type StoredHistory,
  type Timeline,
} from '@etcd-kloset/kloset';
import { requireUnambiguousLatest } from '@etcd-kloset/restore';
import { holdsLastWriteOf } from './abandoned-etcd.ts';
import { findIntactTimelineEnd, type TimelineEnd } from './change-log-state.ts';
import { findDoubtfulSnapshotIds } from './doubtful-snapshots.ts';
import {
  findCurrentTimeline,
  findNewerImport,
  findNewestSnapshotOrSegment,
  isImportedFileTimeline,
  readRecentHistory,
} from './current-timeline.ts';
import { describeAbandonedFollower, findFollowerLiveness } from './follower-liveness.ts';
import { findKnownDamagedIds } from './known-damage.ts';
import { refuseLatest } from './refuse-latest.ts';
import { type NamedSnapshot, type Resolved } from './resolve-restore-point.ts';
import { readSnapshotCatalog } from './restore-point-catalog.ts';

/**
 * @param hasSkippedSnapshots whether the search for the latest snapshot may have passed over later ones
 * @throws SnapshotOperationError `moment.doubtful`; KlosetStoreError `snapshot.ambiguous`
 */
export async function resolveNewestRestorePoint(
  namedSnapshot: NamedSnapshot,
  hasSkippedSnapshots: boolean,
  signal: AbortSignal | undefined,
): Promise<Resolved> {
  const { cluster, summary, isLatest } = namedSnapshot;
  if (!isLatest) {
    const history = await readRecentHistory(
      cluster,
      [summary],
      () => listIntactAndRequestedSnapshots(namedSnapshot),
      signal,
    );
    const timeline = history.timelines.find(({ snapshots }) =>
      snapshots.some(({ id }) => id === summary.id),
    )!;
    const end = await findIntactTimelineEnd(
      cluster,
      [history, timeline, summary, timeline === findCurrentTimeline(history.timelines)],
      signal,
    );
    return toRestorePoint(end, end.unusable, [], timeline);
  }
  const undoneIds = await findUndoneEtcdClusters(namedSnapshot);
  const listIntactSnapshots = async () => (await readSnapshotCatalog(cluster)).intactSnapshots;
  const readWholeHistory = async (): Promise<StoredHistory> =>
    withoutEtcdClusters(
      await readTimelinesAndAllSegments(cluster, await listIntactSnapshots(), signal),
      undoneIds,
    );
  let history =
    undoneIds.size > 0
      ? await readWholeHistory()
      : await readRecentHistory(
          cluster,
          isVerifiedOrImported(summary)
            ? [summary]
            : selectSinceRevisionWasReached(await listIntactSnapshots(), summary),
          listIntactSnapshots,
          signal,
        );
  if (history.timelines.length === 0 && undoneIds.size > 0)
    throw refuseLatest(
      `the recovery that created the data of snapshot ${summary.id} was undone, and there is no other snapshot`,
      { snapshot: summary.id },
      'that data anyway',
    );
  let timeline = findCurrentTimeline(history.timelines)!;
  const latestSnapshot = timeline.snapshots.at(-1)!;
  if (summary.source === 'cluster' && undoneIds.size === 0) await requireUnambiguousLatest(namedSnapshot);
  if (latestSnapshot.id !== summary.id || summary.source === 'file')
    await requireUnambiguousLatest({ cluster, summary: latestSnapshot });
  if (isImportedFileTimeline(timeline)) requireHighestImport(history, latestSnapshot);
  const importedSnapshot = findNewerImport(history.timelines, timeline);
  if (importedSnapshot !== undefined) {
    const end = {
      base: importedSnapshot,
      revision: importedSnapshot.revision,
      time: new Date(importedSnapshot.time),
    };
    const warning = `the newest stored write is in the imported file ${importedSnapshot.id}. The last backup of the running cluster is ${latestSnapshot.id}`;
    const omission = await describeUnusableSnapshots(
      namedSnapshot,
      end,
      +end.time,
      hasSkippedSnapshots,
      signal,
    );
    return toRestorePoint(end, omission, [warning]);
  }

  let baseSnapshot = latestSnapshot;
  if (
    findDoubtfulSnapshotIds(timeline).has(latestSnapshot.id) ||
    (await findKnownDamagedIds(cluster, [{ ...timeline, snapshots: [latestSnapshot] }], signal)).has(
      latestSnapshot.id,
    )
  ) {
    history = await readWholeHistory();
    timeline = findCurrentTimeline(history.timelines)!;
    const damagedIds = await findKnownDamagedIds(cluster, [timeline], signal);
    const doubtfulIds = findDoubtfulSnapshotIds(timeline);
    const intactSnapshots = timeline.snapshots.filter(({ id }) => !damagedIds.has(id));
    baseSnapshot =
      intactSnapshots.findLast(({ id }) => !doubtfulIds.has(id)) ?? intactSnapshots.at(-1) ?? latestSnapshot;
  }
  const end = await findIntactTimelineEnd(cluster, [history, timeline, baseSnapshot, true], signal);
  const lastSeenMs = getObservationTimeMs(findNewestSnapshotOrSegment(timeline));
  const omission =
    end.revision < getLastRevision(latestSnapshot)
      ? describeUnusableSnapshot(latestSnapshot)
      : (end.unusable ??
        (await describeUnusableSnapshots(
          namedSnapshot,
          end,
          lastSeenMs,
          hasSkippedSnapshots || summary.source === 'file',
          signal,
        )) ??
        (await findLostEnd(cluster, latestSnapshot, signal))?.message);
  return toRestorePoint(
    end,
    omission,
    [
      ...(undoneIds.size > 0
        ? [
            `the latest snapshot, ${summary.id}, is not used, because the recovery that created its data was undone`,
          ]
        : listTimelineWarnings(history, timeline, summary)),
      ...listNewestWriteWarnings(history, timeline, end),
    ],
    timeline,
  );
}

type ReachedWrite = Pick<TimelineEnd, 'base' | 'revision' | 'time'>;

/** Returns no ids unless the latest snapshot is from an undone recovery. The next backup shows by itself that etcd has left it. */
async function findUndoneEtcdClusters({ cluster, summary }: NamedSnapshot): Promise<ReadonlySet<string>> {
  const { clusterId } = summary.etcd;
  if (clusterId === undefined) return new Set();
  const undoneIds = await readUndoneEtcdClusters(cluster, new Date(getObservationTimeMs(summary)));
  return undoneIds.has(clusterId) ? undoneIds : new Set();
}

/** A copied file gets a new time, but a restore lowers the revision too. Without a backup of the cluster, nothing shows which it was. */
function requireHighestImport({ timelines }: StoredHistory, latest: SnapshotSummary): void {
  const highest = timelines
    .flatMap(({ snapshots }) => snapshots)
    .filter(({ lastUnambiguousId }) => lastUnambiguousId === undefined)
    .reduce((found, each) => (each.revision > found.revision ? each : found), latest);
  if (highest !== latest)
    throw refuseLatest(
      `the imported file ${latest.id} has the latest time, but only revision ${latest.revision}. It may be a copy of an old file, because ${highest.id} has revision ${highest.revision}`,
      { snapshot: highest.id },
      'the higher revision',
    );
}

function withoutEtcdClusters(history: StoredHistory, ids: ReadonlySet<string>): StoredHistory {
  return {
    ...history,
    timelines: history.timelines.filter(({ snapshots }) => !ids.has(snapshots[0]!.etcd.clusterId ?? '')),
    segments: history.segments.filter(({ etcdCluster }) => !ids.has(etcdCluster)),
  };
}

function isVerifiedOrImported({ proof, source }: SnapshotSummary): boolean {
  return proof === 'proven' || source === 'file';
}

/**
 * An unverified snapshot may be from a member that was cut off, so the store may have had later writes long before it. They follow
 * the last snapshot that is below its revision.
 */
function selectSinceRevisionWasReached(
  snapshots: readonly SnapshotSummary[],
  latest: SnapshotSummary,
): readonly SnapshotSummary[] {
  const { clusterId, timeline } = latest.etcd;
  const index = snapshots.findIndex(
    ({ etcd, revision }) =>
      etcd.clusterId === clusterId && etcd.timeline === timeline && revision >= latest.revision,
  );
  return index === -1 ? [latest] : snapshots.slice(Math.max(0, index - 1));
}

function describeUnusableSnapshot(snapshot: SnapshotSummary): string {
  const reason = isContradicted(snapshot)
    ? (snapshot.proofReason ?? 'the members contradicted it')
    : 'an object that it needs is missing or corrupt';
  return `snapshot ${snapshot.id} has revision ${snapshot.revision}, but ${reason}`;
}

/**
 * Looks for backups that the timelines do not show, and that may have later writes: deleted, unreadable and incomplete ones.
 *
 * @param lastSeenMs when etcd was last seen in the state that `end` restores
 */
async function describeUnusableSnapshots(
  { cluster, summary }: NamedSnapshot,
  end: ReachedWrite,
  lastSeenMs: number,
  hasSkippedSnapshots: boolean,
  signal: AbortSignal | undefined,
): Promise<string | undefined> {
  const deletedCount = await countDeletedNewerBackups(cluster, summary.id, signal, true);
  if (deletedCount > 0)
    return `someone has deleted newer backups of this cluster (${formatCountWithNoun(deletedCount, 'object')}). The bucket still has their older versions, which \`etcd-kloset check --undelete\` restores`;
  if (!hasSkippedSnapshots) return undefined;
  const { validSnapshots, intactSnapshots, unreadable } = await readSnapshotCatalog(cluster);
  const isLater = ({ id }: { readonly id: string }): boolean =>
    +parseIdTime(id) >= lastSeenMs && id > end.base.id;
  const unreadableSnapshot = unreadable.findLast(isLater);
  if (unreadableSnapshot !== undefined)
    return `the record of snapshot ${unreadableSnapshot.id} cannot be read`;
  const { clusterId, timeline } = end.base.etcd;
  const incompleteSnapshot = validSnapshots.findLast(
    (each) =>
      !intactSnapshots.includes(each) &&
      (each.etcd.clusterId === clusterId && each.etcd.timeline === timeline
        ? each.revision > end.revision
        : isLater(each)),
  );
  return incompleteSnapshot && describeUnusableSnapshot(incompleteSnapshot);
}

/** Returns the intact snapshots together with the named one, which may be forgotten or incomplete. */
export async function listIntactAndRequestedSnapshots({
  cluster,
  summary,
}: NamedSnapshot): Promise<readonly SnapshotSummary[]> {
  const { intactSnapshots } = await readSnapshotCatalog(cluster);
  return intactSnapshots.some(({ id }) => id === summary.id)
    ? intactSnapshots
    : [...intactSnapshots, summary].sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** @param latest the snapshot that `latest` means */
function* listTimelineWarnings(
  history: StoredHistory,
  timeline: Timeline,
  latest: SnapshotSummary,
): Generator<string> {
  const abandonedFollowerWarning = describeAbandonedFollower(history, timeline);
  if (abandonedFollowerWarning !== undefined) yield abandonedFollowerWarning;
  if (latest.source === 'cluster' && !holdsLastWriteOf(timeline, latest))
    yield `the latest snapshot, ${latest.id}, is not used, because etcd was seen on timeline ${timeline.number} after it. If that snapshot has the data that you want, name it`;
}

function* listNewestWriteWarnings(
  { timelines }: StoredHistory,
  timeline: Timeline,
  end: TimelineEnd,
): Generator<string> {
  const newestSnapshotOrSegment = findNewestSnapshotOrSegment(timeline);
  if (end.revision > getLastRevision(newestSnapshotOrSegment))
    yield `etcd was last seen at revision ${getLastRevision(newestSnapshotOrSegment)}. The later revisions up to ${end.revision} may have been undone since`;
  const importedSnapshot = timelines.findLast(isImportedFileTimeline)?.snapshots[0];
  if (
    importedSnapshot !== undefined &&
    !isImportedFileTimeline(timeline) &&
    getObservationTimeMs(importedSnapshot) > getObservationTimeMs(newestSnapshotOrSegment) &&
    getLastRevision(importedSnapshot) !== end.revision
  )
    yield `the imported file ${importedSnapshot.id} has a later time, but nothing shows that it has newer writes. Name it to restore it`;
}

/** @param omission why later writes cannot be restored */
function toRestorePoint(
  { base, revision, time }: ReachedWrite,
  omission: string | undefined,
  warnings: readonly string[],
  timeline?: Timeline,
): Resolved {
  const point = { snapshot: base.id, revision: revision > getLastRevision(base) ? revision : undefined };
  if (omission !== undefined)
    throw refuseLatest(
      `the writes after revision ${revision} cannot be restored: ${omission}`,
      point,
      `the older state of ${time.toISOString()}`,
    );
  const upToDateAt = timeline && findFollowerLiveness(timeline.segments)?.upToDateAt;
  // A follower that was still catching up has not recorded the time of its last write as up to date.
  const followerSeenAt = upToDateAt && point.revision !== undefined && upToDateAt < time ? time : upToDateAt;
  return { ...point, at: { revision, written: time, next: undefined, followerSeenAt }, warnings };
}
