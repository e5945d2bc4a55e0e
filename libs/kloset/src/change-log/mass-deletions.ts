/*
 * Detects mass deletions from the activity counts in segment headers. It needs no owner key and reads no rows.
 *
 * Invariants:
 * - The follower's alert, the timeline and the prune job's hold all use this one rule on the same stored counts. The hold
 *   therefore does not depend on Redis, or on the alert having been delivered.
 * - Deletions of routine kinds never count, and neither does the cluster's usual deletion rate.
 * - `revisionBefore` precedes every counted deletion, and also the update that marked a namespace for deletion. A cluster that was
 *   restored to a later revision would delete the namespace's objects again.
 */
import { type Cluster } from '../cluster/cluster-folder.ts';
import { type SnapshotSummary } from '../format/snapshot-summary.ts';
import { listSnapshots } from '../snapshots/snapshots.ts';
import { readSegmentOutlines } from './segment-header-summaries.ts';
import { type SegmentActivity, type SegmentDescription } from './segment-schema.ts';

export interface MassDeletionPolicy {
  /** Both thresholds must be reached within five minutes. */
  readonly minKeys: number;
  readonly minPercent: number;
  /** How long prune keeps the restore point before a mass deletion, in milliseconds. */
  readonly hold: number;
}

export const DEFAULT_MASS_DELETION_THRESHOLDS = { minKeys: 20, minPercent: 2 } as const;

export interface MassDeletion {
  /** The start of its first minute, and the end of its last minute. */
  readonly since: Date;
  readonly until: Date;
  /** The number of deleted keys, without routine kinds. */
  readonly deleted: number;
  /** The same by resource kind. Keys outside Kubernetes have the kind `other keys`. */
  readonly kinds: Readonly<Record<string, number>>;
  readonly revisionBefore: number;
}

/** Kubernetes deletes objects of these kinds all the time, and recreates those that it needs. */
const ROUTINE_KINDS: ReadonlySet<string> = new Set([
  ...['events', 'leases', 'leasecandidates', 'masterleases', 'peerserverleases'],
  ...['pods', 'jobs', 'replicasets', 'controllerrevisions', 'endpointslices'],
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

const MINUTE_MS = 60_000;
const WINDOW_MINUTES = 5;
/** The usual deletion rate is the median of a window's earlier minutes and this many minutes before it. */
const BASELINE_MINUTES = 15;
/** How much of the change log the detection needs before the time of interest. */
export const MASS_DELETION_LOOKBACK_MS = (WINDOW_MINUTES + BASELINE_MINUTES) * MINUTE_MS;

type Segment = Pick<SegmentDescription, 'etcdCluster' | 'timeline' | 'after' | 'to' | 'activity'>;
type Snapshot = Pick<SnapshotSummary, 'time' | 'rows'>;

/** Returns the activity counts of segments. Two followers may store the same revisions, and those are counted once. */
export function collectActivity(segments: readonly Segment[]): SegmentActivity[] {
  const reached = new Map<string, number>();
  return segments
    .toSorted((a, b) => a.after - b.after || b.to - a.to)
    .flatMap(({ etcdCluster, timeline, after, to, activity = [] }) => {
      const history = `${etcdCluster} ${timeline}`;
      const covered = reached.get(history) ?? after;
      // A partial overlap is counted in full, because the counts cannot be split by revision.
      if (to <= covered) return [];
      reached.set(history, to);
      return activity;
    });
}

/**
 * @param snapshots oldest first. The rows of the last one before a deletion stand for the cluster's size. Without a snapshot,
 *   only `minKeys` applies.
 * @returns oldest first
 */
export function findMassDeletions(
  segments: readonly Segment[],
  snapshots: readonly Snapshot[],
  { minKeys, minPercent }: Omit<MassDeletionPolicy, 'hold'>,
): MassDeletion[] {
  const byMinute = Map.groupBy(collectActivity(segments), ({ minute }) => minute);
  const minutes = [...byMinute.keys()].sort((a, b) => a - b);
  const counts = new Map(minutes.map((minute) => [minute, countDeleted(byMinute.get(minute)!)]));
  const deletionsInMinute = (minute: number): number => counts.get(minute) ?? 0;
  const found: MassDeletion[] = [];
  let handledUpTo = -Infinity;
  for (const minute of minutes) {
    if (minute <= handledUpTo || deletionsInMinute(minute) === 0) continue;
    const start = Math.max(minute - WINDOW_MINUTES + 1, handledUpTo + 1);
    const usual = median(
      inclusiveRange(Math.max(start - BASELINE_MINUTES, minutes[0]!), minute - 1).map(deletionsInMinute),
    );
    const excessDeletions = (each: number): number => Math.max(0, deletionsInMinute(each) - 2 * usual);
    const total = inclusiveRange(start, minute).reduce((sum, each) => sum + excessDeletions(each), 0);
    if (total < minKeys) continue;
    const before =
      snapshots.findLast(({ time }) => Date.parse(time) < (minute + 1) * MINUTE_MS) ?? snapshots[0];
    if (100 * total < minPercent * (before?.rows.total ?? 0)) continue;
    // An unrelated deletion earlier in the window must not move the restore point back by minutes.
    const isSubstantial = (each: number): boolean => 10 * excessDeletions(each) >= total;
    let first = inclusiveRange(start, minute).find(isSubstantial)!;
    if (first > start && excessDeletions(first - 1) > 0) first--;
    let last = minute;
    while (isSubstantial(last + 1)) last++;
    if (excessDeletions(last + 1) > 0) last++;
    found.push(summarizeMassDeletion(byMinute, first, last));
    handledUpTo = last;
  }
  return found;
}

function countDeleted(entries: readonly SegmentActivity[]): number {
  return entries.reduce((sum, { kind, deleted }) => sum + (isRoutinelyDeletedKind(kind) ? 0 : deleted), 0);
}

function summarizeMassDeletion(
  byMinute: ReadonlyMap<number, readonly SegmentActivity[]>,
  first: number,
  last: number,
): MassDeletion {
  const entriesFrom = (from: number) =>
    inclusiveRange(from, last).flatMap((minute) => byMinute.get(minute) ?? []);
  const deletions = entriesFrom(first).filter(
    ({ kind, deleted }) => deleted > 0 && !isRoutinelyDeletedKind(kind),
  );
  const revisions = [
    ...deletions.map(({ firstDeletion }) => firstDeletion),
    ...entriesFrom(first - 1).map(({ firstUpdate }) => firstUpdate),
  ].filter((revision) => revision !== undefined);
  const byKind = Map.groupBy(deletions, ({ kind }) => kind || 'other keys');
  return {
    since: new Date(first * MINUTE_MS),
    until: new Date((last + 1) * MINUTE_MS),
    deleted: countDeleted(deletions),
    kinds: Object.fromEntries(Array.from(byKind, ([kind, entries]) => [kind, countDeleted(entries)])),
    revisionBefore: Math.max(
      1,
      revisions.reduce((least, revision) => Math.min(least, revision), revisions[0] ?? 0) - 1,
    ),
  };
}

function inclusiveRange(from: number, to: number): number[] {
  return Array.from({ length: Math.max(0, to - from + 1) }, (_, offset) => from + offset);
}

function median(values: readonly number[]): number {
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
  // Most clusters have no candidate, and then the snapshots need not be read.
  if (findMassDeletions(segments, [], policy).length === 0) return [];
  const { snapshots } = await listSnapshots([cluster]);
  const summaries = snapshots.map(({ summary }) => summary);
  return findMassDeletions(segments, summaries, policy).filter(({ until }) => until > since);
}
