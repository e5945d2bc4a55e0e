import { toKeyBounds, type KeyEntry, type KeyView } from './key-view.ts';
import { type ListingItem, listFolder } from './folder-listing.ts';

function fakeView(keys: readonly string[]): KeyView {
  const entries = keys.toSorted().map((latin1): KeyEntry => {
    return {
      latin1Key: latin1,
      key: Buffer.from(latin1, 'latin1'),
      createRevision: 1,
      modRevision: 1,
      version: 1,
      lease: 0n,
      valueSize: 10,
    };
  });
  return {
    title: 'keys',
    revision: 1,
    compactRevision: 1,
    kubernetesPrefixes: [],
    // oxlint-disable-next-line typescript/require-await -- the interface requires an async iterable
    async *entries(range = {}) {
      const { from = '', to = '\uffff' } = toKeyBounds(range);
      // Yield one entry per block, so that folders span several blocks.
      for (const entry of entries) if (entry.latin1Key >= from && entry.latin1Key < to) yield [entry];
    },
    readValues: () => Promise.reject(new Error('no value is read')),
    listKeyVersions: () => Promise.resolve([]),
    close: () => Promise.resolve(),
  };
}

async function listed(
  keys: readonly string[],
  prefix = '',
  after?: string,
): Promise<[string, number, number][]> {
  const all: ListingItem[] = [];
  const range = { prefix: Buffer.from(prefix), ...(after !== undefined && { after: Buffer.from(after) }) };
  for await (const block of listFolder(fakeView(keys), range)) all.push(...block);
  return all.map(({ latin1Key, keys: count, bytes }) => [latin1Key, count, bytes]);
}

const KEYS = ['/r/pods/a/1', '/r/pods/a/2', '/r/pods/b/1', '/r/pods', '/r/podsets/x', '/r/ns/a', '/s'];

describe('listing keys as a folder', () => {
  it('groups keys by the next path component', async () => {
    expect(await listed(KEYS)).toEqual([
      ['/r/', 6, 60],
      ['/s', 1, 10],
    ]);
    expect(await listed(KEYS, '/r/')).toEqual([
      ['/r/ns/', 1, 10],
      ['/r/pods', 1, 10],
      ['/r/pods/', 3, 30],
      ['/r/podsets/', 1, 10],
    ]);
  });

  it('descends through folders that contain only one other folder', async () => {
    expect(await listed(KEYS.slice(0, 3))).toEqual([
      ['/r/pods/a/', 2, 20],
      ['/r/pods/b/', 1, 10],
    ]);
    expect(await listed(KEYS, '/r/ns/')).toEqual([['/r/ns/a', 1, 10]]);
  });

  it('resumes after a given item', async () => {
    expect((await listed(KEYS, '/r/', '/r/pods/')).map(([name]) => name)).toEqual(['/r/podsets/']);
    expect((await listed(KEYS, '/r/', '/r/ns/')).map(([name]) => name)).toEqual([
      '/r/pods',
      '/r/pods/',
      '/r/podsets/',
    ]);
  });

  it('resumes after a key that equals the prefix', async () => {
    expect(await listed(['/a/', '/a/b'], '/a/', '/a/')).toEqual([['/a/b', 1, 10]]);
    expect(await listed(['/', '/a'], '', '/')).toEqual([['/a', 1, 10]]);
  });

  it('returns complete counts for thousands of folders', async () => {
    const many = Array.from({ length: 5000 }, (_, at) => `/k/${String(at).padStart(4, '0')}/${at % 3}`);
    const all = await listed([...many, ...many.map((key) => `${key}x`)], '/k/');
    expect(all).toHaveLength(5000);
    expect(all.every(([, keys]) => keys === 2)).toBe(true);
  });
});
