/*
 * Detects mass deletions from the activity counts in segment headers. It needs no owner key and reads no rows.
 *
 * Invariants:
 * - The follower's alert, the timeline and the prune job's hold all use this one rule on the same stored counts. The hold
 *   therefore does not depend on Redis, or on the alert having been delivered.
 * - A deleted namespace always counts, unless the policy ignores it.
 * - Deletions of routine kinds never count, and neither does the cluster's usual deletion rate.
 * - `revisionBefore` precedes every counted deletion, and also the update that marked a namespace for deletion. A cluster that was
 *   restored to a later revision would delete the namespace's objects again.
 */
import { type Cluster } from '../cluster/cluster-folder.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { listSnapshots } from '../snapshots/snapshots.ts';
import { findNamespaceDeletions, isIgnoredNamespace } from './namespace-deletions.ts';
import { readSegmentOutlines } from './segment-header-summaries.ts';
import { type SegmentActivity, type SegmentDescription } from './segment-schema.ts';
import { type StoredSegment } from './segment.ts';

export interface MassDeletionPolicy {
  /** The minimum number of deleted keys. Both this threshold and the percentage threshold must be reached within five minutes. */
  readonly minKeys: number;
  readonly minPercent: number;
  /** Namespaces whose deletion, and that of their objects, is routine. `*` matches any characters. */
  readonly ignoreNamespaces?: readonly string[] | undefined;
  /** How long prune keeps the restore point before a mass deletion, in milliseconds. */
  readonly hold: number;
}

export const DEFAULT_MASS_DELETION_THRESHOLDS = { minKeys: 20, minPercent: 2 } as const;

export interface MassDeletion {
  /** The start of the mass deletion's first minute. The period lasts until the end of its last minute. */
  readonly since: Date;
  readonly until: Date;
  /** The number of deleted keys, without routine kinds. */
  readonly deleted: number;
  /** The number of deleted keys by resource kind. Keys outside Kubernetes have the kind `other keys`. */
  readonly kinds: Readonly<Record<string, number>>;
  /**
   * The namespaces that lost objects, the most affected one first. This field and `deletedNamespaces` are absent
   * instead of empty.
   */
  readonly namespaces?: string[] | undefined;
  readonly deletedNamespaces?: string[] | undefined;
  readonly revisionBefore: number;
}

/** The kind under which the keys of an ended lease are counted. */
export const LEASED_KEYS = 'leased keys';

/** Kubernetes deletes objects of these kinds all the time, and recreates those that it needs. */
const ROUTINE_KINDS: ReadonlySet<string> = new Set([
  ...['events', 'leases', 'leasecandidates', 'masterleases', 'peerserverleases', LEASED_KEYS],
  ...['pods', 'jobs', 'replicasets', 'controllerrevisions', 'endpoints', 'endpointslices', 'ipaddresses'],
  ...[
    'certificatesigningrequests',
    'volumeattachments',
    'cilium.io/ciliumendpoints',
    'cilium.io/ciliumidentities',
  ],
]);

export function isRoutinelyDeletedKind(kind: string): boolean {
  return ROUTINE_KINDS.has(kind);
}

const MAX_NAMESPACES = 100;
const MINUTE_MS = 60_000;
const WINDOW_MINUTES = 5;
/** The usual deletion rate is the median of a window's earlier minutes and this many minutes before it. */
const BASELINE_MINUTES = 15;
/** How much of the change log the detection needs before the time of interest. */
export const MASS_DELETION_LOOKBACK_MS = (WINDOW_MINUTES + BASELINE_MINUTES) * MINUTE_MS;

type Segment = Pick<SegmentDescription, 'etcdCluster' | 'timeline' | 'after' | 'to' | 'activity'> &
  Pick<StoredSegment, 'readActivity'>;
type Snapshot = Pick<SnapshotSummary, 'time' | 'rows'>;

/** Returns the activity counts of segments. Two followers may store the same revisions, and those are counted once. */
export function collectActivityCounts(segments: readonly Segment[]): SegmentActivity[] {
  const reachedRevisionByHistory = new Map<string, number>();
  return segments
    .toSorted((a, b) => a.after - b.after || b.to - a.to)
    .flatMap(({ etcdCluster, timeline, after, to, activity, readActivity }) => {
      const timelineKey = `${etcdCluster} ${timeline}`;
      const coveredRevision = reachedRevisionByHistory.get(timelineKey) ?? after;
      // A partial overlap is counted in full, because the counts cannot be split by revision.
      if (to <= coveredRevision) return [];
      reachedRevisionByHistory.set(timelineKey, to);
      return activity ?? readActivity?.() ?? [];
    });
}

/**
 * @param snapshots oldest first. The row count of the last snapshot before a deletion is used as the cluster's size.
 *   Without a snapshot, only `minKeys` applies.
 * @returns oldest first
 */
export function findMassDeletions(
  segments: readonly Segment[],
  snapshots: readonly Snapshot[],
  { minKeys, minPercent, ignoreNamespaces }: Omit<MassDeletionPolicy, 'hold'>,
): MassDeletion[] {
  const activity = collectActivityCounts(segments).map((entry) =>
    withoutIgnoredNamespaces(entry, ignoreNamespaces),
  );
  const activityByMinute = Map.groupBy(activity, ({ minute }) => minute);
  const namespaceDeletions = findNamespaceDeletions(activityByMinute);
  const listNamespaceDeletions = (from: number, to: number) =>
    namespaceDeletions.filter(({ firstMinute }) => firstMinute >= from && firstMinute <= to);
  const minutesWithActivity = [...activityByMinute.keys()].sort((a, b) => a - b);
  const deletionCountByMinute = new Map(
    minutesWithActivity.map((minute) => [minute, countNonRoutineDeletions(activityByMinute.get(minute)!)]),
  );
  const countDeletionsInMinute = (minute: number): number => deletionCountByMinute.get(minute) ?? 0;
  /** The first and last minute of a deletion that reaches the thresholds in this minute. */
  const findDeletionSurgePeriod = (minute: number, earliest: number): [number, number] | undefined => {
    if (countDeletionsInMinute(minute) === 0) return undefined;
    const windowStartMinute = Math.max(minute - WINDOW_MINUTES + 1, earliest);
    const medianDeletionsPerMinute = computeMedian(
      inclusiveRange(Math.max(windowStartMinute - BASELINE_MINUTES, minutesWithActivity[0]!), minute - 1).map(
        countDeletionsInMinute,
      ),
    );
    const countExcessDeletions = (each: number): number =>
      Math.max(0, countDeletionsInMinute(each) - 2 * medianDeletionsPerMinute);
    const totalExcessDeletions = inclusiveRange(windowStartMinute, minute).reduce(
      (sum, each) => sum + countExcessDeletions(each),
      0,
    );
    if (totalExcessDeletions < minKeys) return undefined;
    const snapshotBefore =
      snapshots.findLast(({ time }) => Date.parse(time) < (minute + 1) * MINUTE_MS) ?? snapshots[0];
    if (100 * totalExcessDeletions < minPercent * (snapshotBefore?.rows.total ?? 0)) return undefined;
    // An unrelated deletion earlier in the window must not move the restore point back by minutes.
    const hasTenthOfExcessDeletions = (each: number): boolean =>
      10 * countExcessDeletions(each) >= totalExcessDeletions;
    let firstMinute = inclusiveRange(windowStartMinute, minute).find(hasTenthOfExcessDeletions)!;
    if (firstMinute > windowStartMinute && countExcessDeletions(firstMinute - 1) > 0) firstMinute--;
    let lastMinute = minute;
    while (hasTenthOfExcessDeletions(lastMinute + 1)) lastMinute++;
    if (countExcessDeletions(lastMinute + 1) > 0) lastMinute++;
    return [firstMinute, lastMinute];
  };
  const massDeletions: MassDeletion[] = [];
  let firstUnclaimedMinute = -Infinity;
  for (const minute of minutesWithActivity) {
    if (minute < firstUnclaimedMinute) continue;
    const deletionMinuteRange =
      findDeletionSurgePeriod(minute, firstUnclaimedMinute) ??
      (listNamespaceDeletions(minute, minute).length > 0 ? ([minute, minute] as const) : undefined);
    if (deletionMinuteRange === undefined) continue;
    const [firstMinute] = deletionMinuteRange;
    const lastMinute = Math.max(
      deletionMinuteRange[1],
      ...listNamespaceDeletions(...deletionMinuteRange).map((each) => each.lastMinute),
    );
    const deletedNamespaces = listNamespaceDeletions(firstMinute, lastMinute).map(({ name }) => name);
    massDeletions.push({
      ...summarizeMassDeletion(
        activityByMinute,
        firstMinute,
        lastMinute,
        Math.max(firstMinute - 1, firstUnclaimedMinute),
      ),
      deletedNamespaces: deletedNamespaces.length === 0 ? undefined : [...new Set(deletedNamespaces)],
    });
    firstUnclaimedMinute = lastMinute + 1;
  }
  return massDeletions;
}

function withoutIgnoredNamespaces(
  entry: SegmentActivity,
  patterns: readonly string[] | undefined,
): SegmentActivity {
  const isNamespaceCounted = (name: string): boolean => !isIgnoredNamespace(name, patterns);
  const ignoredNamespaceCounts = entry.namespaces?.filter(([name]) => !isNamespaceCounted(name)) ?? [];
  return {
    ...entry,
    deleted: ignoredNamespaceCounts.reduce((rest, [, count]) => rest - count, entry.deleted),
    namespaces: entry.namespaces?.filter(([name]) => isNamespaceCounted(name)),
    terminating: entry.terminating?.filter(isNamespaceCounted),
  };
}

function countNonRoutineDeletions(entries: readonly SegmentActivity[]): number {
  return entries.reduce((sum, { kind, deleted }) => sum + (isRoutinelyDeletedKind(kind) ? 0 : deleted), 0);
}

/** @param earliestUpdateMinute the first minute in which an update may have begun the deletion */
function summarizeMassDeletion(
  byMinute: ReadonlyMap<number, readonly SegmentActivity[]>,
  firstMinute: number,
  lastMinute: number,
  earliestUpdateMinute: number,
): MassDeletion {
  const listActivitySinceMinute = (from: number) =>
    inclusiveRange(from, lastMinute).flatMap((minute) => byMinute.get(minute) ?? []);
  const nonRoutineDeletionEntries = listActivitySinceMinute(firstMinute).filter(
    ({ kind, deleted }) => deleted > 0 && !isRoutinelyDeletedKind(kind),
  );
  const firstChangeRevisions = [
    ...nonRoutineDeletionEntries.map(({ firstDeletion: firstDeletionRevision }) => firstDeletionRevision),
    ...listActivitySinceMinute(earliestUpdateMinute).map(
      ({ firstUpdate: firstUpdateRevision }) => firstUpdateRevision,
    ),
  ].filter((revision) => revision !== undefined);
  const deletionEntriesByKind = Map.groupBy(nonRoutineDeletionEntries, ({ kind }) => kind || 'other keys');
  const countsByNamespace = new Map<string, number>();
  for (const [name, count] of nonRoutineDeletionEntries.flatMap(({ namespaces = [] }) => namespaces))
    countsByNamespace.set(name, (countsByNamespace.get(name) ?? 0) + count);
  const namespacesByMostDeletions = [...countsByNamespace]
    .sort(([, a], [, b]) => b - a)
    .map(([name]) => name);
  return {
    since: new Date(firstMinute * MINUTE_MS),
    until: new Date((lastMinute + 1) * MINUTE_MS),
    deleted: countNonRoutineDeletions(nonRoutineDeletionEntries),
    kinds: Object.fromEntries(
      Array.from(deletionEntriesByKind, ([kind, entries]) => [kind, countNonRoutineDeletions(entries)]),
    ),
    namespaces:
      namespacesByMostDeletions.length === 0 ? undefined : namespacesByMostDeletions.slice(0, MAX_NAMESPACES),
    revisionBefore: Math.max(
      1,
      firstChangeRevisions.reduce(
        (least, revision) => Math.min(least, revision),
        firstChangeRevisions[0] ?? 0,
      ) - 1,
    ),
  };
}

function inclusiveRange(from: number, to: number): number[] {
  return Array.from({ length: Math.max(0, to - from + 1) }, (_, offset) => from + offset);
}

function computeMedian(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor((values.length - 1) / 2)] ?? 0;
}

/**
 * Reads the change log and returns the mass deletions that ended after a time, oldest first.
 *
 * @throws StorageError; the signal's reason
 */
export async function readMassDeletions(
  cluster: Cluster,
  policy: Omit<MassDeletionPolicy, 'hold'>,
  since: Date,
  signal?: AbortSignal,
): Promise<MassDeletion[]> {
  const segments = await readSegmentOutlines(cluster, new Date(+since - MASS_DELETION_LOOKBACK_MS), signal);
  // Check without the percentage threshold first. For most clusters this finds nothing, and the snapshots need not be read.
  if (findMassDeletions(segments, [], policy).length === 0) return [];
  const { snapshots } = await listSnapshots([cluster]);
  const snapshotSummaries = snapshots.map(({ summary }) => summary);
  return findMassDeletions(segments, snapshotSummaries, policy).filter(({ until }) => until > since);
}
