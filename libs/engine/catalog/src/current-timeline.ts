/*
 * Decides which timeline the cluster is on, and reads as little of the history as a question needs.
 *
 * Invariant: the current timeline is the one that a backup or a follower most recently observed in etcd. An imported
 * file never displaces it, because nothing links a file to the cluster. Nor does a follower of an abandoned etcd, or a
 * snapshot or segment that a wrong clock has dated too late.
 */
import {
  type Cluster,
  compareByObservationTime,
  findMisdatedSnapshots,
  type HistoryPiece,
  isDatedInFuture,
  isSupersededBy,
  recordsEtcdHistory,
  getLastRevision,
  getObservationTimeMs,
  readTimelinesAndAllSegments,
  type SegmentOutline,
  type SnapshotSummary,
  type StoredHistory,
  type Timeline,
} from '@etcd-kloset/kloset';
import { findAbandonedSegments } from './abandoned-etcd.ts';

export function isImportedFileTimeline({ snapshots }: Pick<Timeline, 'snapshots'>): boolean {
  return snapshots[0]!.etcd.clusterId === undefined;
}

/** Returns the snapshots of a timeline, and its segments except retractions and records of losses. */
export function listSnapshotsAndSegments({ snapshots, segments }: Timeline): HistoryPiece[] {
  return [...snapshots, ...segments.filter(recordsEtcdHistory)];
}

export function findNewestSnapshotOrSegment(timeline: Timeline): HistoryPiece {
  const misdated: ReadonlySet<HistoryPiece> = findMisdatedSnapshots(timeline.snapshots);
  const pieces = listSnapshotsAndSegments(timeline);
  const datedPieces = pieces.filter((each) => !misdated.has(each));
  return (datedPieces.length > 0 ? datedPieces : pieces).reduce((newest, each) =>
    compareByObservationTime(each, newest) > 0 ? each : newest,
  );
}

export function getHighestRevision(timeline: Timeline): number {
  return listSnapshotsAndSegments(timeline).reduce(
    (highest, each) => Math.max(highest, getLastRevision(each)),
    0,
  );
}

/**
 * Returns the pieces that would make an old timeline look like the current one: those from a follower that still watched an
 * abandoned etcd, and those that a wrong clock has dated in the future or after the start of a later timeline.
 */
export function findMisleadingPieces(timelines: readonly Timeline[]): ReadonlySet<HistoryPiece> {
  const future = timelines.flatMap(({ segments }) => segments.filter(isDatedInFuture));
  const superseded = timelines
    .flatMap(({ snapshots }) =>
      snapshots.filter(({ etcd }) => etcd.supersedesUntilMs !== undefined).slice(0, 1),
    )
    .flatMap((later) =>
      timelines.flatMap(listSnapshotsAndSegments).filter((each) => isSupersededBy(each, later)),
    );
  return new Set([...findAbandonedSegments(timelines), ...future, ...superseded]);
}

/** @returns the last import if no snapshot was taken from a running cluster */
export function findCurrentTimeline(timelines: readonly Timeline[]): Timeline | undefined {
  const misleading = findMisleadingPieces(timelines);
  const nonImportedTimelines = timelines
    .filter((each) => !isImportedFileTimeline(each) && !each.snapshots.every((one) => misleading.has(one)))
    .map((timeline) => ({
      timeline,
      newest: findNewestSnapshotOrSegment({
        ...timeline,
        snapshots: timeline.snapshots.filter((each) => !misleading.has(each)),
        segments: timeline.segments.filter((each) => !misleading.has(each)),
      }),
    }));
  // Version 0.1 recorded nothing that could reveal a wrong clock, so its timelines keep the order of their snapshots
  // and are not sorted by time.
  const shouldSortByTime = nonImportedTimelines.some(
    ({ timeline }) => timeline.snapshots.at(-1)!.etcd.timeline !== undefined,
  );
  if (shouldSortByTime) nonImportedTimelines.sort((a, b) => compareByObservationTime(a.newest, b.newest));
  return nonImportedTimelines.at(-1)?.timeline ?? timelines.at(-1);
}

/** Returns the imported file that is newer than everything else, both by its time and by its revision. */
export function findNewerImport(
  timelines: readonly Timeline[],
  current: Timeline,
): SnapshotSummary | undefined {
  const importedSnapshot = timelines.findLast(isImportedFileTimeline)?.snapshots[0];
  if (
    importedSnapshot === undefined ||
    isImportedFileTimeline(current) ||
    importedSnapshot.lastUnambiguousId !== undefined
  )
    return undefined;
  const isImportNewerByTime =
    getObservationTimeMs(importedSnapshot) > getObservationTimeMs(findNewestSnapshotOrSegment(current));
  return isImportNewerByTime &&
    timelines.every(
      (each) => isImportedFileTimeline(each) || getHighestRevision(each) < importedSnapshot.revision,
    )
    ? importedSnapshot
    : undefined;
}

/** Returns the segments that belong to no timeline, because their base snapshot is gone. */
export function findSegmentsWithoutBase({ timelines, segments }: StoredHistory): StoredHistory['segments'] {
  const segmentsOnTimelines = new Set(timelines.flatMap((timeline) => timeline.segments));
  return segments.filter((each) => !segmentsOnTimelines.has(each) && recordsEtcdHistory(each));
}

/**
 * Returns the segments whose base snapshot is gone, and that may hold newer writes than the timeline. An imported file may be dated by
 * its import, although its data is older. For an import, a segment with a higher revision therefore also counts as newer.
 */
export function findNewerSegmentsWithoutBase(
  history: StoredHistory,
  timeline: Timeline,
): StoredHistory['segments'] {
  const newestSnapshotOrSegment = findNewestSnapshotOrSegment(timeline);
  return findSegmentsWithoutBase(history).filter(
    (each) =>
      getObservationTimeMs(each) > getObservationTimeMs(newestSnapshotOrSegment) ||
      (isImportedFileTimeline(timeline) && each.to > getLastRevision(newestSnapshotOrSegment)),
  );
}

/**
 * Explains why a timeline that seems current may not be. A follower whose machine was suspended or reverted knows only that it received
 * its changes between its last upload and its next connection.
 */
export function describeUncertainTimelineOrder(
  { segments }: StoredHistory,
  timeline: Timeline,
): string | undefined {
  const lastObservedAtMs = getObservationTimeMs(findNewestSnapshotOrSegment(timeline));
  const possiblyNewerSegments = segments.filter(
    (each) =>
      getObservationTimeMs(each) <= lastObservedAtMs &&
      lastObservedAtMs < (each.connectedAt ?? 0) &&
      !isDatedInFuture(each) &&
      !timeline.snapshots.some((snapshot) => isSupersededBy(each, snapshot)),
  );
  return possiblyNewerSegments.every((each) => timeline.segments.includes(each))
    ? undefined
    : 'a follower whose clock had stopped has stored changes of another history, so etcd may have been reverted to that history';
}

/**
 * Whether a follower whose clock had stopped stored changes that may be older or newer than a snapshot. Only the segments before
 * that snapshot can show whether these changes belong to another history.
 */
export function hasSegmentOfUnknownAge({ segments }: StoredHistory, snapshot: SnapshotSummary): boolean {
  const snapshotTimeMs = getObservationTimeMs(snapshot);
  return segments.some(
    (each) =>
      each.after < each.to &&
      getObservationTimeMs(each) < snapshotTimeMs &&
      snapshotTimeMs < (each.connectedAt ?? 0),
  );
}

/**
 * Reads the history since the first of the given snapshots. If the change log since then does not simply continue these
 * snapshots, the whole history is read instead.
 *
 * @param recent the snapshot to start at, and all later ones
 * @throws StorageError; the signal's reason
 */
export async function readRecentHistory(
  cluster: Cluster,
  recent: readonly SnapshotSummary[],
  readAllSnapshots: () => Promise<readonly SnapshotSummary[]>,
  signal: AbortSignal | undefined,
): Promise<StoredHistory> {
  const [firstSnapshot] = recent;
  if (firstSnapshot?.etcd.clusterId !== undefined) {
    const history = await readTimelinesAndAllSegments(cluster, recent, signal);
    const hasFork = history.timelines.some(({ undone }) => undone !== undefined);
    const hasWrongTime = history.timelines.some(
      ({ snapshots, segments }) => findMisdatedSnapshots(snapshots, segments).size > 0,
    );
    // A segment with a higher revision than the snapshot may be newer even if its time is earlier, because a wrong clock can
    // date a snapshot too late. Only a comparison with the other snapshots reveals that.
    const mayBeNewer = (segment: SegmentOutline): boolean =>
      getObservationTimeMs(segment) > getObservationTimeMs(firstSnapshot) ||
      (segment.timeline === firstSnapshot.etcd.timeline && segment.to > firstSnapshot.revision);
    if (
      !hasFork &&
      !hasWrongTime &&
      !hasSegmentOfUnknownAge(history, firstSnapshot) &&
      !findSegmentsWithoutBase(history).some(mayBeNewer)
    )
      return history;
  }
  return readTimelinesAndAllSegments(cluster, await readAllSnapshots(), signal);
}
