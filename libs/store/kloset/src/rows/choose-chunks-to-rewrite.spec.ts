import * as fc from 'fast-check';
import { MEBIBYTE, POLICY, simulateHourlyBackups, type Cohort } from '../spec-support/simulated-store.ts';
import { type ChunkUse } from './live-map.ts';
import { chooseChunksToRewrite, YOUNG_MERGE_THRESHOLD } from './choose-chunks-to-rewrite.ts';

const sampleChunkUse = (held: number, live: number, rows = live > 0 ? 100 : 0): ChunkUse => ({
  chunk: {
    digest: '',
    objectSize: 0,
    table: '',
    section: 0,
    rows: 100,
    plainBytes: held,
    firstMain: 1,
    firstSub: 0,
    live: undefined,
  },
  bits: new Uint8Array(0),
  rows,
  bytes: live,
});
const FULL = POLICY.chunkBytes;

describe('the chunks to rewrite', () => {
  it('include every chunk that is less than a tenth live', () => {
    const uses = [
      sampleChunkUse(FULL, FULL),
      sampleChunkUse(FULL, FULL * 0.09),
      sampleChunkUse(FULL, FULL * 0.11),
      sampleChunkUse(FULL, FULL),
    ];
    expect(chooseChunksToRewrite(uses, 0, POLICY)).toEqual([false, true, false, false]);
  });

  it('include the least live chunks until enough of the total is live', () => {
    const uses = [0.5, 0.3, 0.9, 0.2, 0.6].map((live) => sampleChunkUse(FULL, FULL * live));
    // 2.5 of 5 are live. Rewriting the least live chunk makes it 2.5 of 4.2.
    expect(chooseChunksToRewrite(uses, 0, POLICY)).toEqual([false, false, false, true, false]);
    // New rows count as live, so no rewrite is needed here.
    expect(chooseChunksToRewrite(uses, FULL, POLICY)).toEqual([false, false, false, false, false]);
  });

  it('never include chunks without live rows', () => {
    expect(chooseChunksToRewrite([sampleChunkUse(FULL, 0), sampleChunkUse(100, 0)], 0, POLICY)).toEqual([
      false,
      false,
    ]);
    expect(chooseChunksToRewrite([], 5, POLICY)).toEqual([]);
  });

  it('include eight small chunks of one tier, but not seven, and not chunks full of short rows', () => {
    const small = (count: number, rows?: number) =>
      Array.from({ length: count }, () => sampleChunkUse(1000, 1000, rows));
    expect(chooseChunksToRewrite(small(7), 0, POLICY)).toEqual(new Array(7).fill(false));
    expect(chooseChunksToRewrite(small(8), 0, POLICY)).toEqual(new Array(8).fill(true));
    expect(chooseChunksToRewrite(small(8, POLICY.chunkRows / 2 - 1), 0, POLICY)).toEqual(
      new Array(8).fill(true),
    );
    expect(chooseChunksToRewrite(small(8, POLICY.chunkRows / 2), 0, POLICY)).toEqual(
      new Array(8).fill(false),
    );
    const halves = Array.from({ length: 8 }, () => sampleChunkUse(FULL, FULL / 2 + 1));
    expect(chooseChunksToRewrite([...halves, sampleChunkUse(FULL, FULL)], FULL, POLICY)).toEqual(
      new Array(9).fill(false),
    );
  });

  it('exclude chunks within their minimum storage duration, however dead or small', () => {
    const uses = [
      sampleChunkUse(FULL, 1),
      sampleChunkUse(FULL, FULL * 0.05),
      sampleChunkUse(FULL, FULL * 0.05),
    ].map((use, i) => ({
      ...use,
      chunk: { ...use.chunk, digest: String(i) },
    }));
    expect(chooseChunksToRewrite(uses, 0, POLICY, () => true)).toEqual([false, false, false]);
    expect(chooseChunksToRewrite(uses, 0, POLICY, (digest) => digest === '1')).toEqual([true, false, true]);
    const small = Array.from({ length: YOUNG_MERGE_THRESHOLD - 1 }, () => sampleChunkUse(1000, 1000));
    expect(chooseChunksToRewrite(small, 0, POLICY, () => true)).not.toContain(true);
  });

  it('include such young chunks only when very many small ones have accumulated', () => {
    const small = Array.from({ length: YOUNG_MERGE_THRESHOLD }, () => sampleChunkUse(1000, 1000));
    expect(chooseChunksToRewrite(small, 0, POLICY, () => true)).toEqual(small.map(() => true));
  });

  it('do not include older chunks because of dead rows in young ones', () => {
    const uses = [0.1, 0.1, 0.6].map((share, i) => {
      const use = sampleChunkUse(FULL, FULL * share);
      return { ...use, chunk: { ...use.chunk, digest: String(i) } };
    });
    expect(chooseChunksToRewrite(uses, 0, POLICY, (digest) => digest !== '2')).toEqual([false, false, false]);
  });

  it('always leave more than half of the stored data live', async () => {
    const use = fc
      .tuple(fc.integer({ min: 1, max: 2 * FULL }), fc.double({ min: 0, max: 1, noNaN: true }))
      .map(([held, share]) => sampleChunkUse(held, Math.floor(held * share)));
    await fc.assert(
      fc.property(fc.array(use, { maxLength: 40 }), fc.nat({ max: FULL }), (uses, newBytes) => {
        const rewrite = chooseChunksToRewrite(uses, newBytes, POLICY);
        let live = newBytes;
        let held = newBytes;
        uses.forEach(({ rows, bytes, chunk }, i) => {
          if (rows === 0) return;
          live += bytes;
          held += rewrite[i] ? bytes : chunk.plainBytes;
        });
        expect(live).toBeGreaterThanOrEqual(held * POLICY.minTotalLive - 1e-6);
      }),
    );
  });
});

/** Returns a deterministic generator of pseudo-random numbers between 0 and 1. */
function numbers(): () => number {
  let state = 1;
  return () => (state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0) / 2 ** 32;
}

describe('months of simulated hourly backups', () => {
  /** `npm test` simulates only the first few months. */
  const { randomTimes } = globalThis as { randomTimes?: number };
  const YEAR = randomTimes === undefined ? 2500 : 8760;
  const repeatCohort = (count: number, make: () => Cohort): Cohort[] => Array.from({ length: count }, make);
  /** Seven chunks in each of the eleven tiers below half a chunk, plus the last partly filled chunk. */
  const MAX_SMALL = 78;

  it('of a Kubernetes-like cluster rewrite less than they add, and keep chunks few and mostly live', () => {
    const next = numbers();
    const lasting = (mean: number): number => -Math.log(1 - next()) * mean;
    const { newBytes, rewrittenBytes, most } = simulateHourlyBackups(YEAR, (hour) =>
      repeatCohort(hour === 0 ? 400 : 15, () => {
        const lasts = hour === 0 ? lasting(2000) : lasting([1, 1, 1, 24, 700][Math.floor(next() * 5)]!);
        return { bytes: MEBIBYTE / 4, rows: 48, dies: hour + lasts };
      }),
    );
    expect(rewrittenBytes / newBytes).toBeLessThan(1);
    expect(most.deadShare).toBeLessThan(0.5);
    expect(most.small).toBeLessThan(MAX_SMALL);
    expect(most.excessChunks).toBeLessThan(MAX_SMALL);
    expect(most.rewrittenAtOnce).toBeLessThan(40 * MEBIBYTE);
  });

  it('of a large, quiet database rewrite only a small multiple of the changes', () => {
    const next = numbers();
    const { newBytes, rewrittenBytes, most } = simulateHourlyBackups(3000, (hour) =>
      repeatCohort(hour === 0 ? 400 : 2, () => ({
        bytes: hour === 0 ? MEBIBYTE / 4 : MEBIBYTE / 10,
        rows: 20,
        dies: hour + (hour === 0 ? next() * 40_000 : next() * 1600),
      })),
    );
    expect(rewrittenBytes / newBytes).toBeLessThan(4);
    expect(most.deadShare).toBeLessThan(0.5);
    expect(most.small).toBeLessThan(MAX_SMALL);
    expect(most.rewrittenAtOnce).toBeLessThan(40 * MEBIBYTE);
  });

  it('with a half-year minimum storage duration rewrite little and keep chunks few', () => {
    const next = numbers();
    const lasting = (mean: number): number => -Math.log(1 - next()) * mean;
    const { newBytes, rewrittenBytes, earlyBytes, most } = simulateHourlyBackups(
      1200,
      (hour) =>
        repeatCohort(hour === 0 ? 400 : 15, () => {
          const lasts = hour === 0 ? lasting(2000) : lasting([1, 1, 1, 24, 700][Math.floor(next() * 5)]!);
          return { bytes: MEBIBYTE / 4, rows: 48, dies: hour + lasts };
        }),
      180 * 24,
    );
    expect(earlyBytes).toBe(rewrittenBytes);
    expect(rewrittenBytes / newBytes).toBeLessThan(0.6);
    expect(most.chunks).toBeLessThan(250);
    expect(most.read).toBeLessThan(3.5);
  });

  it('of a database that only grows rewrite each row only a few times', () => {
    const { newBytes, rewrittenBytes, most } = simulateHourlyBackups(2000, () =>
      repeatCohort(1, () => ({ bytes: 400_000, rows: 30, dies: Infinity })),
    );
    expect(rewrittenBytes / newBytes).toBeLessThan(3);
    expect(most.excessChunks).toBeLessThan(MAX_SMALL);
    expect(most.small).toBeLessThan(MAX_SMALL);
  });

  it('of very short rows do not rewrite everything every hour', () => {
    const next = numbers();
    const { newBytes, rewrittenBytes, most } = simulateHourlyBackups(1000, (hour) =>
      repeatCohort(hour === 0 ? 800 : 8, () => ({
        bytes: 32_768,
        rows: 1100,
        dies: hour + 500 + next() * 2000,
      })),
    );
    expect(rewrittenBytes / newBytes).toBeLessThan(3);
    expect(most.rewrittenAtOnce).toBeLessThan(20 * MEBIBYTE);
  });
});
