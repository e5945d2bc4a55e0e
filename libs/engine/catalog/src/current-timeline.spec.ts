import { newTimestampedId, type Timeline } from '@etcd-kloset/kloset';
import { listChangeLogDamage } from './change-log-damage.ts';
import {
  describeUncertainTimelineOrder,
  findCurrentTimeline,
  findNewerImport,
  findNewerSegmentsWithoutBase,
  findNewestSnapshotOrSegment,
  findSegmentsWithoutBase,
  hasSegmentOfUnknownAge,
} from './current-timeline.ts';
import {
  at,
  CENTURY,
  history,
  IMPORTED,
  segment,
  snapshot,
  type SnapshotChanges,
  timeline,
  toMs,
} from './spec-support/outlines.ts';

const imported = (revision: number, second: number, changes: SnapshotChanges = {}): Timeline =>
  timeline([snapshot(revision, second, { ...IMPORTED, ...changes })]);

describe('the current timeline', () => {
  const [followed, rolledBack] = [
    timeline([snapshot(10, 0)], [segment(10, [50])]),
    timeline([snapshot(5, 20)]),
  ];

  it('is the one that was observed last, and an import only if there is no other', () => {
    expect(findCurrentTimeline([followed, rolledBack, imported(99, 90)])).toBe(followed);
    expect(findCurrentTimeline([imported(2, 0), imported(3, 1), imported(1, 2)])!.snapshots[0]!.id).toBe(
      's1',
    );
  });

  it('is the one with the last snapshot if version 0.1 has written all of them', () => {
    const unnumbered = (each: Timeline): Timeline => ({
      ...each,
      snapshots: each.snapshots.map((one) => ({ ...one, etcd: { ...one.etcd, timeline: undefined } })),
    });
    expect(findCurrentTimeline([followed, rolledBack].map(unnumbered))!.segments).toEqual([]);
    const upgraded = {
      ...followed,
      snapshots: [...unnumbered(followed).snapshots, snapshot(10, 1), snapshot(10, 2)],
    };
    expect(findCurrentTimeline([upgraded, unnumbered(rolledBack)])).toBe(upgraded);
  });

  it.each([{ seenAt: toMs(CENTURY) }, { connectedAt: toMs(CENTURY) }])(
    'is neither chosen nor put in doubt by a segment from the future: %j',
    (times) => {
      const before = timeline([snapshot(10, 0)], [segment(10, [10], times)]);
      expect(findCurrentTimeline([before, rolledBack])).toBe(rolledBack);
      expect(describeUncertainTimelineOrder(history([before, rolledBack]), rolledBack)).toBeUndefined();
    },
  );

  it('is not chosen by a retraction, or by a snapshot from the future unless that is its only one', () => {
    const [future, retraction] = [snapshot(11, CENTURY), segment(10, [90], { missed: [10, 12] })];
    expect(findNewestSnapshotOrSegment(timeline([snapshot(10, 0), future], [retraction])).id).toBe('s10');
    expect(findNewestSnapshotOrSegment(timeline([future]))).toBe(future);
  });
});

it.each<[string, Timeline, boolean]>([
  ['is later and has a higher revision', imported(21, 11), true],
  ['has the same time', imported(21, 10), false],
  ['has only the revision of an earlier timeline', imported(20, 11), false],
  ['may be from another cluster', imported(21, 11, { lastUnambiguousId: 's5' }), false],
])('an import that %s is newer than everything else: %#', (_, file, isNewer) => {
  const current = timeline([snapshot(5, 10)]);
  expect(findNewerImport([timeline([snapshot(20, 0)]), imported(99, 1), current, file], current)).toBe(
    isNewer ? file.snapshots[0] : undefined,
  );
});

describe('segments without a base snapshot', () => {
  const orphans = [
    segment(10, [5]),
    segment(9, [10]),
    segment(1, [11]),
    segment(30, [50], { lost: [30, 31] }),
  ];

  it('are newer than a timeline by their time, and than an import by their revision too', () => {
    const listNewer = (of: Timeline): string[] =>
      findNewerSegmentsWithoutBase(history([of], orphans), of).map(({ id }) => id);
    expect(listNewer(timeline([snapshot(10, 10)]))).toEqual(['after 1']);
    expect(listNewer(imported(10, 10))).toEqual(['after 10', 'after 1']);
    expect(
      findSegmentsWithoutBase(history([timeline([snapshot(10, 0)], [segment(10, [90])])], orphans)),
    ).toEqual(orphans.slice(0, 3));
  });

  it.each([
    [9, 11, true, true],
    [10, 11, true, false],
    [11, 12, false, false],
    [9, 10, false, false],
  ])(
    'that were seen at second %i by a follower that connected at %i may be newer than a snapshot at 10',
    (seen, connected, isUncertain, isAgeUnknown) => {
      const stopped = segment(3, [seen], { connectedAt: toMs(connected) });
      const current = timeline(
        [snapshot(10, 10)],
        [segment(9, [], { seenAt: toMs(5), connectedAt: toMs(20) })],
      );
      expect(describeUncertainTimelineOrder(history([current], [stopped]), current) !== undefined).toBe(
        isUncertain,
      );
      expect(hasSegmentOfUnknownAge(history([current], [stopped]), current.snapshots[0]!)).toBe(isAgeUnknown);
    },
  );
});

describe('the damage in a change log', () => {
  const idAt = (second: number, suffix = ''): string => newTimestampedId(at(second)) + suffix;
  const skip = (id: string, second: number, reason: 'corrupt' | 'revoked-key' = 'corrupt') => ({
    id,
    size: 1,
    modified: at(second),
    reason,
  });
  const lostId = idAt(20);

  it.each([
    ['the lost segment', lostId, lostId, 'revoked-key'],
    ['another segment', lostId, idAt(21), 'missing'],
    ["a merged object of the lost segment's hour", lostId, idAt(21, '-joined'), 'revoked-key'],
    ['a merged object of another hour', lostId, idAt(-20, '-joined'), 'missing'],
    ['any segment of that hour, before version 0.3', undefined, idAt(21), 'revoked-key'],
    ['a segment of another hour, before version 0.3', undefined, idAt(-20), 'missing'],
  ])('has its cause from %s', (_, previous, skippedId, kind) => {
    const next = segment(12, [30], {
      id: idAt(30),
      previous,
      connectedAt: previous === undefined ? undefined : 0,
    });
    const stored = timeline([snapshot(10, 0)], [segment(10, [10]), next]);
    const verdict =
      kind === 'missing'
        ? 'is missing'
        : 'was written with a revoked key, and is ignored without --allow-retired-keys';
    expect(
      listChangeLogDamage(
        history([stored], [], [skip(skippedId, 21, 'revoked-key')]),
        stored,
        true,
        new Set(),
      ),
    ).toEqual([
      { kind, after: 11, to: 12, message: `the part of the change log with revision 12 ${verdict}` },
    ]);
  });

  it('has the corrupt segments at which a range ends, and an unreadable end of the current timeline, oldest first', () => {
    const segments = [
      segment(8, [-9, -8]),
      segment(10, [1]),
      segment(11, [2, 3]),
      segment(20, [11], { connectedAt: 0 }),
      segment(22, [13]),
      segment(23, [14], { id: 'retraction', lost: [1, 2], after: 21 }),
    ];
    const stored = timeline(
      [snapshot(10, 0), snapshot(20, 10, { compactRevision: 15 })],
      segments.map((each) => ({ ...each, id: each.after === 22 ? idAt(13) : each.id })),
    );
    const list = (isCurrent: boolean, idSecond: number, arrival: number): string[] =>
      listChangeLogDamage(
        history([stored], [], [skip(idAt(idSecond), arrival)]),
        stored,
        isCurrent,
        new Set(['after 8', 'after 11', 'retraction']),
      ).map(({ kind, after, to }) => `${kind} ${after}..${to ?? ''}`);
    expect(list(true, 14, 14)).toEqual(['corrupt 11..13', 'corrupt 21..22', 'corrupt 23..']);
    for (const [isCurrent, idSecond, arrival] of [
      [false, 14, 14],
      [true, 13, 14],
      [true, 14, 13],
    ] as const)
      expect(list(isCurrent, idSecond, arrival)).toHaveLength(2);
  });
});
