import {
  craftBranchPage,
  bucketEntry,
  bucketValue,
  CRAFTED_PAGE_BYTES,
  craftFile,
  inlinePage,
  craftLeafPage,
} from '../spec-support/craft-file.ts';
import { readFile } from '../spec-support/read-file.ts';
import { codeThrownBy } from '../spec-support/thrown-by.ts';
import { makeBucket, writeFile } from '../spec-support/write-file.ts';
import { BoltFile } from './bolt-file.ts';
import { memorySource, type ByteSource } from './byte-source.ts';
import { requireKeysWithinBounds } from './walk-leaves.ts';

const top = craftLeafPage([bucketEntry('bucket', 3)]);
const keys = (...names: string[]): ReturnType<typeof craftLeafPage> =>
  craftLeafPage(names.map((key) => ({ key })));

function readKeys(file: Uint8Array): string[] {
  return readFile(file)[0]!.rows.map(([key]) => Buffer.from(key).toString());
}

describe('a walk over leaves', () => {
  it('goes through branches in key order', () => {
    const file = craftFile([
      top,
      craftBranchPage([
        ['a', 6],
        ['m', 4],
      ]),
      craftBranchPage([
        ['m', 7],
        ['x', 5],
      ]),
      keys('x', 'y'),
      keys('a', 'l'),
      keys('n'),
    ]);
    expect(readKeys(file)).toEqual(['a', 'l', 'n', 'x', 'y']);
    const [bucket] = BoltFile.open(memorySource(file)).buckets();
    const leaves = Array.from(bucket!.leaves(), ({ id, lowerBound, upperBound }) => [
      id,
      Buffer.from(lowerBound!).toString(),
      upperBound && Buffer.from(upperBound).toString(),
    ]);
    expect(leaves).toEqual([
      [6, 'a', 'm'],
      [7, 'm', 'x'],
      [5, 'x', undefined],
    ]);
  });

  it('skips empty leaves', () => {
    expect(
      readKeys(
        craftFile([
          top,
          craftBranchPage([
            ['a', 4],
            ['b', 5],
          ]),
          craftLeafPage([]),
          keys('b'),
        ]),
      ),
    ).toEqual(['b']);
  });

  it.each([
    ['a branch that is its own child', [top, craftBranchPage([['a', 3]])], 'bbolt.page-twice'],
    [
      'a cycle of branches',
      [top, craftBranchPage([['a', 4]]), craftBranchPage([['a', 3]])],
      'bbolt.page-twice',
    ],
    [
      'a branch that leads back to the tree of buckets',
      [top, craftBranchPage([['a', 2]])],
      'bbolt.page-twice',
    ],
    [
      'a leaf that is referenced twice',
      [
        top,
        craftBranchPage([
          ['a', 4],
          ['b', 4],
        ]),
        craftLeafPage([]),
      ],
      'bbolt.page-twice',
    ],
    [
      'a leaf in the overflow of another',
      [
        top,
        craftBranchPage([
          ['a', 5],
          ['b', 4],
        ]),
        craftLeafPage([{ key: 'b', value: new Uint8Array(980) }], { overflow: 1 }),
        keys('a'),
      ],
      'bbolt.page-twice',
    ],
    [
      'two buckets with the same page',
      [craftLeafPage([bucketEntry('a', 3), bucketEntry('b', 3)]), keys('a')],
      'bbolt.page-twice',
    ],
    ['a child on a meta page', [top, craftBranchPage([['a', 1]])], 'bbolt.page-id'],
    ['a child at the high water mark', [top, craftBranchPage([['a', 4]])], 'bbolt.page-id'],
    ['a child beyond 2^53', [top, craftBranchPage([['a', 2n ** 53n + 4n]])], 'bbolt.page-id'],
    ['a child with the highest id', [top, craftBranchPage([['a', 2n ** 64n - 1n]])], 'bbolt.page-id'],
    [
      'a leaf that overflows past the last page',
      [top, craftLeafPage([], { overflow: 0xffff_ffff })],
      'bbolt.page-id',
    ],
    ['a page of zeros', [top, undefined], 'bbolt.page-header'],
    ['a page with a wrong id in its header', [top, craftLeafPage([], { headerId: 4 })], 'bbolt.page-header'],
    ['a freelist page in the tree', [top, craftLeafPage([], { flags: 0x10 })], 'bbolt.page-type'],
    ['a meta page in the tree', [top, craftLeafPage([], { flags: 4 })], 'bbolt.page-type'],
    ['unknown flags', [top, craftLeafPage([], { flags: 0x8002 })], 'bbolt.page-type'],
    ['a branch without children', [top, craftBranchPage([])], 'bbolt.page-count'],
    ['a branch with more children than fit', [top, craftBranchPage([], { count: 64 })], 'bbolt.page-count'],
    ['a branch with an empty key', [top, craftBranchPage([['', 4]]), keys('a')], 'bbolt.element'],
    [
      'a branch that lacks a child',
      [
        top,
        craftBranchPage(
          [
            ['a', 4],
            ['b', 5],
          ],
          { count: 1 },
        ),
        keys('a'),
        keys('b'),
      ],
      'bbolt.element',
    ],
    [
      'branch keys that do not ascend',
      [
        top,
        craftBranchPage([
          ['b', 4],
          ['b', 5],
        ]),
        craftLeafPage([]),
        craftLeafPage([]),
      ],
      'bbolt.key-order',
    ],
    [
      'a branch below its lower bound',
      [top, craftBranchPage([['b', 4]]), craftBranchPage([['a', 5]]), craftLeafPage([])],
      'bbolt.key-order',
    ],
    [
      'a branch that extends past its upper bound',
      [
        top,
        craftBranchPage([
          ['a', 4],
          ['c', 5],
        ]),
        craftBranchPage([
          ['a', 6],
          ['c', 7],
        ]),
        craftLeafPage([]),
        craftLeafPage([]),
        craftLeafPage([]),
      ],
      'bbolt.key-order',
    ],
    ['a leaf below its lower bound', [top, craftBranchPage([['b', 4]]), keys('a')], 'bbolt.key-order'],
    [
      'a leaf that extends past its upper bound',
      [
        top,
        craftBranchPage([
          ['a', 4],
          ['b', 5],
        ]),
        keys('a', 'b'),
        keys('c'),
      ],
      'bbolt.key-order',
    ],
    [
      'a leaf past the upper bound of a branch above',
      [
        top,
        craftBranchPage([
          ['a', 4],
          ['c', 5],
        ]),
        craftBranchPage([['a', 6]]),
        keys('c'),
        keys('a', 'd'),
      ],
      'bbolt.key-order',
    ],
    [
      'a branch that spans too many pages',
      [top, craftBranchPage([['a', 4]], { overflow: 1100 }), ...new Array<undefined>(1200)],
      'bbolt.page-overflow',
    ],
    ['a plain row among the buckets', [craftLeafPage([{ key: 'a' }])], 'bbolt.bucket'],
    [
      'an entry too short for a bucket',
      [craftLeafPage([bucketEntry('a', 0, new Uint8Array(15))])],
      'bbolt.bucket',
    ],
    [
      'an entry too long for a bucket that has pages',
      [craftLeafPage([bucketEntry('a', 3, bucketValue(3, new Uint8Array(1)))]), keys('a')],
      'bbolt.bucket',
    ],
    ['an inline bucket without its page', [craftLeafPage([bucketEntry('a', 0)])], 'bbolt.truncated'],
    [
      'an inline bucket with a branch',
      [craftLeafPage([bucketEntry('a', 0, bucketValue(0, inlinePage([{ key: 'a' }], { flags: 1 })))])],
      'bbolt.page-type',
    ],
    [
      'an inline bucket with a bucket',
      [craftLeafPage([bucketEntry('a', 0, bucketValue(0, inlinePage([{ key: 'a', flags: 1 }])))])],
      'bbolt.nested-bucket',
    ],
  ])('rejects %s', (_, pages, code) => {
    expect(codeThrownBy(() => readFile(craftFile(pages)))).toBe(code);
  });

  it('rejects an inline bucket longer than a page', () => {
    const inline = bucketValue(0, inlinePage([{ key: 'a', value: new Uint8Array(900) }]));
    const long = Buffer.concat([inline, Buffer.alloc(CRAFTED_PAGE_BYTES)]);
    const file = craftFile([
      craftLeafPage([{ key: 'b', value: long, flags: 1 }], { overflow: 1 }),
      undefined,
    ]);
    expect(codeThrownBy(() => readFile(file))).toBe('bbolt.bucket');
  });

  it('rejects a tree that exceeds the maximum depth', () => {
    const chain = (depth: number): Uint8Array =>
      craftFile([
        top,
        ...Array.from({ length: depth }, (_, i) => craftBranchPage([['a', i + 4]])),
        keys('a'),
      ]);
    expect(readKeys(chain(56))).toEqual(['a']);
    expect(codeThrownBy(() => readFile(chain(57)))).toBe('bbolt.depth');
  });

  it('needs only the pages that belong to the tree', () => {
    const file = craftFile([top, keys('a'), undefined, undefined], { highWater: 1000 });
    expect(readKeys(file.subarray(0, 4 * CRAFTED_PAGE_BYTES + 7))).toEqual(['a']);
    expect(codeThrownBy(() => readFile(file.subarray(0, 4 * CRAFTED_PAGE_BYTES - 1)))).toBe(
      'bbolt.truncated',
    );
    const beyond = craftFile([top, craftBranchPage([['a', 999]])], { highWater: 1000 });
    expect(codeThrownBy(() => readFile(beyond))).toBe('bbolt.truncated');
  });
});

describe('a walk with known leaves', () => {
  const model = [makeBucket('a', 300, (row) => (row % 40 === 0 ? 3000 : 200)), makeBucket('b', 3, () => 10)];
  const file = writeFile(1024, model);

  function recordReads(bytes: Uint8Array): { source: ByteSource; pages: Set<number> } {
    const pages = new Set<number>();
    const inner = memorySource(bytes);
    const read = (position: number, length: number): Uint8Array => {
      pages.add(position / 1024);
      return inner.read(position, length);
    };
    return { source: { size: bytes.length, read }, pages };
  }

  it('returns the same leaves without reading them', () => {
    const known = new Map<number, number>();
    const all = Array.from(BoltFile.open(memorySource(file)).buckets(), (bucket) =>
      Array.from(bucket.leaves(), ({ id, overflow, position, lowerBound, upperBound }) => {
        known.set(id, overflow);
        return { id, overflow, position, lowerBound, upperBound };
      }),
    );
    expect(known.size).toBeGreaterThan(20);
    const { source, pages } = recordReads(file);
    const again = Array.from(BoltFile.open(source).buckets(), (bucket) =>
      Array.from(bucket.leaves((id) => known.get(id))),
    );
    expect(again.flat().map((leaf_) => ({ ...leaf_ }))).toEqual(
      all.flat().map((leaf_) => ({ ...leaf_, page: undefined })),
    );
    for (const id of known.keys()) expect(pages.has(id)).toBe(false);
  });

  it('still reads the leaves that are not known', () => {
    const [bucket] = BoltFile.open(memorySource(file)).buckets();
    const asked: number[] = [];
    const leaves = Array.from(
      bucket!.leaves((id) => {
        asked.push(id);
        return undefined;
      }),
    );
    expect(leaves.every(({ page }) => page !== undefined)).toBe(true);
    expect(asked.length).toBeGreaterThan(leaves.length);
  });

  it.each([
    [
      'used twice',
      [
        top,
        craftBranchPage([
          ['a', 4],
          ['b', 4],
        ]),
        craftLeafPage([]),
      ],
      0,
      'bbolt.page-twice',
    ],
    [
      'whose overflow pages overlap',
      [
        top,
        craftBranchPage([
          ['a', 4],
          ['b', 5],
        ]),
        craftLeafPage([]),
        craftLeafPage([]),
        undefined,
      ],
      1,
      'bbolt.page-twice',
    ],
    ['outside the pages in use', [top, craftBranchPage([['a', 5]]), craftLeafPage([])], 0, 'bbolt.page-id'],
    [
      'overflowing past the last page',
      [top, craftBranchPage([['a', 4]]), craftLeafPage([])],
      1,
      'bbolt.page-id',
    ],
  ])('rejects leaves %s', (_, pages, overflow, code) => {
    const [bucket] = BoltFile.open(memorySource(craftFile(pages))).buckets();
    const walk = (): unknown => Array.from(bucket!.leaves((id) => (id > 3 ? overflow : undefined)));
    expect(codeThrownBy(walk)).toBe(code);
  });

  it('treats a known root page as the only leaf', () => {
    const [bucket] = BoltFile.open(memorySource(craftFile([top, keys('a')]))).buckets();
    expect(Array.from(bucket!.leaves(() => 0))).toEqual([
      {
        id: 3,
        overflow: 0,
        position: 3 * CRAFTED_PAGE_BYTES,
        lowerBound: undefined,
        upperBound: undefined,
        page: undefined,
      },
    ]);
  });
});

describe('requireKeysWithinBounds', () => {
  const key = (name: string): Uint8Array => new TextEncoder().encode(name);

  it('includes the lower bound and excludes the upper bound', () => {
    expect(
      codeThrownBy(() => requireKeysWithinBounds(3, key('b'), key('c'), key('b'), key('d'))),
    ).toBeUndefined();
    expect(codeThrownBy(() => requireKeysWithinBounds(3, key('a'), key('c'), key('b'), key('d')))).toBe(
      'bbolt.key-order',
    );
    expect(codeThrownBy(() => requireKeysWithinBounds(3, key('b'), key('d'), key('b'), key('d')))).toBe(
      'bbolt.key-order',
    );
    expect(
      codeThrownBy(() => requireKeysWithinBounds(3, key('a'), key('z'), undefined, undefined)),
    ).toBeUndefined();
  });
});
