import * as fc from 'fast-check';

import { toDataView } from '../format/bytes.ts';
import { readPageHeader } from '../format/page-header.ts';
import { readNewestValidMeta } from '../format/meta.ts';
import { toDigestLines, readFile } from '../spec-support/read-file.ts';
import { codeThrownBy } from '../spec-support/thrown-by.ts';
import {
  makeBucket,
  utf8,
  planFile,
  writeFile,
  writePlanned,
  type ModelBucket,
} from '../spec-support/write-file.ts';
import { BoltPlanner } from './page-layout-planner.ts';
import { BoltWriter } from './bolt-writer.ts';

const PAGE_SIZES = [1024, 4096, 8192, 16384, 65536];
const LEAF = 2;
const BRANCH = 1;

const ascending = <T>(items: readonly T[], bytes: (item: T) => Uint8Array): T[] =>
  items.toSorted((a, b) => Buffer.compare(bytes(a), bytes(b)));

const value = fc
  .oneof(
    { weight: 6, arbitrary: fc.nat({ max: 40 }) },
    { weight: 3, arbitrary: fc.nat({ max: 5000 }) },
    { weight: 1, arbitrary: fc.nat({ max: 120_000 }) },
  )
  .map((length) => new Uint8Array(length).fill(length % 255));

const key = fc.oneof(
  { weight: 8, arbitrary: fc.uint8Array({ minLength: 1, maxLength: 24 }) },
  // Keys so long that two of them fill a branch page, or overflow it.
  {
    weight: 1,
    arbitrary: fc
      .tuple(fc.uint8Array({ minLength: 1, maxLength: 3 }), fc.nat({ max: 32_765 }))
      .map(([head, tail]) => new Uint8Array(Buffer.concat([head, Buffer.alloc(tail, 1)]))),
  },
);

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

const rows = fc
  .uniqueArray(fc.tuple(key, value), { maxLength: 200, selector: ([name]) => hex(name) })
  .map((list) => ascending(list, ([name]) => name));

const buckets: fc.Arbitrary<ModelBucket[]> = fc
  .uniqueArray(
    fc.record({
      name: fc.uint8Array({ minLength: 1, maxLength: 300 }),
      sequence: fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
      rows,
    }),
    { maxLength: 12, selector: ({ name }) => hex(name) },
  )
  .map((list) => ascending(list, ({ name }) => name));

/**
 * Checks what bbolt expects of every tree page, and that unused bytes are zero so that the output is
 * deterministic. This is stricter than the reader.
 */
function expectValidPages(file: Uint8Array): void {
  const { pageSize, highWater } = readNewestValidMeta(file);
  expect(file).toHaveLength(highWater * pageSize);
  const view = toDataView(file);
  for (let id = 2; id < highWater;) {
    const start = id * pageSize;
    const header = readPageHeader(file, start);
    expect(header.id).toBe(id);
    expect([LEAF, BRANCH]).toContain(header.flags);
    if (header.flags === BRANCH) expect(header.count).toBeGreaterThanOrEqual(2);
    let used = start + 16 + header.count * 16;
    for (let at = start + 16; at < start + 16 + header.count * 16; at += 16) {
      if (header.flags === BRANCH) used += view.getUint32(at + 4, true);
      else used += view.getUint32(at + 8, true) + view.getUint32(at + 12, true);
    }
    id += 1 + header.overflow;
    expect(Buffer.from(file.subarray(used, id * pageSize)).equals(Buffer.alloc(id * pageSize - used))).toBe(
      true,
    );
  }
}

describe('a written file', () => {
  it('contains exactly the buckets and rows that were given', async () => {
    await fc.assert(
      fc.property(fc.constantFrom(...PAGE_SIZES), buckets, (pageSize, model) => {
        const file = writeFile(pageSize, model);
        expectValidPages(file);
        expect(toDigestLines(readFile(file))).toEqual(toDigestLines(model));
      }),
      { numRuns: 25 },
    );
  });

  it.each(PAGE_SIZES)('holds very many tiny rows in pages of %i bytes', (pageSize) => {
    const file = writeFile(pageSize, [makeBucket('tinier', 1, () => 0), makeBucket('tiny', 20_000, () => 0)]);
    expectValidPages(file);
    expect(readFile(file).map(({ rows: list }) => list.length)).toEqual([1, 20_000]);
  });

  it.each(PAGE_SIZES)('holds many buckets in pages of %i bytes, some of them empty', (pageSize) => {
    // Each bucket takes a page. The count is high enough that the bucket entries do not fit on one leaf.
    const model = Array.from({ length: pageSize > 4096 ? 80 : 500 }, (_, i) => ({
      ...makeBucket(`bucket-${String(i).padStart(4, '0')}`, i % 3, () => i),
      sequence: BigInt(i) << 50n,
    }));
    const file = writeFile(pageSize, model);
    expectValidPages(file);
    expect(toDigestLines(readFile(file))).toEqual(toDigestLines(model));
  });

  it.each(PAGE_SIZES)('holds rows as large as a batch or larger in pages of %i bytes', (pageSize) => {
    const lengths = [1, 2 ** 20 - 60, 2 ** 20, 10, 3 * 2 ** 20 + 17, 1, 2 ** 20 - 40 - 9, 70_000];
    const model = [makeBucket('long', lengths.length, (row) => lengths[row]!)];
    const file = writeFile(pageSize, model);
    expectValidPages(file);
    expect(toDigestLines(readFile(file))).toEqual(toDigestLines(model));
  });

  it('has no bucket when none is given', () => {
    const file = writeFile(4096, []);
    expect(file).toHaveLength(3 * 4096);
    expect(readFile(file)).toEqual([]);
  });

  it('starts with two valid meta pages and the tree of buckets, and has no freelist', () => {
    const file = writeFile(4096, [makeBucket('a', 3, () => 5)]);
    const meta = { pageSize: 4096, root: 2, highWater: 4, freelist: undefined, otherMetaValid: true };
    expect(readNewestValidMeta(file)).toEqual({ ...meta, txid: 1n, slot: 1 });
    const older = new Uint8Array(file);
    older[4096 + 30] = 1;
    expect(readNewestValidMeta(older)).toEqual({ ...meta, otherMetaValid: false, txid: 0n, slot: 0 });
    expect([0, 1].map((slot) => readPageHeader(file, slot * 4096))).toEqual([
      { id: 0, flags: 4, count: 0, overflow: 0 },
      { id: 1, flags: 4, count: 0, overflow: 0 },
    ]);
  });

  it('is byte-identical for the same content', () => {
    const model = [makeBucket('a', 900, (row) => (row * 37) % 6000), makeBucket('b', 2, () => 2_000_000)];
    const plan = planFile(4096, model);
    expect(Buffer.compare(writePlanned(plan, model), writePlanned(plan, model))).toBe(0);
    // Buffers are reused, so unused bytes must not contain data from an earlier batch.
    expectValidPages(writePlanned(plan, model));
  });

  it('has branch pages that do not overflow when keys are short, however many leaves there are', () => {
    for (let leaves = 1; leaves < 76; leaves++) {
      const file = writeFile(1024, [makeBucket('a', leaves, () => 900)]);
      const { highWater } = readNewestValidMeta(file);
      const headers = Array.from({ length: highWater - 2 }, (_, i) => readPageHeader(file, (i + 2) * 1024));
      expect(headers.filter(({ flags }) => flags === LEAF)).toHaveLength(leaves + 1);
      expect(headers.every(({ overflow }) => overflow === 0)).toBe(true);
      expectValidPages(file);
    }
  });

  it('wastes little space for any row size', () => {
    for (const pageSize of [4096, 8192]) {
      for (const rowBytes of [30, 300, 1500, 2100, 3000, 4100, 6000, 9000]) {
        const model = makeBucket('a', 2000, (row) => rowBytes + ((row * 7919) % 97));
        const used = model.rows.reduce(
          (bytes, [name, bytesOfRow]) => bytes + 16 + name.length + bytesOfRow.length,
          0,
        );
        const { size } = planFile(pageSize, [model]);
        expect(size / used).toBeLessThan(1.25);
      }
    }
  });
});

describe('BoltWriter', () => {
  const model = [makeBucket('a', 3000, () => 1000), makeBucket('b', 1, () => 5_000_000)];
  const plan = planFile(4096, model);

  it('gives the sink exactly the planned bytes, in batches of up to 1 MiB', () => {
    const batches: number[] = [];
    const writer = new BoltWriter(plan, (bytes) => batches.push(bytes.length));
    for (const { name, rows: list } of model) {
      writer.startBucket(name);
      for (const [rowKey, rowValue] of list) writer.writeRow(rowKey, rowValue);
    }
    writer.finish();
    expect(batches.reduce((sum, bytes) => sum + bytes, 0)).toBe(plan.size);
    expect(Math.max(...batches)).toBeLessThanOrEqual(1024 * 1024);
    expect(batches.slice(0, -1).every((bytes) => bytes > 900_000)).toBe(true);
  });

  it('lets the caller reuse the key and value buffers after a row is written', () => {
    const list = makeBucket('a', 500, () => 100);
    const reused = planFile(1024, [list]);
    const batches: Uint8Array[] = [];
    const writer = new BoltWriter(reused, (bytes) => batches.push(new Uint8Array(bytes)));
    writer.startBucket(list.name);
    // A Buffer, whose `slice` does not copy.
    const [rowKey, rowValue] = [Buffer.alloc(9), Buffer.alloc(100)];
    for (const [from, bytes] of list.rows) {
      rowKey.set(from);
      rowValue.set(bytes);
      writer.writeRow(rowKey, rowValue);
      rowKey.fill(0xee);
      rowValue.fill(0xee);
    }
    writer.finish();
    expect(toDigestLines(readFile(Buffer.concat(batches)))).toEqual(toDigestLines([list]));
  });

  it('writes rows in place into buffers that the caller supplies', () => {
    const kept: Uint8Array[] = [];
    const memory = () => new Uint8Array(1024 * 1024).fill(0xee);
    const writer = new BoltWriter(plan, (bytes) => kept.push(bytes), memory);
    for (const { name, rows: list } of model) {
      writer.startBucket(name);
      for (const [rowKey, rowValue] of list) {
        writer.writeRowInPlace(rowKey.length, rowValue.length, (out, at) => {
          out.set(rowKey, at);
          out.set(rowValue, at + rowKey.length);
        });
      }
    }
    writer.finish();
    expect(Buffer.concat(kept).equals(writePlanned(plan, model))).toBe(true);
  });

  it('fails to finish if writing the last row threw', () => {
    const one = makeBucket('a', 1, () => 10);
    const writer = new BoltWriter(planFile(4096, [one]), () => undefined);
    writer.startBucket(one.name);
    const laid = (): void =>
      writer.writeRowInPlace(9, 10, () => {
        throw new Error('no such row');
      });
    expect(laid).toThrow('no such row');
    expect(codeThrownBy(() => writer.finish())).toBe('bbolt.plan-mismatch');
  });

  it('propagates an error from the sink, and then fails to finish', () => {
    let calls = 0;
    const writer = new BoltWriter(plan, () => {
      if (++calls === 2) throw new Error('disk full');
    });
    const failures: string[] = [];
    const attempt = (act: () => void): void => {
      try {
        act();
      } catch (error) {
        failures.push((error as Error).message);
      }
    };
    for (const { name, rows: list } of model) {
      attempt(() => writer.startBucket(name));
      for (const [rowKey, rowValue] of list) attempt(() => writer.writeRow(rowKey, rowValue));
    }
    expect(failures[0]).toBe('disk full');
    expect(codeThrownBy(() => writer.finish())).toBe('bbolt.plan-mismatch');
  });
});

describe('a second pass that differs from the plan', () => {
  const planned = [
    makeBucket('a', 200, (row) => 50 + row),
    makeBucket('b', 5, () => 20),
    makeBucket('c', 0, () => 0),
  ];
  const [a, b, c] = planned as [ModelBucket, ModelBucket, ModelBucket];
  const plan = planFile(1024, planned);
  const resized = (bucket: ModelBucket, row: number, bytes: number): ModelBucket => ({
    ...bucket,
    rows: bucket.rows.map((old, i) => (i === row ? [old[0], new Uint8Array(bytes)] : old)),
  });

  it.each([
    ['lacks a bucket', [a, b]],
    ['lacks the first bucket', [b, c]],
    ['has an extra bucket', [...planned, makeBucket('d', 1, () => 1)]],
    ['has another bucket name', [a, { ...b, name: utf8('bb') }, c]],
    ['lacks the last row', [{ ...a, rows: a.rows.slice(0, -1) }, b, c]],
    ['lacks the first row', [{ ...a, rows: a.rows.slice(1) }, b, c]],
    ['lacks all rows', [{ ...a, rows: [] }, b, c]],
    ['has an extra row', [a, makeBucket('b', 6, () => 20), c]],
    ['has a row where none is planned', [a, b, makeBucket('c', 1, () => 0)]],
    ['has a longer value', [resized(a, 100, 151), b, c]],
    ['has a much longer value', [resized(a, 100, 40_000), b, c]],
    ['has a value longer than a batch', [resized(a, 100, 3_000_000), b, c]],
    ['has a shorter value on a page with free space', [a, resized(b, 4, 19), c]],
    ['swaps the sizes of two values', [resized(resized(a, 10, 61), 11, 60), b, c]],
    [
      'has a longer key and a shorter value',
      [
        a,
        {
          ...b,
          rows: b.rows.map(([k, v], i) => (i === 4 ? [utf8('row-00004x'), v.subarray(1)] : [k, v])),
        },
        c,
      ],
    ],
    [
      'has a key longer than bbolt allows',
      [a, { ...b, rows: [...b.rows.slice(0, 4), [new Uint8Array(32_769).fill(0xff), new Uint8Array(0)]] }, c],
    ],
  ] satisfies [string, ModelBucket[]][])('is an error when it %s', (_, written) => {
    expect(codeThrownBy(() => writePlanned(plan, written))).toBe('bbolt.plan-mismatch');
  });

  it('fails early if a leaf gets different rows', () => {
    const large = makeBucket('a', 5000, () => 100);
    const writer = new BoltWriter(planFile(4096, [large]), () => undefined);
    writer.startBucket(large.name);
    let written = 0;
    const write = (): void => {
      for (const [rowKey, rowValue] of large.rows.slice(1)) {
        writer.writeRow(rowKey, written === 0 ? new Uint8Array(900) : rowValue);
        written++;
      }
    };
    expect(codeThrownBy(write)).toBe('bbolt.plan-mismatch');
    expect(written).toBeLessThan(100);
  });

  it('reports a plan mismatch, not a buffer overrun, if the last leaf of a batch gets longer rows', () => {
    const filler = Array.from({ length: 30 }, (_, i) => makeBucket('a', 225 + i, () => 4000));
    const many = makeBucket('b', 60, () => 0);
    // The leaf of `b` is the last one that fits in the first batch of 256 pages.
    const before = filler.find((bucket) => planFile(4096, [bucket, many]).buckets[1]!.firstPage === 256 - 8)!;
    const longer = { ...many, rows: many.rows.map(([name]) => [name, new Uint8Array(32_000)] as const) };
    const write = (): unknown => writePlanned(planFile(4096, [before, many]), [before, longer]);
    expect(codeThrownBy(write)).toBe('bbolt.plan-mismatch');
  });

  it('fails if the size of any one row differs', async () => {
    const rowAndSize = fc.record({ row: fc.nat({ max: 199 }), bytes: fc.nat({ max: 1200 }) });
    await fc.assert(
      fc.property(rowAndSize, ({ row, bytes }) => {
        fc.pre(bytes !== a.rows[row]![1].length);
        expect(codeThrownBy(() => writePlanned(plan, [resized(a, row, bytes), b, c]))).toBe(
          'bbolt.plan-mismatch',
        );
      }),
    );
  });
});

describe('a writer that checks order and limits', () => {
  const plan = planFile(4096, [makeBucket('a', 2, () => 1)]);
  const started = (): BoltWriter => {
    const writer = new BoltWriter(plan, () => undefined);
    writer.startBucket(utf8('a'));
    writer.writeRow(utf8('row-00005'), utf8('x'));
    return writer;
  };
  const planner = (): BoltPlanner => new BoltPlanner({ pageSize: 4096 });

  it.each(['row-00004', 'row-00005'])('rejects the key %s after row-00005', (next) => {
    expect(codeThrownBy(() => started().writeRow(utf8(next), utf8('x')))).toBe('bbolt.write-order');
  });

  it('fails to finish after a row was rejected', () => {
    const writer = started();
    expect(codeThrownBy(() => writer.writeRow(utf8('row-00000'), utf8('x')))).toBe('bbolt.write-order');
    expect(codeThrownBy(() => writer.finish())).toBe('bbolt.plan-mismatch');
  });

  it('rejects rows before their bucket', () => {
    const writer = new BoltWriter(plan, () => undefined);
    expect(codeThrownBy(() => writer.writeRow(utf8('a'), utf8('x')))).toBe('bbolt.write-order');
    expect(codeThrownBy(() => planner().addRow(1, 1))).toBe('bbolt.write-order');
  });

  it.each(['a', 'b'])('rejects the bucket %s after b', (next) => {
    const planning = planner();
    planning.startBucket(utf8('b'), 0n);
    expect(codeThrownBy(() => planning.startBucket(utf8(next), 0n))).toBe('bbolt.write-order');
  });

  it('rejects names, sequences and rows beyond the limits of the format', () => {
    const planning = planner();
    expect(codeThrownBy(() => planning.startBucket(new Uint8Array(0), 0n))).toBe('bbolt.write-limit');
    expect(codeThrownBy(() => planning.startBucket(utf8('a'), -1n))).toBe('bbolt.write-limit');
    expect(codeThrownBy(() => planning.startBucket(utf8('a'), 2n ** 64n))).toBe('bbolt.write-limit');
    planning.startBucket(utf8('a'), 0n);
    expect(codeThrownBy(() => planning.addRow(0, 1))).toBe('bbolt.write-limit');
    expect(codeThrownBy(() => planning.addRow(32_769, 1))).toBe('bbolt.write-limit');
    expect(codeThrownBy(() => planning.addRow(1, 256 * 1024 * 1024))).toBe('bbolt.write-limit');
    expect(codeThrownBy(() => planning.addRow(32_768, 1))).toBeUndefined();
  });

  it.each([0, 512, 4095, 131_072])('rejects pages of %i bytes', (pageSize) => {
    expect(codeThrownBy(() => new BoltPlanner({ pageSize }))).toBe('bbolt.write-limit');
  });
});
