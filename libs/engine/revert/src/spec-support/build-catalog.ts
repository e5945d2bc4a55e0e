import { listRestoreRanges, type RestorePointCatalog } from '@etcd-kloset/catalog';
import { encodeWriteTimes, type SegmentOutline, type SnapshotSummary } from '@etcd-kloset/kloset';
import { sampleSummary } from '@etcd-kloset/kloset/testing';

export const at = (secondsAfterNoon: number): Date =>
  new Date(Date.parse('2027-01-01T12:00Z') + Math.round(secondsAfterNoon * 1000));

/** A snapshot that holds only its own revision. Its id is that revision with the prefix `s`. */
export function snapshot(
  revision: number,
  second: number,
  changes: Partial<SnapshotSummary> = {},
): SnapshotSummary {
  return sampleSummary({
    id: `s${revision}`,
    revision,
    compactRevision: revision,
    time: at(second).toISOString(),
    ...changes,
  });
}

/** A segment with one write at each of these seconds. */
export function segment(
  after: number,
  seconds: readonly number[],
  changes: Partial<SegmentOutline> = {},
): SegmentOutline {
  const arrived = at(seconds.at(-1)!);
  const writeTimes = encodeWriteTimes(seconds.map((second, index) => [after + 1 + index, +at(second)]));
  const outline = {
    id: `after ${after}`,
    after,
    to: after + seconds.length,
    receivedMs: +arrived,
    arrived,
    writeTimes,
  };
  return { ...outline, ...changes } as SegmentOutline;
}

/** The catalog of a cluster with one timeline. */
export function buildCatalog(
  snapshots: SnapshotSummary[],
  segments: SegmentOutline[] = [],
): RestorePointCatalog {
  const ranges = listRestoreRanges({ number: 1, snapshots, segments }).map((range) => ({
    ...range,
    isCurrentTimeline: true,
  }));
  return { ranges, intactSnapshots: snapshots } as unknown as RestorePointCatalog;
}
