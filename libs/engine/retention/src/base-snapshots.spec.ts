import { type SegmentOutline } from '@etcd-kloset/kloset';
import { canBeBaseSnapshot, findWindowBase, findWindowNeeds } from './base-snapshots.ts';
import { type History, type HistorySnapshot } from './history.ts';
import {
  history,
  idAt,
  segment,
  snapshot,
  type SnapshotChanges,
  TICK,
  toHour,
  toMs,
} from './spec-support/build-history.ts';

interface Scene extends Partial<History> {
  readonly start?: number;
  readonly end?: number;
  readonly kept?: number[];
  readonly damaged?: (number | string)[];
  readonly limitBytes?: number;
}

/** Returns the hours of the additional bases, of the trusted snapshots, and of the base from which segments are needed. */
function findNeeds(
  snapshots: HistorySnapshot[],
  segments: SegmentOutline[],
  { start = 0, end, kept = [], damaged = [], limitBytes, ...changes }: Scene = {},
) {
  const damagedIds = new Set(damaged.map((each) => (typeof each === 'string' ? each : idAt(each))));
  const window = { startMs: toMs(start), ...(end !== undefined && { endMs: toMs(end) }) };
  const needs = findWindowNeeds(
    history(snapshots, segments, { damagedIds, ...changes }),
    window,
    (id) => kept.includes(toHour(id)),
    limitBytes,
  );
  const toHours = (ids: ReadonlySet<string>): number[] => [...ids].sort().map(toHour);
  return {
    bases: toHours(needs.baseIds),
    trusted: toHours(needs.trustedIds),
    since: (needs.sinceMs - toMs(-1 / 12)) / 3_600_000,
  };
}

/** A snapshot at each hour, each followed by a segment up to the next one. */
function follow(...hours: number[]): [HistorySnapshot[], SegmentOutline[]] {
  return [
    hours.map((hour, index) => snapshot(hour, { revision: 10 * (index + 1) })),
    hours.map((hour, index) => segment(hour + 0.5, 10 * (index + 1), 10 * (index + 2))),
  ];
}

it('the first snapshot after each change of users is a base', () => {
  const [snapshots, segments] = follow(0, 1, 2, 3, 4);
  const settings = [
    [false, 1],
    [false, 1],
    [false, 3],
    [true, 3],
    [true, 3],
  ] as const;
  const withUsers = snapshots.map((each, index): HistorySnapshot => {
    const [enabled, revision] = settings[index]!;
    return {
      ...each,
      summary: { ...each.summary!, etcd: { ...each.summary!.etcd, auth: { enabled, revision } } },
    };
  });
  expect(findNeeds(snapshots, segments).bases).toEqual([0, 4]);
  expect(findNeeds(withUsers, segments).bases).toEqual([0, 2, 3, 4]);
});

it('only a complete snapshot of rows from a running cluster is a base, or one whose record was not read', () => {
  const unusable: SnapshotChanges[] = [
    { isIncomplete: true },
    { isUnreadable: true },
    { hasRetiredKey: true },
    { encoding: 'opaque' },
    { etcd: { members: [], alarms: [] } },
  ];
  expect(unusable.map((changes) => canBeBaseSnapshot(snapshot(1, changes)))).not.toContain(true);
  expect([snapshot(1), { ...snapshot(1), summary: undefined }].map(canBeBaseSnapshot)).toEqual([true, true]);
});

it("a window's base is the last listed, intact snapshot of the cluster up to its start, or else the first", () => {
  const others = [
    snapshot(3, { lastUnambiguousId: idAt(2) }),
    snapshot(4),
    snapshot(5, { state: 'expired' }),
    snapshot(6, { isIncomplete: true }),
    snapshot(7),
  ];
  const find = (snapshots: HistorySnapshot[], start: number): string | undefined =>
    findWindowBase(history(snapshots, undefined, { damagedIds: new Set([idAt(4)]) }), toMs(start))?.id;
  const all = [snapshot(1), snapshot(2), ...others];
  expect([find(all, 7), find(all, 7 - TICK), find(others, 6), find(all, 0)]).toEqual([
    idAt(7),
    idAt(2),
    idAt(3),
    undefined,
  ]);
});

describe('a window needs', () => {
  it('its base, and no further snapshot within 25 hours', () => {
    expect(findNeeds(...follow(1, 2, 3, 27), { start: 2.2, kept: [27] })).toEqual({
      bases: [2],
      trusted: [2],
      since: 2,
    });
    expect(findNeeds(...follow(1, 2, 3, 27 + TICK), { start: 2.2, kept: [27 + TICK] }).bases).toEqual([2, 3]);
  });

  it('the last snapshot, on which all further writes are replayed', () => {
    expect(findNeeds(...follow(1, 2, 3))).toEqual({ bases: [1, 3], trusted: [1], since: 1 / 12 });
  });

  it('no additional base where the rules keep one', () => {
    expect(findNeeds(...follow(1, 20, 25, 40), { start: 1, kept: [1, 20, 40] })).toEqual({
      bases: [],
      trusted: [1, 20],
      since: 1,
    });
  });

  it('a base whenever the replay would exceed its limit, counting a segment that spans snapshots once', () => {
    const scene = { start: 1, kept: [1, 5] };
    // Each revision counts as 500 bytes.
    expect(
      [15_000, 14_999, 9999].map(
        (limitBytes) => findNeeds(...follow(1, 2, 3, 4, 5), { ...scene, limitBytes }).bases,
      ),
    ).toEqual([[4], [3], [2, 3, 4]]);
    expect(
      findNeeds(follow(1, 2, 3, 4, 5)[0], [segment(5.5, 10, 50)], { ...scene, limitBytes: 20_000 }).bases,
    ).toEqual([]);
  });

  it('the first snapshot after a gap, a corrupt segment or a damaged base', () => {
    const [snapshots, segments] = follow(1, 2, 3, 4, 5);
    const scene = { start: 1, kept: [5] };
    expect(findNeeds(snapshots, segments.toSpliced(1, 1), scene).bases).toEqual([1, 3]);
    expect(findNeeds(snapshots, segments, { ...scene, damaged: [segments[1]!.id] }).bases).toEqual([1, 3]);
    expect(findNeeds(snapshots, segments, { ...scene, damaged: [1] })).toMatchObject({
      bases: [1, 2],
      trusted: [1, 2],
    });
  });

  it('a snapshot that alone holds a revision of its segments', () => {
    const findBases = (after: number, to: number, compactRevision = 30): number[] =>
      findNeeds(
        [snapshot(2, { compactRevision: 16 }), snapshot(3, { compactRevision })],
        [segment(1, after, to)],
        { kept: [3] },
      ).bases;
    expect([findBases(10, 16), findBases(10, 15), findBases(19, 20), findBases(21, 22)]).toEqual([
      [2],
      [],
      [2],
      [],
    ]);
    expect([findBases(17, 19, 19), findBases(17, 19, 18)]).toEqual([[2], []]);
  });

  it('the earlier of two snapshots of one revision only if the later is damaged', () => {
    const snapshots = [snapshot(1, { revision: 10 }), snapshot(2, { revision: 10 })];
    expect(findNeeds(snapshots, [segment(3, 10, 20)])).toMatchObject({ bases: [2], trusted: [2] });
    expect(findNeeds(snapshots, [segment(3, 10, 20)], { damaged: [2] }).bases).toEqual([1, 2]);
    expect(findNeeds(snapshots, [segment(3, 10, 10)], { damaged: [2] }).bases).toEqual([]);
  });

  it('the last snapshot of a timeline if it has writes that the change log lacks', () => {
    const findBases = (revision: number, start = 0): number[] =>
      findNeeds([snapshot(1), snapshot(2, { revision })], [segment(1.2, 10, 12), segment(1.5, 12, 15)], {
        start,
      }).bases;
    expect([
      findBases(16),
      findNeeds([snapshot(1), snapshot(2), snapshot(3)], [segment(1.5, 10, 15)]).bases,
    ]).toEqual([
      [1, 2],
      [1, 3],
    ]);
    expect(findBases(16, 1.6)).toEqual([]);
  });

  it('a forgotten snapshot only for what the listed ones leave uncovered, and never a released one', () => {
    const [snapshots, segments] = follow(1, 2, 3, 4);
    const findBases = (state: HistorySnapshot['state'], index: number): number[] =>
      findNeeds(snapshots.with(index, { ...snapshots[index]!, state }), segments, { kept: [4] }).bases;
    expect([findBases('expired', 1), findBases('expired', 0), findBases('released', 0)]).toEqual([
      [1],
      [1, 2],
      [2],
    ]);
  });
});

describe('a segment belongs to a window', () => {
  const findBases = (scene: Scene, changes: Partial<SegmentOutline> = {}): number[] =>
    findNeeds([snapshot(1), snapshot(9)], [segment(5, 10, 15, changes)], { kept: [9], ...scene }).bases;

  it('from its start up to its end', () => {
    expect(
      [{ start: 5 }, { start: 5 + TICK }, { end: 5 }, { end: 5 - TICK }].map((scene) => findBases(scene)),
    ).toEqual([[1], [], [1], []]);
  });

  it('not if it only records a loss', () => {
    expect(findBases({ start: 2 }, { lost: [10, 15] })).toEqual([]);
  });

  it('if it follows the newest snapshot, however long ago the follower stopped', () => {
    const scene = { start: 50, changeLogEndMs: toMs(2.5) };
    expect(findNeeds(...follow(1, 2), scene)).toEqual({ bases: [2], trusted: [2], since: 2 });
    const snapshots = [snapshot(1), snapshot(60)];
    const findSince = (changes: Scene): number => findNeeds(snapshots, [], { ...scene, ...changes }).since;
    expect([
      findSince({}),
      findSince({ changeLogEndMs: toMs(50) }),
      findSince({ changeLogEndMs: undefined }),
      findSince({ end: 55 }),
    ]).toEqual([60, 1, 1, 1]);
  });
});
