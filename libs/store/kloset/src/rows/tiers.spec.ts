import * as fc from 'fast-check';
import { chooseIndexesForSizeTieredMerge } from './choose-chunks-to-rewrite.ts';

const FULL = 1 << 20;
/** Returns the tier of a size. Each tier is four times larger than the previous one. */
const sizeTier = (size: number): number => Math.floor(Math.log(Math.max(1, size)) / Math.log(4) + 1e-9);

describe('small chunks and tables', () => {
  it('are merged by whole tiers of at least eight, and full items are never merged', async () => {
    const size = fc.oneof(
      fc.nat({ max: 2 * FULL }),
      fc.nat({ max: 20 }),
      fc.nat({ max: 10 }).map((tier) => 4 ** tier),
    );
    await fc.assert(
      fc.property(fc.array(size, { maxLength: 80 }), (sizes) => {
        const merged = new Set(chooseIndexesForSizeTieredMerge(sizes, FULL));
        const tiers = new Map<number, number>();
        for (const each of sizes)
          if (each < FULL) tiers.set(sizeTier(each), (tiers.get(sizeTier(each)) ?? 0) + 1);
        sizes.forEach((each, i) => {
          expect(merged.has(i)).toBe(each < FULL && tiers.get(sizeTier(each))! >= 8);
        });
        expect([...merged]).toEqual([...merged].toSorted((a, b) => a - b));
      }),
    );
  });

  it('stay few and are rarely rewritten when they are added one by one', () => {
    let things: number[] = [];
    let rewritten = 0;
    const count = 5000;
    for (let i = 0; i < count; i++) {
      things.push(10);
      const merged = chooseIndexesForSizeTieredMerge(things, FULL);
      const sum = merged.reduce((bytes, at) => bytes + things[at]!, 0);
      rewritten += sum;
      if (merged.length > 0) things = [...things.filter((_, at) => !merged.includes(at)), sum];
      expect(things.length).toBeLessThanOrEqual(7 * (sizeTier(10 * count) + 1));
    }
    expect(things.reduce((sum, each) => sum + each)).toBe(10 * count);
    // Each byte is rewritten at most once per tier, and there are at most eight tiers.
    expect(rewritten / (10 * count)).toBeLessThan(6);
  });
});
