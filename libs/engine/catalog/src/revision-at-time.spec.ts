import { encodeWriteTimes, type SegmentOutline, type WriteTime } from '@etcd-kloset/kloset';
import { sampleSummary } from '@etcd-kloset/snapshot-io/testing';
import { findRevisionAtTime } from './revision-at-time.ts';

const START = 1_800_000_000_000;

/** @param times revisions, and milliseconds since the snapshot */
function timely(after: number, ...times: WriteTime[]): SegmentOutline {
  const [to, last] = times.at(-1)!;
  const writeTimes = encodeWriteTimes(times.map(([revision, ms]) => [revision, START + ms]));
  return {
    timeline: 1,
    after,
    to,
    writeTimes,
    receivedMs: START + last,
    arrived: new Date(START + last),
  } as SegmentOutline;
}

function late(after: number, to: number, receivedMs: number, notBefore?: number): SegmentOutline {
  return {
    timeline: 1,
    after,
    to,
    writeTimes: '',
    receivedMs: START + receivedMs,
    arrived: new Date(START + receivedMs),
    notBefore: notBefore && START + notBefore,
  } as SegmentOutline;
}

/** Returns the revision, and the upper end of the range if it is uncertain. */
function revisionAt(
  ms: number,
  segments: readonly SegmentOutline[],
  later: readonly WriteTime[] = [],
): unknown {
  const snapshots = [[120, 0] as const, ...later].map(([revision, at]) =>
    sampleSummary({ time: new Date(START + at).toISOString(), revision }),
  );
  const found = findRevisionAtTime({ number: 1, snapshots, segments }, new Date(START + ms));
  return found?.uncertainUpTo === undefined ? found?.revision : [found.revision, found.uncertainUpTo];
}

describe('findRevisionAtTime', () => {
  const segments = [
    timely(120, [121, 5000], [122, 5400], [123, 5401]),
    timely(123, [124, 60_000]),
    timely(130, [131, 90_000], [132, 95_000]),
  ];

  it.each([
    ['before the first write', 4999, 120],
    ['at a write', 5000, 121],
    ['between two writes of the same second', 5399, 121],
    ['between two writes that are a millisecond apart', 5400, 122],
    ['between two segments', 30_000, 123],
    ['after a gap', 92_000, 131],
  ])('is exact %s', (_, ms, revision) => {
    expect(revisionAt(ms, segments)).toBe(revision);
  });

  it('has no answer before the first snapshot, in a gap, or after the last write', () => {
    expect([-1, 70_000, 95_001].map((ms) => revisionAt(ms, segments))).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
  });

  it('knows that nothing was written if a later snapshot has the same revision', () => {
    expect(revisionAt(99_000, segments, [[132, 100_000]])).toBe(132);
  });

  it('returns the safe end of a range for writes that the follower received late', () => {
    const paused = [
      timely(120, [121, 1000]),
      late(121, 125, 50_000, 10_000),
      late(125, 127, 50_100),
      timely(127, [128, 60_000]),
    ];
    expect([9000, 20_000, 50_050, 55_000].map((ms) => revisionAt(ms, paused))).toEqual([
      121,
      [121, 127],
      [125, 127],
      127,
    ]);
    expect(revisionAt(20_000, paused, [[123, 15_000]])).toEqual([123, 127]);
  });

  it('extends the range to the next snapshot if the change log ends within it', () => {
    const killed = late(120, 125, 50_000);
    expect(revisionAt(20_000, [killed], [[130, 60_000]])).toEqual([120, 130]);
    const caughtUp = { ...killed, upToDateAt: START + 50_000 };
    expect(revisionAt(20_000, [caughtUp], [[130, 60_000]])).toEqual([120, 125]);
  });

  it('widens the range by the disagreement between the clocks of the follower and the store', () => {
    const ahead = [{ ...timely(120, [121, 61_000], [122, 62_000], [123, 90_000]), clockError: 60_000 }];
    expect([500, 2500].map((ms) => revisionAt(ms, ahead))).toEqual([120, [120, 122]]);
  });

  it('never includes a later write of a busy segment, whose times are thinned out', () => {
    const times = Array.from({ length: 6000 }, (_, index): WriteTime => [121 + index, 10 * (index + 1)]);
    const busy = [timely(120, ...times)];
    expect(busy[0]!.writeTimes.length).toBeLessThan(2000);
    for (let ms = 500; ms < 59_000; ms += 997) {
      const [safe, upTo = safe] = [revisionAt(ms, busy)].flat() as [number, number?];
      const actual = 120 + Math.floor(ms / 10);
      expect([safe <= actual, actual <= upTo, upTo - safe < 150]).toEqual([true, true, true]);
    }
  });
});
