import * as fc from 'fast-check';
import { KlosetStoreError } from '../errors.ts';
import { captureErrorCode, damages, parseOrReject } from '../spec-support/malformed-bytes.ts';
import {
  joinRows,
  arbitraryRawRow,
  type PlainRow,
  plainRows,
  encodePutRow,
  tombstoneRow,
} from '../spec-support/plain-rows.ts';
import { ByteReader, ByteWriter } from './byte-reader-writer.ts';
import { type DecodedRows, decodeRowsPayload, rowMismatchError } from './rows-payload-reader.ts';
import { encodeRowsPayload } from './rows-payload.ts';

function expectRows(decoded: DecodedRows, rows: readonly PlainRow[]): void {
  expect(decoded.count).toBe(rows.length);
  rows.forEach((row, i) => {
    expect(decoded.mainRevision(i)).toBe(row.main);
    expect(decoded.subRevision(i)).toBe(row.sub);
    expect(decoded.isTombstone(i)).toBe(row.tombstone);
    expect(decoded.revisionKeySize(i)).toBe(row.tombstone ? 18 : 17);
    expect(decoded.boltRowSize(i)).toBe(row.bytes.length);
    expect(decoded.valueSize(i)).toBe(row.value.length);
    expect(Buffer.from(decoded.value(i)).equals(row.value)).toBe(true);
    const out = Buffer.alloc(row.bytes.length + 6, 0xee);
    expect(decoded.writeBoltRow(i, out, 3)).toBe(3 + row.bytes.length);
    expect(out.subarray(3, 3 + row.bytes.length).equals(row.bytes)).toBe(true);
    expect(out.subarray(0, 3)).toEqual(Buffer.alloc(3, 0xee));
    expect(out.subarray(-3)).toEqual(Buffer.alloc(3, 0xee));
    const userKey = decoded.userKey(i);
    if (row.userKey === undefined) expect(userKey).toBeUndefined();
    else expect(Buffer.from(userKey!).equals(row.userKey)).toBe(true);
  });
}

function decoded(rows: readonly PlainRow[]): DecodedRows {
  const { index, values } = encodeRowsPayload(joinRows(rows));
  return decodeRowsPayload(index, values);
}

/** Rebuilds an index section after `change` has modified its columns. */
function rebuilt(index: Uint8Array, change: (columns: Uint8Array[]) => void, base?: number): Uint8Array {
  const reader = new ByteReader(index, 'an index');
  const out = new ByteWriter().varint(reader.varint());
  const from = reader.varint();
  const columns = Array.from({ length: 10 }, () => reader.readLengthPrefixed());
  change(columns);
  out.varint(base ?? from);
  for (const column of columns) out.writeLengthPrefixed(column);
  return out.finish();
}

const text = (content: string): Buffer => Buffer.from(content);

describe('rows in a chunk', () => {
  it('round-trip exactly and are returned in revision order', async () => {
    await fc.assert(
      fc.property(plainRows, (rows) => expectRows(decoded(rows), rows)),
      { numRuns: 40 },
    );
  });

  it('round-trip when they are huge, empty, leased, deleted, or many versions of one key', () => {
    const key = text('/registry/events/default/x');
    const rows = [
      encodePutRow({ main: 5, key, value: new Uint8Array(0), version: 1 }),
      encodePutRow({
        main: 6,
        sub: 0,
        key,
        value: Buffer.alloc(3_000_000, 'v'),
        created: 5,
        version: 2,
        lease: 7n,
      }),
      tombstoneRow(6, 1, key),
      tombstoneRow(6, 2, new Uint8Array(0)),
      encodePutRow({ main: 7, key, value: text('x'), lease: 2n ** 63n - 1n }),
      arbitraryRawRow(8, 0, false, new Uint8Array(0)),
      arbitraryRawRow(8, 1, true, text('\x0a')),
      encodePutRow({ main: 9, key: Buffer.alloc(100_000, 'k'), value: text('y'), version: 0 }),
      encodePutRow({ main: 9, sub: 1, key: Buffer.alloc(100_001, 'k'), value: text('y'), created: 1 }),
      ...Array.from({ length: 500 }, (_, i) =>
        encodePutRow({ main: 10 + i, key, value: text(`${i}`), created: 10, version: i + 1 }),
      ),
    ];
    expectRows(decoded(rows), rows);
    expectRows(decoded([]), []);
  });

  it('are stored by key and then by revision, so that versions of a key share the whole key', () => {
    const rows = [
      encodePutRow({ main: 2, key: text('b'), value: text('1') }),
      encodePutRow({ main: 3, key: text('a'), value: text('2') }),
      encodePutRow({ main: 3, sub: 1, key: text('ab'), value: text('3') }),
      encodePutRow({ main: 4, key: text('b'), value: text('4'), created: 2, version: 2 }),
      encodePutRow({ main: 5, key: Buffer.of(0xff), value: text('5') }),
      encodePutRow({ main: 6, key: Buffer.of(0x80), value: text('6') }),
    ];
    const { index, values } = encodeRowsPayload(joinRows(rows));
    expect(Buffer.from(values).toString()).toBe('231465');
    rebuilt(index, ([, shared, rest, keys]) => {
      expect([...shared!]).toEqual([0, 1, 0, 1, 0, 0]);
      expect([...rest!]).toEqual([1, 1, 1, 0, 1, 1]);
      expect(Buffer.from(keys!).toString('latin1')).toBe('abb\x80\xff');
    });
  });

  it('can be listed by key without their values', async () => {
    await fc.assert(
      fc.property(plainRows, (rows) => {
        const { index } = encodeRowsPayload(joinRows(rows));
        const listed = decodeRowsPayload(index, undefined);
        rows.forEach((row, i) => {
          expect(listed.boltRowSize(i)).toBe(row.bytes.length);
          expect(listed.valueSize(i)).toBe(row.value.length);
          expect(listed.userKey(i) === undefined).toBe(row.userKey === undefined);
          expect(() => listed.value(i)).toThrow(RangeError);
          expect(() => listed.writeBoltRow(i, Buffer.alloc(100_000), 0)).toThrow(RangeError);
        });
      }),
      { numRuns: 6 },
    );
  });

  it('cannot be encoded without a valid revision key', () => {
    const broken = { ...joinRows([encodePutRow({ main: 2, key: text('a'), value: text('b') })]) };
    broken.bytes[8] = 0;
    expect(() => encodeRowsPayload(broken)).toThrow(RangeError);
  });
});

describe('a corrupt chunk of rows', () => {
  const rows = [
    encodePutRow({ main: 100, key: text('/registry/a'), value: text('first'), lease: 5n, created: 40 }),
    encodePutRow({ main: 101, key: text('/registry/b'), value: text('second'), version: 300 }),
    tombstoneRow(101, 1, text('/registry/a')),
    arbitraryRawRow(102, 0, false, text('odd')),
    ...Array.from({ length: 12 }, (_, i) =>
      encodePutRow({ main: 200 + i, key: text(`k${i % 3}`), value: text('v') }),
    ),
  ];
  const intact = encodeRowsPayload(joinRows(rows));

  it('either fails as malformed or yields rows with consistent sizes', async () => {
    const counts = { refused: 0, read: 0 };
    await fc.assert(
      fc.property(damages, fc.boolean(), (damaged, inValues) => {
        const index = inValues ? intact.index : damaged(intact.index);
        const values = inValues ? damaged(intact.values) : intact.values;
        const result = parseOrReject(() => decodeRowsPayload(index, values));
        if (result instanceof KlosetStoreError) {
          expect(result.code).toBe('object.malformed');
          counts.refused++;
          return;
        }
        counts.read++;
        for (let i = 0; i < result.value.count; i++) {
          const size = result.value.boltRowSize(i);
          expect(result.value.writeBoltRow(i, Buffer.alloc(size), 0)).toBe(size);
        }
      }),
      { numRuns: 150 },
    );
    expect(counts.refused).toBeGreaterThan(60);
    expect(counts.read).toBeGreaterThan(5);
  });

  it('fails as malformed when it consists of random bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), fc.uint8Array({ maxLength: 10 }), (index, values) => {
        const result = parseOrReject(() => decodeRowsPayload(index, values));
        if (result instanceof KlosetStoreError) expect(result.code).toBe('object.malformed');
        else expect(result.value.count).toBe(0);
      }),
    );
  });

  const FLAGS = 0;
  const SHARED = 1;
  const REST = 2;
  const MAIN = 4;
  const SUB = 5;
  const CREATED = 6;
  const LEASES = 8;
  const LENGTHS = 9;
  const set = (column: number, at: number, ...bytes: number[]) =>
    rebuilt(intact.index, (columns) => {
      const old = columns[column]!;
      columns[column] = Buffer.concat([old.subarray(0, at), Uint8Array.from(bytes), old.subarray(at + 1)]);
    });

  /** Sets the lease flag on a row that cannot have a lease, and adds a lease to the column. */
  const leased = (row: number) =>
    rebuilt(intact.index, (columns) => {
      columns[FLAGS] = columns[FLAGS]!.with(row, columns[FLAGS]![row]! | 4);
      columns[LEASES] = Buffer.concat([columns[LEASES]!, Buffer.alloc(8, 1)]);
    });

  it.each([
    ['an unknown flag', set(FLAGS, 0, 8)],
    ['a lease on a raw row', leased(0)],
    ['a lease on a tombstone', leased(2)],
    ['a shared prefix that is longer than the previous key', set(SHARED, 1, 99)],
    ['a first key with a shared prefix', set(SHARED, 0, 1)],
    ['a key suffix that extends past its column', set(REST, 1, 99)],
    ['a key suffix that leaves bytes unread', set(REST, 1, 10)],
    ['a sub revision above 32 bits', set(SUB, 0, 0x80, 0x80, 0x80, 0x80, 0x10)],
    ['a key created before the first revision', set(CREATED, 0, 0xff, 0x7f)],
    ['a value that extends past the values section', set(LENGTHS, 0, 99)],
    ['a column with bytes left over', set(MAIN, 0, 1, 1)],
    ['a column with one row missing', set(SUB, 0)],
    ['a revision above 2^53', rebuilt(intact.index, () => undefined, Number.MAX_SAFE_INTEGER)],
    ['trailing bytes after the columns', Buffer.concat([intact.index, Buffer.of(0)])],
  ])('is rejected for %s', async (_, index) => {
    expect(await captureErrorCode(() => decodeRowsPayload(index, intact.values))).toBe('object.malformed');
  });

  it('is rejected for create revision 0 but accepted for create revision 1', async () => {
    const { index, values } = encodeRowsPayload(
      joinRows([encodePutRow({ main: 100, created: 1, key: text('a'), value: text('') })]),
    );
    expect(decodeRowsPayload(index, values).count).toBe(1);
    const altered = rebuilt(index, (columns) => (columns[CREATED] = Buffer.of(100)));
    expect(await captureErrorCode(() => decodeRowsPayload(altered, values))).toBe('object.malformed');
  });

  it('cannot make the reader allocate much more memory than its own size', async () => {
    const claim = new ByteWriter()
      .varint(2 ** 50)
      .varint(1)
      .finish();
    expect(await captureErrorCode(() => decodeRowsPayload(claim, undefined))).toBe('object.malformed');

    // 4,000 keys that share a 256 KiB prefix take a few bytes each but expand to a gigabyte.
    const long = Buffer.alloc(256 * 1024, 'k');
    const bomb = [2, 3].map((main) =>
      encodePutRow({ main, key: Buffer.concat([long, Buffer.of(main)]), value: text('') }),
    );
    const { index } = encodeRowsPayload(joinRows(bomb));
    const count = 4000;
    const again = (column: Uint8Array, from: number): Uint8Array =>
      Buffer.concat([
        column.subarray(0, from),
        ...new Array<Uint8Array>(count - 1).fill(column.subarray(from)),
      ]);
    const widths = [1, 1, 3, long.length + 1, 1, 1, 1, 1, 0, 1];
    const reader = new ByteReader(index, 'an index');
    reader.varint();
    const out = new ByteWriter().varint(count).varint(reader.varint());
    for (const width of widths) out.writeLengthPrefixed(again(reader.readLengthPrefixed(), width));
    expect(out.length).toBeLessThan(400_000);
    expect(await captureErrorCode(() => decodeRowsPayload(out.finish(), undefined))).toBe('object.malformed');
  });
});

it('a row that differs from its table entry is reported as a malformed object', () => {
  expect(rowMismatchError('abc', 7)).toMatchObject({
    code: 'object.malformed',
    context: { chunk: 'abc', row: 7 },
  });
});
