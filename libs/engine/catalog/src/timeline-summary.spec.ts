import { type Timeline } from '@etcd-kloset/kloset';
import { at, catalogOf, IMPORTED, NOON_MS, segment, snapshot, timeline } from './spec-support/outlines.ts';
import { summarizeTimeline, type TimelineSummary, toMassDeletionReport } from './timeline-summary.ts';

const POLICY = { minKeys: 20, minPercent: 2, hold: 3_600_000 };
const time = (second: number): string => at(second).toISOString();
const summarize = (timelines: Timeline[], since = 0, now = 3600, verifiedUpTo?: number): TimelineSummary =>
  summarizeTimeline(catalogOf(timelines, verifiedUpTo), at(since), at(now), POLICY);
const counts = (minute: number, kind: string, written: number, deleted: number) => ({
  minute: NOON_MS / 60_000 + minute,
  kind,
  written,
  deleted,
  firstDeletion: 11,
  keysLeft: 70,
});

it('a chart has at most 400 buckets, and a week is the longest', () => {
  expect(
    [400, 401, 800, 1440 * 400 + 1].map((minutes) => summarize([], 0, minutes * 60).bucketSeconds),
  ).toEqual([60, 120, 120, 604_800]);
});

it('a chart adds up the activity of each bucket since its start', () => {
  const activity = [
    counts(4, 'secrets', 1, 2),
    counts(2, 'secrets', 10, 1),
    counts(3, 'pods', 5, 3),
    counts(1, 'secrets', 7, 0),
    counts(0, 'secrets', 99, 0),
  ];
  expect(
    summarize([timeline([snapshot(10, 0)], [segment(10, [300], { activity })])], 60, 800 * 60).activity,
  ).toEqual([
    { time: time(0), writes: 7, deletions: 0, routineDeletions: 0 },
    { time: time(120), writes: 15, deletions: 4, routineDeletions: 3 },
    { time: time(240), writes: 1, deletions: 2, routineDeletions: 0 },
  ]);
});

it('a range ends with its last write or its last snapshot, and is verified until one of these', () => {
  const stored = timeline(
    [snapshot(10, 0), snapshot(11, 15), snapshot(12, 25)],
    [segment(10, [10, 20, 30])],
    3,
  );
  const findRange = (verifiedUpTo?: number, of = stored) => summarize([of], 0, 60, verifiedUpTo).ranges[0]!;
  expect(findRange()).toEqual({ timeline: 3, from: 10, to: 13, begins: time(0), ends: time(30) });
  expect([11, 13].map((revision) => findRange(revision).verifiedUntil)).toEqual([time(15), time(30)]);
});

it.each([
  [
    'no change log',
    [],
    [
      [0, 0],
      [100, 100],
    ],
  ],
  [
    'a change log that ends early',
    [segment(10, [10])],
    [
      [0, 10],
      [100, 100],
    ],
  ],
  ['a change log that continues', [segment(10, [10, 20]), segment(12, [130])], [[0, 130]]],
  [
    'writes that were received late',
    [segment(10, [10]), segment(11, [60], { writeTimes: '', notBefore: +at(20) }), segment(12, [130])],
    [
      [0, 20],
      [60, 130],
    ],
  ],
])('with %s, a chart covers only the times that can be restored', (_, segments, expected) => {
  // The second snapshot holds every revision since the first.
  const stored = timeline([snapshot(10, 0), snapshot(12, 100, { compactRevision: 0 })], segments);
  expect(summarize([stored]).ranges.map(({ begins, ends }) => [begins, ends])).toEqual(
    expected.map((seconds) => seconds.map(time)),
  );
});

it('a chart has the gaps of a change log and the rollbacks, as far as they end after its start', () => {
  const timelines = [
    timeline([snapshot(1, -50, IMPORTED)], [], 1),
    timeline([snapshot(5, -20), snapshot(10, 0), snapshot(20, 100)], [segment(10, [10])], 2),
    timeline([snapshot(3, 200), snapshot(8, 300)], [segment(3, [], { seenAt: 0 })], 3),
  ];
  expect(summarize(timelines, -60)).toMatchObject({
    gaps: [{ begins: time(10), ends: time(100) }],
    rollbacks: [{ time: time(200), timeline: 3 }],
  });
  const count = ({ ranges, gaps, rollbacks }: TimelineSummary): number[] => [
    ranges.length,
    gaps.length,
    rollbacks.length,
  ];
  expect([100, 101, 201].map((since) => count(summarize(timelines, since)))).toEqual([
    [3, 1, 1],
    [2, 0, 1],
    [1, 0, 0],
  ]);
});

it('a mass deletion is charted until its end, and reported with its hold and the command that recovers from it', () => {
  const stored = [
    timeline([snapshot(10, 0)], [segment(10, [5, 900], { activity: [counts(0, 'secrets', 0, 30)] })]),
  ];
  expect(summarize(stored, 60).massDeletions).toEqual([]);
  expect(toMassDeletionReport('prod', summarize(stored, 59).massDeletions[0]!, POLICY)).toMatchObject({
    deleted: 30,
    since: time(0),
    until: time(60),
    heldUntil: time(3600),
    command: 'etcd-kloset recover latest --store STORE --cluster prod --revision 10',
  });
});
