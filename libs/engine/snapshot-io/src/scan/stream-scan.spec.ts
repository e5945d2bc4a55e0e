import { hash } from 'node:crypto';
import * as fc from 'fast-check';
import {
  requireDecoded,
  expectMatchesPlainWalk,
  createFixedRandom,
  generateWrites,
} from '../testing/scan-assertions.ts';
import {
  buildBboltFile,
  buildEtcdFile,
  OTHER_BUCKETS,
  encodeRow,
  writePageHeader,
  type Row,
  type Write,
} from '../testing/etcd-file.ts';
import { listScannedRows, scanInSlices, ScratchFolder } from '../testing/scanned-file.ts';
import { type Analysis } from './scan-result.ts';

const KIB = 1024;
const LEAF = 2;

let scratch: ScratchFolder;
beforeAll(() => (scratch = new ScratchFolder()));
afterEach(() => scratch.closeFiles());
afterAll(() => scratch.remove());

describe.each([4, 16, 64])('a database with pages of %d KiB', (pageKib) => {
  const pageSize = pageKib * KIB;
  const first = 2 * 64 * KIB;
  // Long rows produce leaves that span many pages and cross slice boundaries.
  const writes: Write[] = [
    ...generateWrites(500, 9 * KIB),
    { main: 100_000, key: 'long', value: Buffer.alloc(700 * KIB, 'l') },
  ];
  const file = buildEtcdFile([...writes, { main: 100_001, key: 'long', value: undefined }], pageSize);

  it('yields the same rows as a plain walk, with their metadata', () => {
    const revisions: number[] = [];
    const { analysis, sha256, size, trailer } = scanInSlices(scratch, file, undefined, {
      onRevision: (r) => revisions.push(r),
    });
    expectMatchesPlainWalk(analysis, file);
    expect([sha256, size, trailer]).toEqual([hash('sha256', file), file.length, undefined]);
    expect(requireDecoded(analysis)).toMatchObject({
      pageSize,
      revision: 100_001,
      compactRevision: 5,
      storageVersion: '3.6.0',
    });
    expect(revisions).toEqual([100_001]);
    const rows = listScannedRows(requireDecoded(analysis), file);
    writes.forEach(({ main, sub = 0, value }, i) => {
      expect([rows[i]!.main, rows[i]!.sub, rows[i]!.tombstone]).toEqual([main, sub, value === undefined]);
    });
    const byKey = Map.groupBy(writes, ({ key }) => key);
    const hashes = Map.groupBy(rows, ({ keyHash }) => keyHash);
    expect(hashes.size).toBe(byKey.size);
    expect([...hashes.values()].map((all) => all.length).sort()).toEqual(
      [...byKey].map(([key, all]) => all.length + (key === 'long' ? 1 : 0)).sort(),
    );
  });

  it('yields the same result however the stream is sliced', async () => {
    const whole = listScannedRows(requireDecoded(scanInSlices(scratch, file).analysis), file);
    const slices = fc.array(fc.integer({ min: 1, max: 12 }), { minLength: 1, maxLength: 5 });
    await fc.assert(
      fc.property(slices, (sizes) => {
        // The first slice holds both meta pages.
        const { analysis, sha256 } = scanInSlices(scratch, file, [first, ...sizes.map((n) => n * 64 * KIB)]);
        const rows = listScannedRows(requireDecoded(analysis), file);
        expect(rows.length).toBe(whole.length);
        expect(rows.findIndex(({ bytes }, i) => !bytes.equals(whole[i]!.bytes))).toBe(-1);
        expect(sha256).toBe(hash('sha256', file));
      }),
      { numRuns: 3 },
    );
  });

  it('is hashed and decoded without its trailer', () => {
    const sha256 = hash('sha256', file);
    const stream = Buffer.concat([file, Buffer.from(sha256, 'hex')]);
    for (const slices of [[1024 * KIB], [first, 64 * KIB]]) {
      const result = scanInSlices(scratch, stream, slices, { trailer: true });
      expect(result).toMatchObject({ sha256, trailer: sha256, size: file.length });
      expectMatchesPlainWalk(result.analysis, file);
    }
  });
});

describe('the trailer of a stream', () => {
  // The scan cannot decode so few bytes, but it still hashes them.
  it.each([
    [0, false],
    [1, false],
    [31, false],
    [32, true],
    [33, true],
    [63, true],
    [64, true],
    [100_000, true],
  ])('is detected in a stream of %d bytes: %p', (length, there) => {
    const bytes = Buffer.from(Array.from({ length }, (_, i) => i % 251));
    const result = scanInSlices(scratch, bytes, [64 * KIB], { trailer: true });
    const body = there ? bytes.subarray(0, -32) : bytes;
    expect(result).toMatchObject({
      trailer: there ? bytes.subarray(-32).toString('hex') : undefined,
      size: body.length,
      sha256: hash('sha256', body),
      analysis: { decoded: false, reason: expect.stringMatching(/./) as string },
    });
    const without = scanInSlices(scratch, bytes, [64 * KIB], { trailer: false });
    expect(without).toMatchObject({ trailer: undefined, size: length, sha256: hash('sha256', bytes) });
  });

  it('is found wherever a slice boundary falls within it', () => {
    const bytes = Buffer.from(Array.from({ length: 200 }, (_, i) => i));
    for (const slices of [[1], [7], [31], [32], [33], [168, 5, 27], [170, 30], [199, 1]]) {
      expect(scanInSlices(scratch, bytes, slices, { trailer: true })).toMatchObject({
        trailer: bytes.subarray(-32).toString('hex'),
        sha256: hash('sha256', bytes.subarray(0, -32)),
        size: 168,
      });
    }
  });
});

describe('pages that are not part of the tree', () => {
  const pageSize = 4 * KIB;
  /**
   * Builds a file with free pages, by filling the bucket `alarm` and then emptying it except for its root
   * page.
   */
  function withFreePages(writes: readonly Write[]): { file: Buffer; from: number; to: number } {
    const filler = Array.from({ length: 300 }, (_, i): Row => [
      Buffer.from(`alarm-${1000 + i}`),
      Buffer.alloc(900, 'a'),
    ]);
    const file = buildBboltFile({ ...OTHER_BUCKETS, alarm: filler, key: writes.map(encodeRow) }, pageSize);
    // The root leaf has one entry per bucket, and `alarm` is the first.
    const pos = file.readUInt32LE(2 * pageSize + 16 + 4);
    const entry = 2 * pageSize + 16 + pos + 'alarm'.length;
    const root = Number(file.readBigUInt64LE(entry));
    writePageHeader(file, root, pageSize, { flags: LEAF, count: 0, overflow: 0 });
    file.fill(0, 3 * pageSize, root * pageSize);
    return { file, from: 3, to: root };
  }
  const live = generateWrites(300, 9 * KIB);

  it('exist in the fixture of these tests', () => {
    const { file, from, to } = withFreePages(live);
    expect(to - from).toBeGreaterThan(50);
    expectMatchesPlainWalk(scanInSlices(scratch, file).analysis, file);
  });

  /** Builds a valid leaf of etcd rows for the page `id`. */
  function staleLeaf(id: number, writes: readonly Write[]): Buffer {
    const rows = writes.map(encodeRow);
    const size = 16 + rows.reduce((sum, [key, value]) => sum + 16 + key.length + value.length, 0);
    const pages = Math.ceil(size / pageSize);
    const leaf = Buffer.alloc(pages * pageSize);
    let at = 16 + rows.length * 16;
    rows.forEach(([key, value], i) => {
      const element = 16 + i * 16;
      leaf.writeUInt32LE(at - element, element + 4);
      leaf.writeUInt32LE(key.length, element + 8);
      leaf.writeUInt32LE(value.length, element + 12);
      leaf.set(key, at);
      leaf.set(value, at + key.length);
      at += key.length + value.length;
    });
    writePageHeader(leaf, 0, pageSize, { id, flags: LEAF, count: rows.length, overflow: pages - 1 });
    return leaf;
  }

  it('are ignored whatever they contain: old leaves, long leaves, partly reused leaves or noise', async () => {
    const next = createFixedRandom();
    const stale = fc.record({
      at: fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }),
      what: fc.constantFrom('leaf', 'long', 'beyond', 'noise', 'branch', 'stranger'),
    });
    await fc.assert(
      fc.property(fc.array(stale, { minLength: 1, maxLength: 12 }), fc.boolean(), (all, small) => {
        const { file, from, to } = withFreePages(live);
        for (const { at, what } of all) {
          const page = from + Math.floor(at * (to - from));
          const pages = file.subarray(page * pageSize, to * pageSize);
          const main = 1 + Math.floor(next() * 500);
          const old = (size: number): Write[] => [{ main, key: 'old', value: Buffer.alloc(size, 'o') }];
          if (what === 'leaf')
            staleLeaf(page, [...old(10), { main: main + 1, key: 'old', value: undefined }]).copy(pages);
          // A later iteration may overwrite its last pages, or the pages in use may cut it short.
          else if (what === 'long') staleLeaf(page, old(7 * pageSize)).copy(pages);
          else if (what === 'beyond')
            writePageHeader(file, page, pageSize, { flags: LEAF, count: 1, overflow: 400 });
          else if (what === 'branch')
            writePageHeader(file, page, pageSize, { flags: 1, count: 3, overflow: 1 });
          else if (what === 'stranger') staleLeaf(page + 1, old(10)).copy(pages);
          else for (let i = 0; i < pageSize; i++) pages[i] = Math.floor(next() * 256);
        }
        const { analysis } = scanInSlices(scratch, file, small ? [2 * 64 * KIB, 64 * KIB] : undefined);
        expectMatchesPlainWalk(analysis, file);
      }),
      { numRuns: 12 },
    );
  });

  it('do not hide live leaves that a long stale leaf claims as its overflow', () => {
    const { file, to } = withFreePages(live);
    // The claimed overflow ends inside the bucket `key`, whose leaves have their own headers.
    writePageHeader(file, to - 1, pageSize, { flags: LEAF, count: 1, overflow: 40 });
    expectMatchesPlainWalk(scanInSlices(scratch, file).analysis, file);
  });
});

describe('a long leaf whose value looks like pages', () => {
  it('is read correctly', () => {
    const pageSize = 4 * KIB;
    const plain = buildEtcdFile([{ main: 2, key: 'k', value: Buffer.alloc(10 * pageSize, 'v') }], pageSize);
    const first = plain.indexOf('vvvv');
    const firstPage = Math.ceil(first / pageSize);
    // A value may contain anything, including leaf and branch headers with the correct page ids.
    const value = Buffer.alloc(10 * pageSize, 'v');
    for (let page = firstPage; page < firstPage + 8; page++) {
      const at = page * pageSize - first;
      value.writeBigUInt64LE(BigInt(page), at);
      value.writeUInt16LE(page % 2 === 0 ? LEAF : 1, at + 8);
      value.writeUInt16LE(page % 3, at + 10);
      value.writeUInt32LE(page % 4, at + 12);
    }
    const file = buildEtcdFile([{ main: 2, key: 'k', value }], pageSize);
    expect(file.length).toBe(plain.length);
    expectMatchesPlainWalk(scanInSlices(scratch, file).analysis, file);
  });
});

describe('rows that are not in etcd’s canonical encoding', () => {
  const analyze = (rows: readonly Row[], others = OTHER_BUCKETS): { analysis: Analysis; file: Buffer } => {
    const file = buildBboltFile({ ...others, key: rows });
    return { file, analysis: scanInSlices(scratch, file).analysis };
  };
  const intactRow = encodeRow({ main: 7, key: 'a', value: 'b' });

  it('are decoded if they consist of a revision and any valid protobuf message', () => {
    const odd: Row = [
      encodeRow({ main: 8, key: 'a', value: 'b' })[0],
      Buffer.of(0x20, 1, 0x0a, 1, 0x61, 0x38, 5),
    ];
    const empty: Row = [encodeRow({ main: 9, key: 'a', value: 'b' })[0], Buffer.alloc(0)];
    const { analysis, file } = analyze([intactRow, odd, empty]);
    expectMatchesPlainWalk(analysis, file);
    const [first, second, third] = listScannedRows(requireDecoded(analysis), file);
    expect(second!.keyHash).toBe(first!.keyHash);
    expect(third!.keyHash).not.toBe(first!.keyHash);
  });

  const largest = Buffer.from(intactRow[0]);
  largest.writeBigUInt64BE(2n ** 53n);
  const longSub = Buffer.from(intactRow[0]);
  longSub.writeBigUInt64BE(2n ** 32n, 9);
  const dead = encodeRow({ main: 7, key: 'a', value: undefined });
  it.each<[string, Row[]]>([
    ['a key that is not a revision', [[Buffer.from('key'), intactRow[1]]]],
    ['a value that is not a protobuf message', [[intactRow[0], Buffer.of(0x0b)]]],
    ['a revision past 2^53', [intactRow, [largest, intactRow[1]]]],
    ['a sub revision past 2^32', [[longSub, intactRow[1]]]],
    ['a put and a tombstone of one revision', [intactRow, dead]],
  ])('make the file undecodable: %s', (_, rows) => {
    const { analysis } = analyze(rows);
    expect(analysis).toMatchObject({
      decoded: false,
      pageSize: 4096,
      reason: expect.stringMatching(/\w/) as string,
    });
  });

  it('are not reported for an empty bucket', () => {
    const { analysis, file } = analyze([]);
    expectMatchesPlainWalk(analysis, file);
    expect(requireDecoded(analysis)).toMatchObject({
      revision: 5,
      compactRevision: 5,
      kubernetes: undefined,
    });
  });

  it('are not searched for in a file without the bucket `key`, which is undecodable', () => {
    const file = buildBboltFile(OTHER_BUCKETS);
    expect(scanInSlices(scratch, file).analysis).toMatchObject({
      decoded: false,
      reason: expect.stringContaining('"key"') as string,
    });
  });
});

describe('the meta bucket', () => {
  const withMeta = (...meta: Row[]): Analysis => {
    const sorted = meta.toSorted(([a], [b]) => Buffer.compare(a, b));
    return scanInSlices(
      scratch,
      buildBboltFile({ ...OTHER_BUCKETS, meta: sorted, key: [encodeRow({ main: 7, key: 'a', value: '' })] }),
    ).analysis;
  };
  const revision = (main: number) => encodeRow({ main, key: '', value: '' })[0];
  const finished = Buffer.from('finishedCompactRev');
  const scheduled = Buffer.from('scheduledCompactRev');

  it('supplies the finished or scheduled compaction revision, which may exceed the last row', () => {
    expect(withMeta()).toMatchObject({ revision: 7, compactRevision: 0, storageVersion: undefined });
    expect(withMeta([finished, revision(3)])).toMatchObject({ revision: 7, compactRevision: 3 });
    expect(withMeta([finished, revision(3)], [scheduled, revision(6)])).toMatchObject({ compactRevision: 6 });
    expect(withMeta([finished, revision(12)], [scheduled, revision(6)])).toMatchObject({
      revision: 12,
      compactRevision: 12,
    });
  });

  it('makes the file undecodable if it has a revision above 2^53', () => {
    const beyond = Buffer.from(revision(1));
    beyond.writeBigUInt64BE(2n ** 60n);
    for (const name of [finished, scheduled]) {
      expect(withMeta([name, beyond])).toMatchObject({
        decoded: false,
        reason: expect.stringContaining('2^53') as string,
      });
    }
  });
});

describe('buckets other than `key`', () => {
  it('are preserved even if they are unknown or inline', () => {
    const file = buildEtcdFile(generateWrites(20, 100), 4096, {
      ...OTHER_BUCKETS,
      zzz: [[Buffer.from('k'), Buffer.alloc(20_000, 'z')]],
      'k\xff': [],
    });
    expectMatchesPlainWalk(scanInSlices(scratch, file).analysis, file);
  });

  it('make the file undecodable if together they are too large', () => {
    const half = Array.from({ length: 33 }, (_, i): Row => [Buffer.of(i), Buffer.alloc(1024 * KIB)]);
    const file = buildBboltFile({ ...OTHER_BUCKETS, other: half, yet: half, key: [] });
    const reason = expect.stringContaining('64 MiB') as string;
    expect(scanInSlices(scratch, file).analysis).toMatchObject({ decoded: false, reason });
    expect(scanInSlices(scratch, buildBboltFile({ other: half, key: [] })).analysis.decoded).toBe(true);
  });
});
