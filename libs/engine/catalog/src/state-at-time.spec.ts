import { encodeWriteTimes, type Timeline } from '@etcd-kloset/kloset';
import { findRevisionAtTime, findStateAtTime, type StateAtTime } from './revision-at-time.ts';
import { at, segment, snapshot, timeline, toMs } from './spec-support/outlines.ts';
import { createWriteTimeLookup } from './write-time.ts';

const BASE = snapshot(10, 0);
const findState = (of: Timeline, second: number): StateAtTime => findStateAtTime(of, at(second))!;
const late = { writeTimes: '' };

describe('the revision at a time', () => {
  it('has the earliest known time of its write, and the time of the next write', () => {
    const stored = timeline(
      [BASE, snapshot(11, 15)],
      [segment(10, [18], late), segment(10, [10, 20]), segment(12, [30, 40], late)],
    );
    expect(findRevisionAtTime(stored, at(5))).toEqual({ revision: 10, written: at(0), next: at(10) });
    expect(findRevisionAtTime(stored, at(19))).toEqual({ revision: 11, written: at(10), next: at(20) });
    expect(findRevisionAtTime(stored, at(20))).toEqual({
      revision: 12,
      written: at(20),
      next: at(40),
      uncertainUpTo: 14,
    });
  });

  it('is 1 for an etcd without writes', () => {
    expect(findRevisionAtTime(timeline([snapshot(0, 0), snapshot(0, 20)]), at(10))).toEqual({
      revision: 1,
      written: at(0),
    });
  });

  it('ignores a retraction', () => {
    expect(findState(timeline([BASE], [segment(10, [5], { missed: [10, 12] })]), 9).revision).toBe(10);
  });

  it.each([
    [10, 20, 11],
    [10, 19.999, 10],
    [-10, 10, 11],
    [-10, 9.999, 10],
  ])(
    "counts a snapshot whose store's clock differed by %i s at second %f as revision %i",
    (offset, second, revision) => {
      expect(
        findState(timeline([BASE, snapshot(11, 10, { clockOffsetMs: offset * 1000 })]), second).revision,
      ).toBe(revision);
    },
  );

  it.each([
    [11, 11],
    [11.001, 12],
  ])("prefers the follower's time for a write just after a snapshot's time: %f", (writtenAt, revision) => {
    expect(findState(timeline([BASE, snapshot(12, 10)], [segment(10, [5, writtenAt])]), 10.5).revision).toBe(
      revision,
    );
  });
});

describe('a state is continued', () => {
  it.each([
    ['by a heartbeat', timeline([BASE], [segment(10, [], { upToDateAt: toMs(20) })])],
    [
      'by a heartbeat with a clock error',
      timeline([BASE], [segment(10, [], { upToDateAt: toMs(25), clockError: 5000 })]),
    ],
    ['by a snapshot of the same revision', timeline([BASE, snapshot(10, 20), snapshot(12, 90)])],
    [
      'by a snapshot that the store dates earlier',
      timeline([BASE, snapshot(10, 25, { clockOffsetMs: -5000 })]),
    ],
    ['by a snapshot that the store dates later', timeline([BASE, snapshot(10, 20, { clockOffsetMs: 5000 })])],
  ])('%s up to its earliest possible time', (_, stored) => {
    expect([20, 20.001].map((second) => findState(stored, second).isContinued)).toEqual([true, false]);
  });
});

it('the cluster counts as seen at a time only while a follower was watching a history that was not undone', () => {
  const watching = segment(10, [50], { connectedAt: toMs(10), seenAt: toMs(30) });
  const stored = timeline([BASE], [watching]);
  expect([9, 10, 30, 31].map((second) => findState(stored, second).seenAtMs)).toEqual(
    [0, 10, 30, 30].map(toMs),
  );
  const findSeenAt = (...undone: [number, number][]): number =>
    findState({ ...stored, undone: undone.map(([after, to]) => segment(after, [], { to })) }, 20).seenAtMs;
  expect([findSeenAt([10, 11], [20, 21]), findSeenAt([9, 10], [11, 12])]).toEqual([0, 20].map(toMs));
  expect(
    findState(timeline([BASE], [segment(10, [50]), { ...watching, seenAt: toMs(5) }]), 20).seenAtMs,
  ).toBe(toMs(20));
});

describe('later revisions may have been written by a time', () => {
  const listUpperEnds = (stored: Timeline, ...seconds: number[]): (number | undefined)[] =>
    seconds.map((second) => findState(stored, second).uncertainUpTo);

  it('after the follower lost contact, allowing for its clock error', () => {
    expect(
      listUpperEnds(
        timeline([BASE], [segment(10, [50], { ...late, notBefore: toMs(20), clockError: 5000 })]),
        15,
        15.001,
      ),
    ).toEqual([undefined, 11]);
    expect(
      listUpperEnds(
        timeline([BASE], [segment(10, [21], { notBefore: toMs(20), clockError: 5000 })]),
        15.999,
        16,
      ),
    ).toEqual([undefined, 11]);
  });

  it('within a second before a time that stands for several writes, or comes from version 0.1', () => {
    const thinnedOut = segment(10, [20, 20], { writeTimes: encodeWriteTimes([[12, toMs(20)]]) });
    expect(listUpperEnds(timeline([BASE], [thinnedOut]), 19, 19.001)).toEqual([undefined, 12]);
    expect(listUpperEnds(timeline([BASE], [segment(10, [20], { timeline: undefined })]), 19, 19.001)).toEqual(
      [undefined, 11],
    );
  });

  it('up to the next snapshot, unless the end of the change log was up to date then', () => {
    const segments = [segment(9, [], { upToDateAt: toMs(90) }), segment(10, [50], late)];
    expect(listUpperEnds(timeline([BASE, snapshot(15, 60), snapshot(20, 70)], segments), 20)).toEqual([15]);
    expect(listUpperEnds(timeline([BASE, snapshot(15, 60)]), 20)).toEqual([undefined]);
  });
});

it('a revision has the time of its write, of its segment or of the first snapshot that holds it', () => {
  const findTime = createWriteTimeLookup(
    timeline([snapshot(0, -5), BASE, snapshot(20, 90)], [segment(10, [10, 20]), segment(12, [30, 40], late)]),
  );
  expect([1, 10, 12, 11, 13, 14, 15, 21].map(findTime)).toEqual([
    ...[
      [-5, false],
      [0, false],
      [20, true],
      [10, true],
      [40, false],
      [40, false],
      [90, false],
    ].map(([second, isExact]) => ({ time: at(Number(second)), isExact })),
    undefined,
  ]);
});
