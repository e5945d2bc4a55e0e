import {
  createReplayPlanner,
  getLastWriteTime,
  type SnapshotSummary,
  type Timeline,
} from '@etcd-kloset/kloset';
import { type RevisionRange, getRevisionRange } from '@etcd-kloset/restore';

/** Consecutive revisions of one timeline, each of which can be restored. */
export interface RestoreRange extends RevisionRange {
  readonly timeline: Timeline;
  /** The snapshots in the range, oldest first. There is at least one. */
  readonly snapshots: readonly SnapshotSummary[];
  /** The last snapshot before the gap that precedes this range. Undefined for the first range of a timeline. */
  readonly previous: SnapshotSummary | undefined;
  /** When the last revision was written, if it comes from the change log. */
  readonly changeLogUntil: Date | undefined;
}

/** Returns the restorable revisions of a timeline, oldest first. It uses the same replay plans as a restore. */
export function listRestoreRanges(timeline: Timeline): readonly RestoreRange[] {
  return listIntactRanges(timeline, new Set());
}

/** @param damagedIds ids of the snapshots and segments that cannot be restored */
export function listIntactRanges(
  timeline: Timeline,
  damagedIds: ReadonlySet<string>,
): readonly RestoreRange[] {
  const ranges: RestoreRange[] = [];
  const intactSnapshots = timeline.snapshots.filter(({ id }) => !damagedIds.has(id));
  const planReplay = createReplayPlanner(timeline.segments, damagedIds);
  for (const [index, snapshot] of intactSnapshots.entries()) {
    const snapshotRange = getRevisionRange(snapshot);
    const { segments, reachedRevision } = planReplay(
      snapshot,
      intactSnapshots[index + 1]?.revision ?? Infinity,
    );
    let range: RestoreRange = {
      from: snapshotRange.from,
      to: reachedRevision,
      changeLogUntil: segments.length === 0 ? undefined : getLastWriteTime(segments.at(-1)!),
      timeline,
      snapshots: [snapshot],
      previous: ranges.at(-1)?.snapshots.at(-1),
    };
    // A restore can undo a compaction, so a snapshot may reach further back than the earlier ones.
    while (range.from <= (ranges.at(-1)?.to ?? -Infinity) + 1) {
      const lastRange = ranges.pop()!;
      range = {
        ...(range.to >= lastRange.to ? range : lastRange),
        from: Math.min(lastRange.from, range.from),
        snapshots: [...lastRange.snapshots, ...range.snapshots],
        previous: lastRange.previous,
      };
    }
    ranges.push(range);
  }
  return ranges;
}

/** The time of the last revision of a range, in RFC 3339. */
export function getRangeEndTime({ snapshots, changeLogUntil }: RestoreRange): string {
  return changeLogUntil?.toISOString() ?? snapshots.at(-1)!.time;
}

/**
 * Chooses the snapshot from which a revision is restored. The first snapshot that holds the revision is best, because it needs
 * no change log. It supplies only keys and leases if it was taken later: see `listSnapshotsAroundPoint`.
 * Otherwise the change log is replayed on the last snapshot before it.
 *
 * @returns undefined if none of the ranges has the revision
 */
export function chooseBaseSnapshot(
  ranges: readonly RestoreRange[],
  revision: number,
): SnapshotSummary | undefined {
  const containsRevision = ({ from, to }: RevisionRange): boolean => from <= revision && revision <= to;
  const snapshots = ranges.find(containsRevision)?.snapshots ?? [];
  return (
    snapshots.find((each) => containsRevision(getRevisionRange(each))) ??
    snapshots.findLast((each) => each.revision < revision)
  );
}
