import { toKeyBounds, type KeyEntry, type KeyView } from '@etcd-kloset/inspect';
import { LRUCache } from 'lru-cache';
import { readKeyPage, pinToCursor, decodeKeyCursor } from './key-pages.ts';
import { restrictView } from './key-view-cache.ts';

const SNAPSHOT = '20261124t193145123z-9f86d081';

function sampleView(keys: readonly string[]): KeyView {
  const entries = keys.toSorted().map((latin1): KeyEntry => {
    const written = { createRevision: 1, modRevision: 1, version: 1, lease: 0n, valueSize: 1 };
    return { latin1Key: latin1, key: Buffer.from(latin1, 'latin1'), ...written };
  });
  return {
    title: 'keys',
    revision: 1,
    compactRevision: 1,
    kubernetesPrefixes: [],
    // oxlint-disable-next-line typescript/require-await -- as the interface has it
    async *entries(range = {}) {
      const { from = '', to = '\uffff' } = toKeyBounds(range);
      for (const entry of entries) if (entry.latin1Key >= from && entry.latin1Key < to) yield [entry];
    },
    readValues: () => Promise.reject(new Error('no value is read')),
    listKeyVersions: () =>
      Promise.resolve(entries.slice(0, 1).map((entry) => ({ ...entry, isDeleted: false }))),
    close: () => Promise.resolve(),
  };
}

async function listKeys(view: KeyView, prefix = '', after?: string): Promise<string[]> {
  const keys: string[] = [];
  const range = { prefix: Buffer.from(prefix), ...(after !== undefined && { after: Buffer.from(after) }) };
  for await (const block of view.entries(range)) keys.push(...block.map(({ latin1Key }) => latin1Key));
  return keys;
}

describe('a view that is restricted to key prefixes', () => {
  const reader = { name: 'x', role: 'reader', clusters: undefined } as const;
  const view = restrictView(
    { ...reader, keyPrefixes: ['/b/', '/b/c/', '/d'] },
    sampleView(['/a', '/b/c/1', '/b/d', '/d', '/e']),
  );

  it('has each of its keys once, in order', async () => {
    expect(await listKeys(view)).toEqual(['/b/c/1', '/b/d', '/d']);
    expect(await listKeys(view, '/b/c')).toEqual(['/b/c/1']);
    expect(await listKeys(view, '/a')).toEqual([]);
    expect(await listKeys(view, '', '/b/c/1')).toEqual(['/b/d', '/d']);
    expect(await listKeys(view, '', '/c')).toEqual(['/d']);
  });

  it('returns no versions of other keys', async () => {
    expect(await view.listKeyVersions(Buffer.from('/a'))).toEqual([]);
    expect(await view.listKeyVersions(Buffer.from('/b/d'))).toHaveLength(1);
  });
});

it('keys that are too long for a cursor are still paginated', async () => {
  const long = ['x', 'y', 'z'].map((end) => 'b'.repeat(10_000) + end);
  const all = ['a', ...long, 'c'];
  const view = sampleView(all);
  const found: string[] = [];
  for (let cursor: string | undefined = ''; cursor !== undefined;) {
    const { items, next }: Awaited<ReturnType<typeof readKeyPage<KeyEntry>>> = await readKeyPage<KeyEntry>(
      // Use an empty cache, so that the page depends on the cursor alone.
      new LRUCache({ max: 1 }),
      {
        snapshot: SNAPSHOT,
        revision: 7,
        name: 'x',
        limit: 1,
        prefix: undefined,
        position: decodeKeyCursor(cursor === '' ? undefined : cursor),
        startListing: (range) => view.entries(range),
      },
    );
    found.push(...items.map(({ latin1Key }) => latin1Key));
    expect((next ?? '').length).toBeLessThan(200);
    cursor = next;
  }
  expect(found).toEqual(all);
});

it('a list that started at a time continues at the same revision and snapshot', async () => {
  const view = sampleView(['a', 'b']);
  const { next } = await readKeyPage<KeyEntry>(new LRUCache({ max: 1 }), {
    snapshot: SNAPSHOT,
    revision: 7,
    name: 'x',
    limit: 1,
    prefix: undefined,
    position: undefined,
    startListing: (range) => view.entries(range),
  });
  const asked = { snapshot: 'latest', time: new Date(), revision: undefined };
  expect(pinToCursor(asked, decodeKeyCursor(next))).toEqual({
    snapshot: SNAPSHOT,
    revision: 7,
    time: undefined,
  });
});
