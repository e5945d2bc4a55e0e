/* Collects the activity counts of segments. Several followers may store the same revisions, and those are counted once. */
import { decodeKeyGroups, encodeKeyGroups, type KeyGroup } from './key-groups.ts';
import { type SegmentActivity, type SegmentDescription } from './segment-schema.ts';
import { type StoredSegment } from './segment.ts';

export type CountedSegment = Pick<
  SegmentDescription,
  'etcdCluster' | 'timeline' | 'after' | 'to' | 'activity'
> &
  Pick<StoredSegment, 'readActivity'>;

export function collectActivityCounts(segments: readonly CountedSegment[]): SegmentActivity[] {
  return collectActivityByTimeline(segments).flat();
}

/** @returns the entries of each timeline, in the order of their segments' revisions */
export function collectActivityByTimeline(segments: readonly CountedSegment[]): SegmentActivity[][] {
  const timelines = Map.groupBy(segments, ({ etcdCluster, timeline }) => `${etcdCluster} ${timeline}`);
  return Array.from(timelines.values(), collectTimelineActivity);
}

function collectTimelineActivity(segments: CountedSegment[]): SegmentActivity[] {
  segments.sort((a, b) => a.after - b.after || b.to - a.to);
  /** How far adjoining segments lead from a revision. */
  const chainEnds = new Map<number, number>();
  for (const { after, to } of segments.toReversed())
    if (to > after) chainEnds.set(after, chainEnds.get(to) ?? to);
  const markedNamespaces = new Set<string>();
  let countedRevision = 0;
  return segments.flatMap(({ after, to, activity, readActivity }) => {
    const overlaps = after < countedRevision;
    // Stay with one follower for as long as possible, because not all counts can be split by revision.
    if (to <= after || (overlaps && to <= (chainEnds.get(countedRevision) ?? countedRevision))) return [];
    const entries = (activity ?? readActivity?.() ?? []).map((entry) =>
      overlaps ? withoutCountedRevisions(entry, countedRevision, markedNamespaces) : entry,
    );
    for (const { terminating = [] } of entries) for (const name of terminating) markedNamespaces.add(name);
    countedRevision = to;
    return entries;
  });
}

function withoutCountedRevisions(
  entry: SegmentActivity,
  countedRevision: number,
  markedNamespaces: ReadonlySet<string>,
): SegmentActivity {
  const isNew = ([revision]: readonly [number, number]): boolean => revision > countedRevision;
  const terminating = entry.terminating?.filter(
    (name) => (entry.firstUpdate ?? 0) > countedRevision || !markedNamespaces.has(name),
  );
  if (entry.groups === undefined) return { ...entry, terminating };
  const groups = decodeKeyGroups(entry)
    .map(({ name, changes, leased, created, deleted }) => ({
      name,
      changes: changes.filter(isNew),
      leased: leased.filter(isNew),
      created: created.filter(isNew),
      deleted: deleted.filter(isNew),
    }))
    .filter(({ changes }) => changes.length > 0);
  const countDeleted = ({ changes }: KeyGroup): number =>
    changes.reduce((sum, [, change]) => sum - Math.min(0, change), 0);
  const shrunkGroups = groups.filter((group) => countDeleted(group) > 0);
  const firstDeletions = shrunkGroups.map(({ changes }) => changes.find(([, change]) => change < 0)![0]);
  return {
    ...entry,
    terminating,
    groups: encodeKeyGroups(groups),
    deleted: shrunkGroups.reduce((sum, group) => sum + countDeleted(group), 0),
    firstDeletion: shrunkGroups.length === 0 ? undefined : Math.min(...firstDeletions),
    emptied: shrunkGroups.length === 0 ? undefined : entry.emptied,
    keysLeft: shrunkGroups.length === 0 ? undefined : entry.keysLeft,
    namespaces:
      entry.namespaces &&
      shrunkGroups.filter(({ name }) => name !== '').map((group) => [group.name, countDeleted(group)]),
  };
}
