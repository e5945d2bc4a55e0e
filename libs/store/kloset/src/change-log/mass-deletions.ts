/*
 * Detects mass deletions from the activity counts in segment headers. It needs no owner key and reads no rows.
 *
 * Invariants:
 * - The follower's alert, the timeline and the prune job's hold all use this one rule on the same stored counts. The hold
 *   therefore does not depend on Redis, or on the alert having been delivered.
 * - The rule counts live keys. Old versions, compaction, transactions and further followers do not affect it.
 * - A deleted namespace, a deleted definition that had resources, the loss of all Nodes and the loss of most keys always
 *   count, unless the policy ignores the namespace or the folders.
 * - Otherwise, routine kinds, churn in folders and the cluster's usual deletion rate do not count.
 * - `revisionBefore` precedes every counted deletion, and also the update that marked a namespace for deletion. A cluster that was
 *   restored to a later revision would delete the namespace's objects again.
 */
import { MINUTE_MS } from '@etcd-kloset/timing';
import { type Cluster } from '../cluster/cluster-folder.ts';
import { parseIdTime } from '../format/object-names.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { listSnapshots } from '../snapshots/snapshots.ts';
import { collectActivityByTimeline, type CountedSegment } from './activity-counts.ts';
import {
  countLosses,
  findFolderLosses,
  findLargestFall,
  type FolderLoss,
  GROWTH_MINUTES,
  listFolderGroups,
  summarizeFolderLosses,
} from './folder-losses.ts';
import { decodeKeyGroups, findFewestKeysLeft, findLastDeletion } from './key-groups.ts';
import { findNamespaceDeletions } from './namespace-deletions.ts';
import { isRolledBackTo, type RestoredSnapshot } from './rolled-back.ts';
import {
  createRoutineFilter,
  hasFolders,
  isGarbageCollectedFolder,
  isRoutinelyDeletedKind,
  type RoutineDeletions,
} from './routine-deletions.ts';
import { readSegmentOutlines, type SegmentOutline, SKEW_MS } from './segment-header-summaries.ts';
import { type SegmentActivity } from './segment-schema.ts';
import { MASS_DELETION_LIMITS } from '../policy/policy-settings.ts';

export interface MassDeletionPolicy extends RoutineDeletions {
  /** The minimum number of deleted keys. Both this threshold and the percentage threshold must be reached within five minutes. */
  readonly minKeys: number;
  readonly minPercent: number;
  /** How long prune keeps the restore point before a mass deletion, in milliseconds. */
  readonly hold: number;
}

export const DEFAULT_MASS_DELETION_THRESHOLDS = {
  minKeys: MASS_DELETION_LIMITS.minKeys.default,
  minPercent: MASS_DELETION_LIMITS.minPercent.default,
} as const;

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
  /** The kinds that lost all their objects: `nodes`, or custom resources whose definition was deleted. */
  readonly emptiedKinds?: string[] | undefined;
  /** A few prefixes that cover the deleted keys outside Kubernetes. The empty prefix stands for all keys. */
  readonly prefixes?: string[] | undefined;
  /** Apart from the deleted namespaces, too few keys were deleted to be reported. */
  readonly isOnlyNamespaces?: boolean | undefined;
  /** More keys were lost than the cluster had left. */
  readonly isMostKeys?: boolean | undefined;
  /** The cluster was restored to a point before the deletion. */
  readonly isRestored?: boolean | undefined;
  /** Further deletions that `deleted` omits, because their keys were created or restored during the period. */
  readonly deletedAgain?: number | undefined;
  readonly revisionBefore: number;
  /** The last revision of the period that is known to have deleted a key. Releases up to 0.3 did not record it. */
  readonly lastRevision?: number | undefined;
}

/** The kind under which a mass deletion reports the keys outside Kubernetes. */
export const OTHER_KEYS = 'other keys';
const MAX_NAMESPACES = 100;
const WINDOW_MINUTES = 5;
/** The usual deletion rate is the median of a window's earlier minutes and this many minutes before it. */
const BASELINE_MINUTES = 15;
/** For how long earlier deletions affect the detection. */
export const MASS_DELETION_LOOKBACK_MS = (WINDOW_MINUTES + BASELINE_MINUTES) * MINUTE_MS;
/** How much of the change log the detection needs before the time of interest. */
export const MASS_DELETION_HISTORY_MS = MASS_DELETION_LOOKBACK_MS + GROWTH_MINUTES * MINUTE_MS;

type Snapshot = Pick<SnapshotSummary, 'time' | 'rows' | 'keys'>;

/**
 * @param snapshots oldest first. They give the cluster's size for segments that do not record it. If neither does, only
 *   `minKeys` applies.
 * @returns oldest first
 */
export function findMassDeletions(
  segments: readonly CountedSegment[],
  snapshots: readonly (Snapshot & RestoredSnapshot)[],
  policy: Omit<MassDeletionPolicy, 'hold'>,
): MassDeletion[] {
  return [...Map.groupBy(segments, ({ timeline }) => timeline)]
    .flatMap(([timeline, ofTimeline]) =>
      collectActivityByTimeline(ofTimeline)
        .flatMap((activity) => findMassDeletionsInActivity(activity, snapshots, policy))
        .map((deletion) =>
          isRolledBackTo(snapshots, timeline, deletion.revisionBefore)
            ? { ...deletion, isRestored: true }
            : deletion,
        ),
    )
    .sort((a, b) => +a.since - +b.since);
}

/** Like `findMassDeletions`, for the entries of one timeline, in which each revision is counted once. */
export function findMassDeletionsInActivity(
  activity: readonly SegmentActivity[],
  snapshots: readonly Snapshot[],
  { minKeys, minPercent, ...routineDeletions }: Omit<MassDeletionPolicy, 'hold'>,
): MassDeletion[] {
  const activityByMinute = Map.groupBy(
    activity.map(createRoutineFilter(routineDeletions)).sort((a, b) => a.minute - b.minute),
    ({ minute }) => minute,
  );
  const lossesByMinute = findFolderLosses(activityByMinute, minKeys);
  const listEntries = (from: number, to: number): SegmentActivity[] =>
    inclusiveRange(from, to).flatMap((minute) => activityByMinute.get(minute) ?? []);
  const listLosses = (from: number, to: number): FolderLoss[] =>
    inclusiveRange(from, to).flatMap((minute) => lossesByMinute.get(minute) ?? []);
  const namespaceDeletions = findNamespaceDeletions(activityByMinute);
  const listNamespaceDeletions = (from: number, to: number) =>
    namespaceDeletions.filter(({ firstMinute }) => firstMinute >= from && firstMinute <= to);
  const minutesWithActivity = [...activityByMinute.keys()];
  const deletionCountByMinute = new Map(
    minutesWithActivity.map((minute) => [
      minute,
      countDeletedObjects(listEntries(minute, minute)) +
        countLosses(listLosses(minute, minute).filter(({ folder }) => !isGarbageCollectedFolder(folder))),
    ]),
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
    const keysLeft = findFewestKeysLeft(listEntries(minute, minute));
    // Up to release 0.3, nothing recorded the live keys, and the rows are their upper bound.
    const keysBefore =
      keysLeft === undefined
        ? (snapshotBefore?.keys?.live ?? snapshotBefore?.rows.total ?? 0)
        : keysLeft + totalExcessDeletions;
    if (100 * totalExcessDeletions < minPercent * keysBefore) return undefined;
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
  /** The first and last minute of a deletion that has removed most keys by this minute. */
  const findMostKeysPeriod = (minute: number, earliest: number): [number, number] | undefined => {
    const keysLeft = findFewestKeysLeft(listEntries(minute, minute));
    if (keysLeft === undefined) return undefined;
    const window = inclusiveRange(Math.max(minute - WINDOW_MINUTES + 1, earliest), minute);
    const countLost = (from: number, to: number): number =>
      countLostKeys(listEntries(from, to), listLosses(from, to), keysLeft === 0 ? 2 : minKeys);
    // Most minutes are ruled out without decoding their groups.
    if (listEntries(window[0]!, minute).reduce((sum, { deleted }) => sum + deleted, 0) <= keysLeft)
      return undefined;
    const lostCount = countLost(window[0]!, minute);
    if (lostCount <= keysLeft) return undefined;
    let lastMinute = minute;
    while (countDeletionsInMinute(lastMinute + 1) > 0) lastMinute++;
    return [window.findLast((each) => countLost(each, minute) === lostCount)!, lastMinute];
  };
  /** The kinds that were emptied in this minute, each with the first minute of the window that deleted one of its objects. */
  const listEmptiedKinds = (minute: number, earliest: number): { kind: string; firstMinute: number }[] =>
    listEntries(minute, minute)
      .flatMap(({ emptied = [] }) => emptied)
      .flatMap((kind) => {
        const firstDeletion = listEntries(Math.max(minute - WINDOW_MINUTES + 1, earliest), minute).find(
          (entry) => entry.kind === kind && entry.deleted > 0,
        );
        return firstDeletion === undefined ? [] : { kind, firstMinute: firstDeletion.minute };
      });
  const findEmptiedKindPeriod = (minute: number, earliest: number): [number, number] | undefined => {
    const firstMinutes = listEmptiedKinds(minute, earliest).map(({ firstMinute }) => firstMinute);
    return firstMinutes.length === 0 ? undefined : [Math.min(...firstMinutes), minute];
  };
  const massDeletions: MassDeletion[] = [];
  let firstUnclaimedMinute = -Infinity;
  for (const minute of minutesWithActivity) {
    if (minute < firstUnclaimedMinute) continue;
    const deletionMinuteRange =
      findDeletionSurgePeriod(minute, firstUnclaimedMinute) ??
      findMostKeysPeriod(minute, firstUnclaimedMinute) ??
      findEmptiedKindPeriod(minute, firstUnclaimedMinute) ??
      (listNamespaceDeletions(minute, minute).length > 0 ? ([minute, minute] as const) : undefined);
    if (deletionMinuteRange === undefined) continue;
    const [firstMinute] = deletionMinuteRange;
    const lastMinute = Math.max(
      deletionMinuteRange[1],
      ...listNamespaceDeletions(...deletionMinuteRange).map((each) => each.lastMinute),
    );
    const deletedNamespaces = listNamespaceDeletions(firstMinute, lastMinute).map(({ name }) => name);
    const isMostKeys = inclusiveRange(firstMinute, lastMinute).some(
      (each) => findMostKeysPeriod(each, firstMinute) !== undefined,
    );
    // The deletion may have begun a minute earlier, with an update or with keys that looked like churn.
    const leadMinute = Math.max(firstMinute - 1, firstUnclaimedMinute);
    const [entries, entriesWithLead] = [
      listEntries(firstMinute, lastMinute),
      listEntries(leadMinute, lastMinute),
    ];
    const folderLosses = summarizeFolderLosses(
      entriesWithLead,
      listLosses(firstMinute, lastMinute),
      isMostKeys,
      minKeys,
    );
    const summary = summarizeMassDeletion(entries, entriesWithLead, folderLosses);
    const deletedElsewhere =
      folderLosses.count +
      countDeletedObjects(entries.map(createRoutineFilter({ ignoreNamespaces: deletedNamespaces })));
    const emptiedKinds = inclusiveRange(firstMinute, lastMinute)
      .flatMap((each) => listEmptiedKinds(each, firstMinute))
      .map(({ kind }) => kind);
    const isOnlyNamespaces =
      deletedNamespaces.length > 0 && emptiedKinds.length === 0 && deletedElsewhere < minKeys;
    massDeletions.push({
      since: new Date(firstMinute * MINUTE_MS),
      until: new Date((lastMinute + 1) * MINUTE_MS),
      ...summary,
      deletedNamespaces: deletedNamespaces.length === 0 ? undefined : [...new Set(deletedNamespaces)],
      emptiedKinds: emptiedKinds.length === 0 ? undefined : [...new Set(emptiedKinds)],
      isOnlyNamespaces: isOnlyNamespaces || undefined,
      isMostKeys: isMostKeys || undefined,
      deletedAgain: folderLosses.deletedAgain || undefined,
      lastRevision: findLastDeletion(entries.filter(({ kind }) => !isRoutinelyDeletedKind(kind))),
    });
    firstUnclaimedMinute = lastMinute + 1;
  }
  return massDeletions;
}

/** Counts the non-routine deletions that are not judged by their folders: those of Kubernetes, and all that release 0.3 stored. */
function countDeletedObjects(entries: readonly SegmentActivity[]): number {
  return entries.reduce(
    (sum, { kind, deleted, groups }) =>
      sum + (isRoutinelyDeletedKind(kind) || (kind === '' && groups !== undefined) ? 0 : deleted),
    0,
  );
}

/**
 * Counts the keys that are compared with the rest of the cluster. A cluster may consist of recently created keys, so
 * these count too, but only from `minRecentKeys` on.
 */
function countLostKeys(
  entries: readonly SegmentActivity[],
  losses: readonly FolderLoss[],
  minRecentKeys: number,
): number {
  const fall = findLargestFall(
    listFolderGroups(entries).filter(({ name }) => !isGarbageCollectedFolder(name)),
  ).count;
  const objectGroups = entries.filter((entry) => !hasFolders(entry)).flatMap(decodeKeyGroups);
  return (
    findLargestFall(objectGroups).count + Math.max(countLosses(losses), fall >= minRecentKeys ? fall : 0)
  );
}

/** @param entriesWithLead also those of the minute in which an update may have begun the deletion */
function summarizeMassDeletion(
  entries: readonly SegmentActivity[],
  entriesWithLead: readonly SegmentActivity[],
  folderLosses: ReturnType<typeof summarizeFolderLosses>,
): Pick<MassDeletion, 'deleted' | 'kinds' | 'namespaces' | 'prefixes' | 'revisionBefore'> {
  const objectEntries = entries.filter((entry) => countDeletedObjects([entry]) > 0);
  const firstRevision = [
    ...objectEntries.map(({ firstDeletion }) => firstDeletion),
    ...entriesWithLead.map(({ firstUpdate }) => firstUpdate),
  ].reduce<number>((least, revision = Infinity) => Math.min(least, revision), folderLosses.firstRevision);
  const namespaces = sumByName(objectEntries.flatMap((entry) => entry.namespaces ?? []))
    .sort(([, a], [, b]) => b - a)
    .map(([name]) => name);
  const kinds = sumByName([
    ...objectEntries.map(({ kind, deleted }) => [kind || OTHER_KEYS, deleted] as const),
    [OTHER_KEYS, folderLosses.count],
  ]);
  return {
    deleted: countDeletedObjects(objectEntries) + folderLosses.count,
    kinds: Object.fromEntries(kinds.filter(([, count]) => count > 0)),
    namespaces: namespaces.length === 0 ? undefined : namespaces.slice(0, MAX_NAMESPACES),
    prefixes: folderLosses.count === 0 ? undefined : folderLosses.prefixes,
    revisionBefore: firstRevision === Infinity ? 1 : Math.max(1, firstRevision - 1),
  };
}

function sumByName(counts: readonly (readonly [name: string, count: number])[]): [string, number][] {
  const sums = new Map<string, number>();
  for (const [name, count] of counts) sums.set(name, (sums.get(name) ?? 0) + count);
  return [...sums];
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
 * @param knownSegments the whole change log, if the caller has read it
 * @throws StorageError; the signal's reason
 */
export async function readMassDeletions(
  cluster: Cluster,
  policy: Omit<MassDeletionPolicy, 'hold'>,
  since: Date,
  signal?: AbortSignal,
  knownSegments?: readonly SegmentOutline[],
): Promise<MassDeletion[]> {
  const start = new Date(+since - MASS_DELETION_HISTORY_MS);
  const segments =
    knownSegments?.filter(({ id }) => +parseIdTime(id) >= +start - SKEW_MS) ??
    (await readSegmentOutlines(cluster, start, signal));
  // Check without the snapshots first. For most clusters this finds nothing, and they need not be read.
  if (findMassDeletions(segments, [], policy).length === 0) return [];
  const { snapshots } = await listSnapshots([cluster]);
  const snapshotSummaries = snapshots.map(({ summary }) => summary);
  return findMassDeletions(segments, snapshotSummaries, policy).filter(({ until }) => until > since);
}
