import path from 'node:path';
import { COMMITTED_DURATIONS, divideIntoShards, readDurations } from './durations.ts';

const files = Object.entries({ ...readDurations(COMMITTED_DURATIONS), 'new.spec.ts': 1 }).map(
  ([file, seconds]) => ({ path: path.resolve(import.meta.dirname, '../..', file), seconds }),
);

describe('the shards of a test run', () => {
  const shards = divideIntoShards(files, 4);

  it('contain each file once, in whichever order a machine finds the files', () => {
    expect(shards.flat()).toHaveLength(files.length);
    expect(new Set(shards.flat()).size).toBe(files.length);
    expect(divideIntoShards(files.toReversed(), 4)).toEqual(shards);
  });

  it('have about the same recorded work', () => {
    const totals = shards.map((shard) => shard.reduce((sum, { seconds }) => sum + seconds, 0));
    expect(Math.max(...totals) / Math.min(...totals)).toBeLessThan(1.05);
  });
});
