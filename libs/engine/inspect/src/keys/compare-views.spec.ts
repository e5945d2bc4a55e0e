import { tmpdir } from 'node:os';
import * as fc from 'fast-check';
import { type CompareOptions, compareViews } from './compare-views.ts';
import { toKeyBounds, type KeyEntry, type KeyView } from './key-view.ts';

type Keys = Readonly<Record<string, string>>;

/** @param isLive whether the view omits value sizes, as a live cluster does */
function fakeView(keys: Keys, isLive = false): KeyView & { readonly asked: string[] } {
  const asked: string[] = [];
  return {
    title: '',
    revision: 1,
    compactRevision: 0,
    kubernetesPrefixes: [],
    asked,
    async *entries(range = {}) {
      const { from, to = '\xff' } = toKeyBounds(range) as { from: string; to?: string };
      for (const latin1Key of Object.keys(keys).sort()) {
        if (latin1Key < from || latin1Key >= to) continue;
        const numbers = { createRevision: 1, modRevision: 1, version: 1, lease: 0n };
        const valueSize = isLive ? NaN : keys[latin1Key]!.length;
        yield await Promise.resolve([
          { ...numbers, latin1Key, key: Buffer.from(latin1Key, 'latin1'), valueSize },
        ]);
      }
    },
    async readValues(entries: readonly KeyEntry[], take) {
      asked.push(...entries.map(({ latin1Key }) => latin1Key));
      for (const [at, { latin1Key }] of entries.entries()) await take(at, Buffer.from(keys[latin1Key]!));
    },
    listKeyVersions: () => Promise.resolve([]),
    close: () => Promise.resolve(),
  };
}

/** Like a snapshot, this view recognises its values without reading them. */
function fakeSnapshotView(keys: Keys): ReturnType<typeof fakeView> {
  return {
    ...fakeView(keys),
    createValueMatcher: () => ({
      prepare: () => Promise.resolve(),
      matches: ({ latin1Key }, value) => Buffer.from(keys[latin1Key]!).equals(value),
    }),
  };
}

function compared(before: Keys, after: Keys, options?: CompareOptions, isLive?: boolean) {
  return compareFakeViews(fakeView(before), fakeView(after, isLive), options);
}

async function compareFakeViews(
  a: ReturnType<typeof fakeView>,
  b: ReturnType<typeof fakeView>,
  options?: CompareOptions,
) {
  const valueText = (side: { readonly value: Uint8Array } | undefined): string | undefined =>
    side && Buffer.from(side.value).toString();
  const found: (string | undefined)[][] = [];
  for await (const difference of compareViews(a, b, options)) {
    const { latin1Key } = (difference.before ?? difference.after)!.entry;
    found.push([latin1Key, valueText(difference.before), valueText(difference.after)]);
  }
  return { found, asked: [...a.asked, ...b.asked] };
}

const keys: fc.Arbitrary<Record<string, string>> = fc.dictionary(
  fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'),
  fc.constantFrom('', 'x', 'y', 'xx', 'x'.repeat(40)),
  {
    minKeys: 1,
  },
);

it('a comparison of two views finds added, removed and changed keys with any memory limit', async () => {
  const limits = fc.record({
    keysAtOnce: fc.constantFrom(1, 3, 100),
    bytesAtOnce: fc.constantFrom(0, 41, 1000),
  });
  await fc.assert(
    fc.property(keys, keys, limits, fc.boolean(), async (before, after, options, isLive) => {
      const all = [...new Set([...Object.keys(before), ...Object.keys(after)])].sort();
      const differing = all.filter((key) => before[key] !== after[key]);
      const { found } = await compared(before, after, options, isLive);
      expect(found).toEqual(differing.map((key) => [key, before[key], after[key]]));
    }),
    { numRuns: 40 },
  );
});

it('a comparison of two views does not read the values of keys that are filtered out', async () => {
  const [before, after] = [
    { a: '1', b: '1', 'b/c': '1', d: '1' },
    { a: '2', b: '2', 'b/c': '2' },
  ];
  const isWanted = (key: string): boolean => key !== 'b';
  const { found, asked } = await compared(before, after, { prefix: Buffer.from('b'), isWanted });
  expect(found).toEqual([['b/c', '1', '2']]);
  expect(asked).toEqual(['b/c', 'b/c']);
});

it('a comparison of two views hashes only values of equal size when memory is short, then reads only those that differ', async () => {
  const { asked } = await compared(
    { a: 'same', b: 'old', c: 'short' },
    { a: 'same', b: 'new', c: 'longer' },
    { bytesAtOnce: 8 },
  );
  expect(asked.toSorted()).toEqual(['a', 'a', 'b', 'b', 'b', 'b', 'c', 'c']);
});

it('a comparison with a snapshot finds the same differences on either side, with and without a usable spool folder', async () => {
  const options = fc.record({
    keysAtOnce: fc.constantFrom(3, 100),
    bytesAtOnce: fc.constantFrom(0, 41),
    spoolSpace: fc.constantFrom(
      undefined,
      { folder: tmpdir() },
      { folder: '/no/such/folder' },
      { folder: tmpdir(), reserve: () => undefined },
    ),
  });
  const createView = fc.constantFrom(fakeSnapshotView, (values: Keys) => fakeView(values, true));
  await fc.assert(
    fc.property(keys, keys, options, createView, createView, async (before, after, limits, a, b) => {
      const { found } = await compareFakeViews(a(before), b(after), limits);
      expect(found).toEqual((await compared(before, after)).found);
    }),
  );
});

it('a comparison reads only the differing values of a snapshot when memory is short, and all of them in one pass', async () => {
  const snapshot = fakeSnapshotView({ a: 'same', b: 'old', c: 'gone', d: 'gone' });
  const passes: string[][] = [];
  const readValues: KeyView['readValues'] = (entries, take) => {
    passes.push(entries.map(({ latin1Key }) => latin1Key));
    return snapshot.readValues(entries, take);
  };
  const live = fakeView({ a: 'same', b: 'new' }, true);
  const reservedBytes: number[] = [];
  const reserve = (bytes: number) => {
    reservedBytes.push(bytes);
    return () => void reservedBytes.push(-bytes);
  };
  const spoolSpace = { folder: tmpdir(), reserve };
  await compareFakeViews({ ...snapshot, readValues }, live, { bytesAtOnce: 4, spoolSpace });
  expect(reservedBytes).toEqual([11, -11]);
  expect(passes).toEqual([['b', 'c', 'd']]);
});
