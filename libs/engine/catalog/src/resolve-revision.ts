/*
 * Resolves `latest --revision N`. After a rollback, the same revision number refers to different data in each timeline,
 * and `latest` means the current timeline.
 */
import {
  createReplayPlanner,
  getLastRevision,
  ignoreObjectError,
  parseIdTime,
  readSegmentOutlines,
  type SnapshotSummary,
  type Timeline,
} from '@etcd-kloset/kloset';
import { listChangeLogDamage } from './change-log-damage.ts';
import { sharesClusterIdOrPeerUrl } from '@etcd-kloset/change-log';
import { SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { findAmbiguousLatestWarning, requireUnambiguousLatest } from '@etcd-kloset/restore';
import {
  describeUncertainTimelineOrder,
  findCurrentTimeline,
  findNewerSegmentsWithoutBase,
  findNewestSnapshotOrSegment,
  getHighestRevision,
  isImportedFileTimeline,
} from './current-timeline.ts';
import { lacksNearBase, readExpiredBases } from './expired-bases.ts';
import { type NamedSnapshot, type Resolved } from './resolve-restore-point.ts';
import {
  findRevisionInTimelines,
  readRestorePoints,
  type RestorePointCatalog,
  type RevisionLocation,
} from './restore-point-catalog.ts';
import { getRangeEndTime } from './restore-ranges.ts';

/** Includes the forgotten base snapshots if the listed ones lead to the revision only slowly, or not at all. */
async function readRestorePointsForRevision(
  { cluster, summary }: NamedSnapshot,
  revision: number,
  signal: AbortSignal | undefined,
): Promise<RestorePointCatalog> {
  const listed = await readRestorePoints(cluster, signal, revision);
  if (revision >= summary.revision) return listed;
  const [location] = findRevisionInTimelines(listed.ranges, revision).slice(-1);
  const segments =
    location?.range.timeline.segments ??
    (await ignoreObjectError(readSegmentOutlines(cluster, new Date(1), signal), signal)) ??
    [];
  const times = segments.flatMap(({ id, after, to }) =>
    after < revision && revision <= to ? parseIdTime(id) : [],
  );
  if (!times.some((time) => lacksNearBase(location?.base, time))) return listed;
  const expiredBases = await readExpiredBases(cluster, times);
  if (expiredBases.length === 0) return listed;
  const all = await readRestorePoints(cluster, signal, 0, expiredBases);
  return findRevisionInTimelines(all.ranges, revision).length > 0 ? all : listed;
}

export async function resolveRestorePointAtRevision(
  namedSnapshot: NamedSnapshot,
  revision: number,
  signal: AbortSignal | undefined,
): Promise<Resolved> {
  const { cluster, summary } = namedSnapshot;
  const { ranges, history } = await readRestorePointsForRevision(namedSnapshot, revision, signal);
  const currentTimeline = findCurrentTimeline(history.timelines)!;
  const latestSnapshot = currentTimeline.snapshots.at(-1)!;
  const revisionLocations = findRevisionInTimelines(ranges, revision);
  const currentTimelineMatch = revisionLocations.find(({ range }) => range.isCurrentTimeline);
  const earlierTimelineMatches = revisionLocations.filter(
    (each) => each !== currentTimelineMatch && !isImportedFileTimeline(each.range.timeline),
  );
  const toResolvedPoint = (base: SnapshotSummary, warnings: readonly string[]): Resolved => ({
    snapshot: base.id,
    revision,
    at: undefined,
    warnings,
  });

  const ambiguousSnapshot = [summary, latestSnapshot].find(
    (each) => each.lastUnambiguousId !== undefined && (each.source === 'cluster' || each === latestSnapshot),
  );
  if (ambiguousSnapshot !== undefined) {
    // A revision that only the history before a data loss has reached is not ambiguous.
    const matchBeforeDataLoss = revisionLocations.find(({ range }) =>
      range.timeline.snapshots.some(({ id }) => id === ambiguousSnapshot.lastUnambiguousId),
    );
    const competingTimelines = history.timelines.filter(({ snapshots }) =>
      snapshots.some(({ lastUnambiguousId }) => lastUnambiguousId === ambiguousSnapshot.lastUnambiguousId),
    );
    if (
      matchBeforeDataLoss === undefined ||
      competingTimelines.some((each) => getHighestRevision(each) >= revision)
    )
      await requireUnambiguousLatest({ cluster, summary: ambiguousSnapshot });
    return toResolvedPoint(matchBeforeDataLoss!.base, [
      (await findAmbiguousLatestWarning({ cluster, summary: ambiguousSnapshot }))!,
    ]);
  }

  // The current timeline may share its beginning with an earlier one. Its first snapshot records in `linkedRevision` up to which
  // revision its rows matched the stored history, so its parent snapshot can serve those revisions.
  const {
    parent,
    etcd: { linkedRevision = 0 },
  } = currentTimeline.snapshots[0]!;
  const sharedHistoryMatch = earlierTimelineMatches.find(({ range }) =>
    range.snapshots.some((each) => each.id === parent && revision <= Math.min(each.revision, linkedRevision)),
  );
  if (currentTimelineMatch === undefined && sharedHistoryMatch !== undefined)
    return toResolvedPoint(sharedHistoryMatch.base, [
      `revision ${revision} is taken from snapshot ${sharedHistoryMatch.base.id} of an earlier timeline, which the current timeline continues`,
    ]);

  // A backup of another cluster under the same name also starts a timeline, and this store may not hold that backup.
  const timelineStartSnapshots = history.timelines
    .filter((each) => !isImportedFileTimeline(each))
    .map(({ snapshots }) => snapshots[0]!);
  const timelineNumbers = new Set(timelineStartSnapshots.map(({ etcd }) => etcd.timeline ?? 1));
  const areTimelinesFromRollbacks =
    timelineNumbers.size > Math.max(...timelineNumbers) - Math.min(...timelineNumbers) &&
    timelineStartSnapshots.every((each) => sharesClusterIdOrPeerUrl(each, latestSnapshot));
  // In version 0.2, a higher timeline number on an older snapshot means that the snapshot times contradict the order of
  // the rollbacks.
  const isCurrentTimelineCertain =
    latestSnapshot.etcd.linkedRevision !== undefined ||
    !earlierTimelineMatches.some(
      ({ base: { etcd } }) =>
        etcd.clusterId === latestSnapshot.etcd.clusterId &&
        (etcd.timeline ?? 0) > (latestSnapshot.etcd.timeline ?? Infinity),
    );
  if (
    earlierTimelineMatches.length > 0 &&
    (currentTimelineMatch === undefined || !isCurrentTimelineCertain)
  ) {
    throw new SnapshotOperationError(
      'moment.ambiguous',
      currentTimelineMatch === undefined
        ? `revision ${revision} cannot be restored in the current timeline; it exists only in ${areTimelinesFromRollbacks ? 'the history before a rollback' : 'another timeline'}`
        : `revision ${revision} exists in several timelines, and it is not certain which one is current`,
      {
        advice: `Name the snapshot instead of latest: ${formatTimelineChoices(revisionLocations)}.`,
        context: { revision, snapshots: revisionLocations.map(({ base }) => base.id).join(' ') },
      },
    );
  }
  const importedFileMatch =
    currentTimelineMatch === undefined
      ? revisionLocations.findLast(({ base }) => base.lastUnambiguousId === undefined)
      : undefined;
  if (importedFileMatch !== undefined)
    return toResolvedPoint(importedFileMatch.base, [
      `revision ${revision} is taken from the imported file ${importedFileMatch.base.id}. Nothing links that file to the latest snapshot`,
    ]);

  const ignoredPart = listChangeLogDamage(history, currentTimeline, true, new Set()).find(
    ({ kind, after, to = Infinity }) => kind === 'revoked-key' && after < revision && revision <= to,
  );
  if (currentTimelineMatch === undefined && ignoredPart !== undefined)
    throw new SnapshotOperationError(
      'moment.ahead',
      `revision ${revision} cannot be restored, because ${ignoredPart.message}`,
      { context: { revision } },
    );

  const warnings: string[] = [];
  if (earlierTimelineMatches.length > 0)
    warnings.push(
      `revision ${revision} is taken from the current timeline. For the data from ${areTimelinesFromRollbacks ? 'before the rollback' : 'another timeline'}, name snapshot ${formatTimelineChoices(earlierTimelineMatches)}`,
    );
  const snapshotAfterHistoryGap =
    currentTimelineMatch && findSnapshotAfterHistoryGap(currentTimeline, revision);
  if (snapshotAfterHistoryGap !== undefined)
    warnings.push(
      `the store has a gap between revision ${revision} and snapshot ${snapshotAfterHistoryGap.id}, so it cannot show that no restore has undone that revision since`,
    );
  const timelineOrderWarning = describeUncertainTimelineOrder(history, currentTimeline);
  if (timelineOrderWarning !== undefined) warnings.push(timelineOrderWarning);
  const newestSnapshotOrSegment = findNewestSnapshotOrSegment(currentTimeline);
  if (findNewerSegmentsWithoutBase(history, currentTimeline).length > 0)
    warnings.push(
      'the newest changes belong to a timeline that has no snapshot, so this revision is taken from an earlier one',
    );
  else if (currentTimelineMatch !== undefined && revision > getLastRevision(newestSnapshotOrSegment))
    warnings.push(
      `etcd was last seen at revision ${getLastRevision(newestSnapshotOrSegment)}. Revision ${revision} may have been undone since`,
    );
  // If no range has the revision, opening the nearest snapshot explains which revisions are missing.
  const nearestSnapshot = currentTimeline.snapshots.findLast(
    (each) => Math.max(1, each.compactRevision) <= revision,
  );
  return toResolvedPoint(currentTimelineMatch?.base ?? nearestSnapshot ?? latestSnapshot, warnings);
}

function formatTimelineChoices(locations: readonly RevisionLocation[]): string {
  return locations
    .map(
      ({ range, base }) =>
        `${base.id} (timeline ${range.timeline.number}, which ends at ${getRangeEndTime(range)})`,
    )
    .join(' or ');
}

/** Returns the first snapshot after a revision that no stored rows connect with that revision. */
function findSnapshotAfterHistoryGap(
  { snapshots, segments }: Timeline,
  revision: number,
): SnapshotSummary | undefined {
  const planReplay = createReplayPlanner(segments);
  let reachedRevision = 0;
  for (const [index, snapshot] of snapshots.entries()) {
    const { compactRevision, etcd } = snapshot;
    const continuesStoredHistory =
      reachedRevision > compactRevision ||
      reachedRevision >= getLastRevision(snapshot) ||
      (etcd.linkedRevision ?? 0) >= reachedRevision;
    if (revision < compactRevision && revision <= reachedRevision && !continuesStoredHistory) return snapshot;
    reachedRevision = Math.max(
      reachedRevision,
      planReplay(snapshot, snapshots[index + 1]?.revision ?? Infinity).reachedRevision,
    );
  }
  return undefined;
}
