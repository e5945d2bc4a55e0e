import { EXTRA_BASE_LABELS, type RetentionRules } from '@etcd-kloset/kloset';
import { HOUR_MS } from '@etcd-kloset/timing';
import {
  chooseSnapshotsToKeep,
  chooseUndisputedSnapshots,
  findLateArrivals,
  isRuleName,
} from './choose-snapshots-to-keep.ts';
import { type HistorySnapshot } from './history.ts';
import { at, idAt, snapshot, type SnapshotChanges, TICK, toHour } from './spec-support/build-history.ts';

const UNVERIFIED = { proof: 'unproven' } as const;
const REQUESTED = { keepForMs: 1 };
const MINUTE = 1 / 60;

function listKept(snapshots: HistorySnapshot[], rules: RetentionRules, intervalHours?: number): number[] {
  const kept = chooseSnapshotsToKeep(snapshots, rules, {
    getIntervalMs: () => intervalHours && intervalHours * HOUR_MS,
  });
  return [...kept.keys()].sort().map(toHour);
}

it('only the rules are rule names', () => {
  expect(['last', 'within', 'daily', 'held'].filter(isRuleName)).toEqual(['last', 'within', 'daily']);
});

it('each rule that keeps a snapshot is named once', () => {
  const kept = chooseSnapshotsToKeep([snapshot(1), snapshot(2), snapshot(3)], {
    within: '2h',
    last: 1,
    daily: 1,
  });
  expect(Object.fromEntries(kept)).toEqual({ [idAt(2)]: ['within'], [idAt(3)]: ['within', 'last', 'daily'] });
});

it('a day is represented by its best snapshot: verified, then unverified, then requested, then incomplete', () => {
  const ranks: SnapshotChanges[] = [
    {},
    UNVERIFIED,
    REQUESTED,
    { isIncomplete: true },
    { isIncomplete: true },
  ];
  const day = ranks.map((changes, index) => snapshot(index + 1, changes));
  expect([0, 1, 2, 3].map((from) => listKept(day.slice(from), { daily: 1 }))).toEqual([[1], [2], [3], [5]]);
});

it.each<[string, SnapshotChanges]>([
  ['an import', { source: 'file' }],
  ['a snapshot of another cluster', { lastUnambiguousId: idAt(1) }],
  ['a late arrival', { arrived: at(4 + TICK) }],
  ['a requested backup', REQUESTED],
  ['an extra base snapshot', { labels: EXTRA_BASE_LABELS }],
])('%s does not use up the rule `last`', (_, changes) => {
  expect(listKept([snapshot(0), snapshot(1), snapshot(2, changes), snapshot(3)], { last: 2 }, 1)).toEqual([
    1, 2, 3,
  ]);
});

it("the first verified snapshot of each of the policy's intervals counts for the rules", () => {
  const snapshots = [
    snapshot(1),
    snapshot(6, UNVERIFIED),
    snapshot(7),
    snapshot(8),
    snapshot(12, UNVERIFIED),
    snapshot(13, UNVERIFIED),
    snapshot(14, UNVERIFIED),
  ];
  expect(listKept(snapshots, { last: 2 }, 6)).toEqual([7, 12, 13, 14]);
  expect(listKept(snapshots.slice(0, 5), { daily: 1 }, 6)).toEqual([7, 8]);
});

it('without an interval, the last snapshot of each hour counts, unless another follows within five minutes', () => {
  const list = (gap: number): number[] =>
    listKept(
      [1, 1.5, 3 - MINUTE, 3 - MINUTE + gap, 3.25, 3.5].map((hour) => snapshot(hour)),
      { last: 2 },
    );
  expect([list(5 * MINUTE)[0], list(5 * MINUTE + TICK)[0]]).toEqual([1.5, toHour(idAt(3 - MINUTE))]);
});

it('a snapshot is late if it arrived more than an hour after a newer one', () => {
  const snapshots = [
    snapshot(1, { arrived: at(5 + TICK) }),
    snapshot(2, { arrived: at(5) }),
    snapshot(3, { arrived: at(4) }),
    snapshot(4, { arrived: at(4.5) }),
  ];
  expect([...findLateArrivals(snapshots)]).toEqual([idAt(1)]);
});

it.each([
  [125, [2, 3]],
  [125 + TICK, [1, 2, 3]],
])(
  'a batch of old snapshots that arrives at hour %f displaces one from hour 100 only within 25 hours',
  (arrival, kept) => {
    expect(
      listKept(
        [
          snapshot(1, { arrived: at(100) }),
          snapshot(2, { arrived: at(arrival) }),
          snapshot(3, { arrived: at(arrival) }),
        ],
        { last: 2 },
        1,
      ),
    ).toEqual(kept);
  },
);

it('a snapshot that arrives more than 25 hours after its time does not displace an earlier import', () => {
  const list = (delay: number): number[] =>
    listKept(
      [
        snapshot(1, { arrived: at(30) }),
        snapshot(29, { arrived: at(29 + delay) }),
        snapshot(29.5, { arrived: at(99) }),
      ],
      { last: 1 },
      0.5,
    );
  expect([list(25), list(27)]).toEqual([
    [29, 29.5],
    [1, 29, 29.5],
  ]);
});

it('only scheduled, timely backups that every reading of the rules keeps are undisputed', () => {
  const list = (snapshots: HistorySnapshot[], rules: RetentionRules): number[] =>
    chooseUndisputedSnapshots(snapshots, rules).map(({ id }) => toHour(id));
  const disputed: SnapshotChanges[] = [
    REQUESTED,
    { keepForMs: 0 },
    { source: 'file' },
    { arrived: at(50) },
    { labels: EXTRA_BASE_LABELS },
  ];
  expect(
    list(
      [
        ...disputed.map((changes, index) => snapshot(index, changes)),
        { ...snapshot(8), summary: undefined },
        snapshot(9),
      ],
      { last: -1, daily: 1 },
    ),
  ).toEqual([9, 8]);
  const day = [snapshot(1), snapshot(2, UNVERIFIED), snapshot(3, { labels: EXTRA_BASE_LABELS })];
  expect([list(day, { daily: 1 }), list(day.slice(1), { daily: 1 })]).toEqual([[1], [2]]);
});
