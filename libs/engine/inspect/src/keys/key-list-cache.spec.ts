import { type ObjectCache, type RowChunk } from '@etcd-kloset/kloset';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { makeTestStore, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { passThroughAndCacheKeys, readCachedKeys } from './key-list-cache.ts';
import { type KeyRange } from './key-view.ts';
import { RowEntry } from './row-entry.ts';

/** Enough keys for more than two blocks. */
const KEYS = 40_000;

const digests = ['a', 'b'].map((digit) => digit.repeat(64));
const entries = Array.from({ length: KEYS }, (_, i) => {
  const row = {
    main: i % 3 === 0 ? 2 ** 52 + i : i + 1,
    sub: i % 5,
    isTombstone: false,
    createRevision: i + 1,
    version: i % 7 === 0 ? 2 ** 40 : 1,
    lease: i % 11 === 0 ? 2n ** 63n + BigInt(i) : 0n,
    valueStart: i * 10,
    valueEnd: i * 10 + (i % 10),
  };
  return new RowEntry(row, digests[i % 2]!, `/${Math.floor(i / 100) + 100}/${String(i).padStart(6, '0')}ÿ`);
});

async function* inBlocks(): AsyncGenerator<readonly RowEntry[]> {
  for (let at = 0; at < KEYS; at += 1000) yield await Promise.resolve(entries.slice(at, at + 1000));
}

let test: TestStore;
let snapshot: OpenedSnapshot;
beforeAll(async () => {
  test = await makeTestStore();
  const kept = new Map<string, Buffer>();
  const cache: ObjectCache = {
    get: (name) => Promise.resolve(kept.get(name)),
    put: (name, bytes) => Promise.resolve(void kept.set(name, Buffer.from(bytes as Uint8Array))),
    evict: (name) => Promise.resolve(void kept.delete(name)),
  };
  snapshot = {
    cluster: { ...test.cluster, store: { ...test.cluster.store, cache } },
    summary: { id: '20261220t000000000z-00000000' } as OpenedSnapshot['summary'],
    snapshotMap: {
      tables: [],
      rowChunks: digests.map((digest) => ({ digest, rows: KEYS }) as RowChunk),
      bucketChunks: [],
    },
  };
  expect(await readCachedKeys(snapshot)).toBeUndefined();
  let given = 0;
  for await (const block of passThroughAndCacheKeys(snapshot, inBlocks())) given += block.length;
  expect(given).toBe(KEYS);
});
afterAll(() => test.remove());

describe('the cached key list', () => {
  const listed = async (range: KeyRange = {}): Promise<RowEntry[]> => {
    const found: RowEntry[] = [];
    for await (const block of (await readCachedKeys(snapshot))!.entries(range)) found.push(...block);
    return found;
  };

  it('returns every entry with all its metadata', async () => {
    expect(await listed()).toEqual(entries);
  });

  it.each([
    ['/100/', undefined],
    ['/26', undefined],
    ['/263/016384', undefined],
    ['/4', '/499/039950ÿ'],
    ['', '/263/016383ÿ'],
    ['', '/499/039999ÿ'],
    ['/9', undefined],
  ])('returns the range with prefix %p after %p', async (prefix, after) => {
    const bytes = (text: string) => Buffer.from(text, 'latin1');
    const range = { prefix: bytes(prefix), ...(after !== undefined && { after: bytes(after) }) };
    const wanted = entries.filter(
      ({ latin1Key }) => latin1Key.startsWith(prefix) && latin1Key > (after ?? ''),
    );
    expect((await listed(range)).map(({ latin1Key }) => latin1Key)).toEqual(
      wanted.map(({ latin1Key }) => latin1Key),
    );
  });

  it('is not used for a snapshot with different chunks', async () => {
    const [first] = snapshot.snapshotMap.rowChunks;
    const live = { ...first!, live: Uint8Array.of(1) };
    const other = {
      ...snapshot,
      snapshotMap: { ...snapshot.snapshotMap, rowChunks: [live, ...snapshot.snapshotMap.rowChunks.slice(1)] },
    };
    expect(await readCachedKeys(other)).toBeUndefined();
  });
});
