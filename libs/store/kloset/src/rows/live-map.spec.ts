import { buildChunksAndTables } from '../spec-support/stored-chunks.ts';
import { createEmptyLiveRowTrackers, markRowLive, withLiveMap } from './live-map.ts';

describe('the usage of a chunk by a snapshot', () => {
  const rows = Array.from({ length: 19 }, (_, i) => ({ main: 1 + i, sub: 0, content: i, live: i % 2 === 0 }));
  const [chunk] = buildChunksAndTables([rows]).chunks;

  it('is collected row by row and becomes the live map', () => {
    const [use] = createEmptyLiveRowTrackers([chunk!]);
    for (const [row, size] of [
      [0, 20],
      [7, 27],
      [8, 28],
      [18, 38],
    ] as const)
      markRowLive(use!, row, size);
    expect(use).toMatchObject({ rows: 4, bytes: 113 });
    expect(withLiveMap(use!)).toEqual({ ...chunk, live: Uint8Array.of(0b1000_0001, 0b1, 0b100) });
  });

  it('needs no live map if all rows are live, even if the parent had one', () => {
    const [use] = createEmptyLiveRowTrackers([chunk!]);
    rows.forEach(({ content }, i) => markRowLive(use!, i, 20 + content));
    expect(withLiveMap(use!).live).toBeUndefined();
    expect(use!.bytes).toBe(chunk!.plainBytes);
  });

  it('starts empty, regardless of the parent’s live map', () => {
    const [use] = createEmptyLiveRowTrackers([chunk!]);
    expect([use!.rows, use!.bytes, ...use!.bits]).toEqual([0, 0, 0, 0, 0]);
  });
});
