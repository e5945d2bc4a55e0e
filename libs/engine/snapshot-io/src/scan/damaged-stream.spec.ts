import * as fc from 'fast-check';
import { BoltError } from '@etcd-kloset/bbolt';
import { expectMatchesPlainWalk, generateWrites } from '../testing/scan-assertions.ts';
import { buildEtcdFile, readAllBucketsAndRows } from '../testing/etcd-file.ts';
import { ID_KEY, scanInSlices, ScratchFolder } from '../testing/scanned-file.ts';
import { StreamScan } from './stream-scan.ts';

const KIB = 1024;

let scratch: ScratchFolder;
beforeAll(() => (scratch = new ScratchFolder()));
afterEach(() => scratch.closeFiles());
afterAll(() => scratch.remove());

describe('scanning a corrupt file', () => {
  const file = buildEtcdFile(generateWrites(120, 9 * KIB));

  /**
   * Asserts that the scan either refuses to decode the file or finds exactly what a plain tree walk finds.
   */
  function expectRefusedOrCorrect(damaged: Buffer): boolean {
    const { analysis } = scanInSlices(scratch, damaged, [2 * 64 * KIB, 64 * KIB]);
    scratch.closeFiles();
    if (!analysis.decoded) {
      expect(analysis.reason).toMatch(/\w/);
      return false;
    }
    expectMatchesPlainWalk(analysis, damaged);
    return true;
  }

  it('with flipped bits refuses to decode it or agrees with a plain walk', async () => {
    const flips = fc.array(
      fc.oneof(
        fc.nat({ max: file.length * 8 - 1 }),
        // Also aim at the start of pages, where the headers and elements are.
        fc
          .tuple(fc.nat({ max: file.length / 4096 - 1 }), fc.nat({ max: 64 * 8 }))
          .map(([page, bit]) => page * 32_768 + bit),
      ),
      { minLength: 1, maxLength: 4 },
    );
    const counts = { true: 0, false: 0 };
    await fc.assert(
      fc.property(flips, (bits) => {
        const damaged = Buffer.from(file);
        for (const bit of bits) damaged[bit >> 3]! ^= 1 << (bit & 7);
        counts[`${expectRefusedOrCorrect(damaged)}`]++;
      }),
      { numRuns: 40 },
    );
    expect(counts.true).toBeGreaterThan(0);
    expect(counts.false).toBeGreaterThan(0);
  });

  it('refuses to decode it wherever it is truncated', () => {
    for (let length = 0; length < file.length; length += 23_017) {
      expect(expectRefusedOrCorrect(file.subarray(0, length))).toBe(false);
    }
    expect(expectRefusedOrCorrect(Buffer.concat([file, Buffer.alloc(50_000, 1)]))).toBe(true);
  });

  it('refuses to decode random bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 500 }), (noise) => {
        expect(expectRefusedOrCorrect(Buffer.from(noise))).toBe(false);
        const page = Buffer.from(file);
        page.set(noise, 4096 * 2);
        expectRefusedOrCorrect(page);
      }),
      { numRuns: 10 },
    );
  });

  describe('whose leaves look intact in the stream', () => {
    const ordered = buildEtcdFile(
      Array.from({ length: 300 }, (_, i) => ({ main: 10 + 10 * i, key: 'k', value: 'v'.repeat(90) })),
    );
    /**
     * The branch page above the leaves of the bucket `key`. `keyAt` locates the main revision of each of its
     * keys.
     */
    const branch = Array.from({ length: ordered.length / 4096 }, (_, page) => page * 4096).find(
      (at) => at > 4096 && ordered.readUInt16LE(at + 8) === 1,
    )!;
    const keyAt = (i: number): number => branch + 16 + i * 16 + ordered.readUInt32LE(branch + 16 + i * 16);
    const leafAt = (i: number): number => Number(ordered.readBigUInt64LE(branch + 16 + i * 16 + 8)) * 4096;

    it.each<[string, string, (file: Buffer) => unknown]>([
      [
        'bbolt.key-order',
        'a first row below the bound in its branch',
        (file) => file.writeBigUInt64BE(file.readBigUInt64BE(keyAt(2)) + 1n, keyAt(2)),
      ],
      [
        'bbolt.key-order',
        'a last row that belongs on the next leaf',
        (file) => file.writeBigUInt64BE(file.readBigUInt64BE(keyAt(2)) - 11n, keyAt(2)),
      ],
      ['bbolt.nested-bucket', 'a row that is a bucket', (file) => file.writeUInt32LE(1, leafAt(1) + 16)],
      [
        'bbolt.page-twice',
        'a leaf in two places',
        (file) => file.copy(file, branch + 16 + 16 + 8, branch + 16 + 8, branch + 16 + 16),
      ],
    ])('still refuses to decode it: %s for %s', (code, _, change) => {
      const damaged = Buffer.from(ordered);
      change(damaged);
      expect(() => readAllBucketsAndRows(damaged)).toThrow(expect.objectContaining({ code }) as Error);
      const reason = expect.stringContaining(code) as string;
      expect(scanInSlices(scratch, damaged).analysis).toMatchObject({ decoded: false, reason });
    });
  });

  it('with a zeroed page refuses to decode it whenever a plain walk fails', () => {
    const small = buildEtcdFile(generateWrites(60, 5 * KIB));
    const pages = small.length / 4096;
    let refused = 0;
    for (let page = 2; page < pages; page++) {
      const damaged = Buffer.from(small);
      damaged.fill(0, page * 4096, (page + 1) * 4096);
      let walks = true;
      try {
        readAllBucketsAndRows(damaged);
      } catch (error) {
        if (!(error instanceof BoltError)) throw error;
        walks = false;
      }
      const isIntact = expectRefusedOrCorrect(damaged);
      if (!walks) expect(isIntact).toBe(false);
      if (!isIntact) refused++;
    }
    expect(refused).toBeGreaterThan(pages / 4);
  });
});

describe('a spool file that differs from the stream', () => {
  const file = buildEtcdFile(generateWrites(60, 2 * KIB));

  it('is detected on every read, so wrong bytes never reach the result', () => {
    const intactAnalysis = JSON.stringify(scanInSlices(scratch, file).analysis, jsonReplacer);
    let refused = 0;
    for (let page = 0; page < file.length / 4096; page++) {
      const spooled = Buffer.from(file);
      spooled.fill(0, page * 4096, (page + 1) * 4096);
      const stream = new StreamScan(ID_KEY, scratch.openUnlinkedFile(spooled), scratch.folder);
      stream.push(file);
      try {
        const { analysis } = stream.finish(false, () => undefined);
        // A file that is not decoded is verified later, against the SHA-256 of the stream.
        if (analysis.decoded) expect(JSON.stringify(analysis, jsonReplacer)).toBe(intactAnalysis);
        else refused++;
      } catch (error) {
        expect(error).toMatchObject({ code: 'backup.spool-failed' });
        refused++;
      }
      scratch.closeFiles();
    }
    // The scan rereads both meta pages, the branches, and the leaves of the small buckets.
    expect(refused).toBeGreaterThan(5);
  });

  function jsonReplacer(name: string, value: unknown): unknown {
    // Each scan has its own row log and its own random seed.
    if (name === 'log' || name === 'keyHashSeed') return undefined;
    return typeof value === 'bigint' ? String(value) : value;
  }
});
