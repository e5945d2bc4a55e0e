/* Timelines that are built in memory, for the functions that need no store. */
import {
  encodeWriteTimes,
  type SegmentOutline,
  type SnapshotSummary,
  type StoredHistory,
  type Timeline,
} from '@etcd-kloset/kloset';
import { sampleSummary } from '@etcd-kloset/kloset/testing';
import { type RestorePointCatalog } from '../restore-point-catalog.ts';
import { listRestoreRanges } from '../restore-ranges.ts';

export const NOON_MS = Date.parse('2026-06-01T12:00Z');
/** In seconds. */
export const CENTURY = 100 * 365 * 86_400;
export const toMs = (secondsAfterNoon: number): number => NOON_MS + Math.round(secondsAfterNoon * 1000);
export const at = (secondsAfterNoon: number): Date => new Date(toMs(secondsAfterNoon));

export type SnapshotChanges = Omit<Partial<SnapshotSummary>, 'etcd'> & {
  readonly etcd?: Partial<SnapshotSummary['etcd']>;
};

export const IMPORTED: SnapshotChanges = {
  source: 'file',
  proof: 'unproven',
  etcd: { clusterId: undefined, timeline: undefined, linkedRevision: undefined },
};

/** A snapshot on the first timeline that holds only its own revision. Its id is that revision with the prefix `s`. */
export function snapshot(revision: number, second: number, changes: SnapshotChanges = {}): SnapshotSummary {
  return sampleSummary({
    id: `s${revision}`,
    revision,
    compactRevision: revision,
    time: at(second).toISOString(),
    ...changes,
    etcd: { clusterId: 'c1', timeline: 1, members: [], alarms: [], ...changes.etcd },
  });
}

/** A segment with one write at each of these seconds. */
export function segment(
  after: number,
  seconds: readonly number[],
  changes: Partial<SegmentOutline> = {},
): SegmentOutline {
  const arrived = at(seconds.at(-1) ?? 0);
  const writeTimes = encodeWriteTimes(seconds.map((second, index) => [after + 1 + index, toMs(second)]));
  const outline = {
    id: `after ${after}`,
    timeline: 1,
    after,
    to: after + seconds.length,
    receivedMs: +arrived,
    arrived,
    writeTimes,
  };
  return { ...outline, ...changes } as SegmentOutline;
}

export function timeline(
  snapshots: SnapshotSummary[],
  segments: SegmentOutline[] = [],
  number = 1,
): Timeline {
  return { number, snapshots, segments };
}

/** @param orphans segments that belong to no timeline */
export function history(
  timelines: Timeline[],
  orphans: SegmentOutline[] = [],
  skipped: StoredHistory['skipped'] = [],
): StoredHistory {
  return { timelines, segments: [...timelines.flatMap(({ segments }) => segments), ...orphans], skipped };
}

/** The catalog of these timelines, of which the last is the current one. */
export function catalogOf(timelines: readonly Timeline[], verifiedUpTo?: number): RestorePointCatalog {
  const ranges = timelines
    .flatMap(listRestoreRanges)
    .map((range) => ({ ...range, isCurrentTimeline: range.timeline === timelines.at(-1), verifiedUpTo }));
  return {
    ranges,
    intactSnapshots: timelines.flatMap(({ snapshots }) => snapshots),
  } as unknown as RestorePointCatalog;
}
