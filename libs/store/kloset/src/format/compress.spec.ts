import { randomBytes } from 'node:crypto';
import { zstdCompressSync } from 'node:zlib';
import * as fc from 'fast-check';
import {
  compress,
  decompress,
  prependUncompressedBytesToFrame,
  splitUncompressedBytesFromFrame,
} from './compress.ts';

describe('compression', () => {
  it('round-trips any input, including an empty one, at every level in use', async () => {
    await fc.assert(
      fc.property(
        fc.uint8Array({ maxLength: 2000 }),
        fc.constantFrom(undefined, 1, 3, 6, 9),
        (plain, level) => {
          expect(decompress(compress(plain, level), plain.length).equals(plain)).toBe(true);
        },
      ),
      { numRuns: 12 },
    );
  });

  it('uses the given level, and level 3 by default', () => {
    const plain = Buffer.from(
      Array.from({ length: 30_000 }, (_, i) => `line ${(i * 7919) % 10_007} of many\n`).join(''),
    );
    expect(compress(plain, 9).length).toBeLessThan(compress(plain).length);
    expect(compress(plain).equals(compress(plain, 3))).toBe(true);
  });

  it('rejects output that does not have the expected size', () => {
    const packed = compress(Buffer.alloc(1000, 'x'));
    for (const size of [0, 1, 999, 1001]) expect(() => decompress(packed, size)).toThrow();
    expect(() => decompress(compress(Buffer.alloc(0)), 1)).toThrow();
  });

  it('stops a decompression bomb at the expected size', () => {
    const bomb = zstdCompressSync(Buffer.alloc(64 * 1024 * 1024));
    expect(bomb.length).toBeLessThan(10_000);
    const before = process.memoryUsage().rss;
    expect(() => decompress(bomb, 1000)).toThrow();
    expect(process.memoryUsage().rss - before).toBeLessThan(32 * 1024 * 1024);
  });

  it('rejects input that is not a Zstandard frame', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 50 }), (noise) => {
        expect(() => decompress(noise, 10)).toThrow();
      }),
      { numRuns: 12 },
    );
  });
});

describe('a frame joined from plain bytes and a compressed frame', () => {
  const sizes = [0, 1, 255, 256, 65_791, 65_792, 128 * 1024, 128 * 1024 + 1, 3_000_000, 9_000_000];
  /** Random bytes that repeat at a long distance. */
  const repeatingBytes = (size: number): Buffer => Buffer.alloc(size, randomBytes(Math.ceil(size / 3) + 1));

  it.each(sizes.map((size, at) => [sizes[(at + 3) % 8]!, size] as const))(
    'decompresses to both parts and can be split again: %i and %i bytes',
    (...lengths) => {
      const [plain, rest] = lengths.map(repeatingBytes) as [Buffer, Buffer];
      const joined = Buffer.concat(prependUncompressedBytesToFrame(plain, compress(rest)));
      expect(decompress(joined, plain.length + rest.length).equals(Buffer.concat([plain, rest]))).toBe(true);
      const split = splitUncompressedBytesFromFrame(joined, lengths)!;
      expect(split.plain.equals(plain)).toBe(true);
      expect(decompress(split.frame, rest.length).equals(rest)).toBe(true);
    },
  );

  it('is not confused with an ordinary or truncated frame', () => {
    expect(splitUncompressedBytesFromFrame(compress(repeatingBytes(5000)), [1000, 4000])).toBeUndefined();
    const joined = Buffer.concat(
      prependUncompressedBytesToFrame(repeatingBytes(1000), compress(repeatingBytes(4000))),
    );
    expect(splitUncompressedBytesFromFrame(joined.subarray(0, 500), [1000, 4000])).toBeUndefined();
  });
});
