import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import {
  addEpoch,
  createDelegatedRing,
  createDiskCache,
  createOwnerRing,
  deriveChunkSectionKeys,
  deriveDelegatedKeys,
  type KeyRing,
} from '@etcd-kloset/kloset';
import { type Storage, StorageError, withRequestCounts } from '@etcd-kloset/storage';
import { importFile } from '@etcd-kloset/backup';
import { openSnapshot } from '@etcd-kloset/restore';
import {
  bindStorageMethods,
  buildEtcdFile,
  makeTestStore,
  OTHER_BUCKETS,
  type Row,
  encodeRow,
  ScratchFolder,
  type TestStore,
  type Write,
} from '@etcd-kloset/snapshot-io/testing';
import { batchEntriesByChunk } from './batch-entries-by-chunk.ts';
import { type KeyEntry, type KeyRange, type KeyView, decodeLatin1 } from './key-view.ts';
import { isSameRow } from './row-entry.ts';
import { viewFile } from './view-file.ts';
import { type ViewOptions, viewSnapshot } from './view-snapshot.ts';

const KEYS = ['/a', '/a/b', '/a/c', '/aÿ', '/aÿÿ/x', '/b/\n', '/c', 'ÿÿ', '/unchanged'];
const FIRST = 1200;
const LAST = 2000;
const COMPACTED = 900;

/** One write per revision. A fifth of them are deletions. */
const writes: readonly Write[] = Array.from({ length: LAST }, (_, i) => ({
  main: i + 2,
  key: i === 0 ? KEYS.at(-1)! : KEYS[(i * 7 + (i >> 3)) % (KEYS.length - 1)]!,
  value: i % 5 === 4 ? undefined : Buffer.alloc((i * 37) % 900, i),
  lease: i % 5 !== 4 && i % 7 === 0 ? BigInt(i + 1) : 0n,
}));

/** Models a compaction at `at`: of the writes up to that revision, only the current versions remain. */
function compacted(all: readonly Write[], at: number): readonly Write[] {
  const newest = new Map(all.filter(({ main }) => main <= at).map((write) => [write.key, write]));
  return all.filter(
    (write) => write.main > at || (newest.get(write.key) === write && write.value !== undefined),
  );
}

function modelAt(revision: number): Map<string, Write> {
  const state = new Map<string, Write>();
  for (const write of writes) if (write.main <= revision) state.set(write.key, write);
  return new Map([...state].filter(([, { value }]) => value !== undefined));
}

let scratch: ScratchFolder;
let test: TestStore;
const ids: string[] = [];
const files: string[] = [];
beforeAll(async () => {
  scratch = new ScratchFolder();
  test = await makeTestStore();
  const revision = (main: number): Uint8Array => encodeRow({ main, key: '', value: '' })[0];
  const meta = OTHER_BUCKETS['meta']!.map(([name, value]): Row => [
    name,
    Buffer.from(name).toString().endsWith('Rev') ? revision(COMPACTED) : value,
  ]);
  for (const file of [
    buildEtcdFile(writes.slice(0, FIRST)),
    buildEtcdFile(compacted(writes, COMPACTED), undefined, { ...OTHER_BUCKETS, meta }),
  ]) {
    files.push(scratch.writeNamedFile(`${ids.length}.db`, file));
    const summary = await importFile({
      store: test.cluster.store,
      ring: test.ring,
      cluster: 'prod',
      file: files.at(-1)!,
      skipHashCheck: true,
    });
    ids.push(summary.id);
  }
});
afterAll(async () => {
  await test.remove();
  scratch.remove();
});

async function view(id: string, options?: ViewOptions, storage = test.storage) {
  const store = { ...test.cluster.store, storage };
  return viewSnapshot(await openSnapshot(store, test.ring, id), options);
}
/** Opens a view with an inflated row count, so that its key list is cached. */
async function largeView(id: string, options?: ViewOptions, storage = test.storage) {
  const warn = (sentence: string): never => {
    throw new Error(sentence);
  };
  const cache = createDiskCache(test.ring.store, { folder: scratch.folder, isBesideStore: true, warn });
  const snapshot = await openSnapshot({ ...test.cluster.store, storage, cache }, test.ring, id);
  const rowChunks = snapshot.snapshotMap.rowChunks.map((chunk) => ({ ...chunk, rows: 1e6 }));
  return viewSnapshot({ ...snapshot, snapshotMap: { ...snapshot.snapshotMap, rowChunks } }, options);
}
async function all(of: KeyView, range?: KeyRange): Promise<KeyEntry[]> {
  const entries: KeyEntry[] = [];
  for await (const block of of.entries(range)) entries.push(...block);
  return entries;
}
const keyFor = ({ key }: KeyEntry): string => Buffer.from(key).toString();
const bytewise = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b));

describe.each([
  ['a snapshot', (which: number, options?: ViewOptions) => view(ids[which]!, options)],
  [
    'a snapshot with a cached key list',
    async (which: number, options?: ViewOptions) => {
      await all(await largeView(ids[which]!));
      return largeView(ids[which]!, options);
    },
  ],
  ['a file', (which: number, options?: ViewOptions) => viewFile(files[which]!, options)],
])('a view of %s', (_, open) => {
  const opened: KeyView[] = [];
  const look = async (...which: Parameters<typeof open>): Promise<KeyView> => {
    opened.push(await open(...which));
    return opened.at(-1)!;
  };
  afterAll(() => Promise.all(opened.map((each) => each.close())));

  it.each([
    [0, undefined],
    [0, 5],
    [0, 640],
    [1, undefined],
    [1, COMPACTED],
    [1, 1501],
  ])('returns the keys and values that etcd had: snapshot %i at revision %p', async (which, revision) => {
    const looked = await look(which, { revision });
    const model = modelAt(revision ?? (which === 0 ? FIRST + 1 : LAST + 1));
    const entries = await all(looked);
    expect(entries.map(keyFor)).toEqual([...model.keys()].sort(bytewise));
    const values: string[] = [];
    await looked.readValues(entries, (at, value) => void (values[at] = Buffer.from(value).toString('hex')));
    for (const [at, entry] of entries.entries()) {
      const { main, value, lease } = model.get(keyFor(entry))!;
      expect([entry.modRevision, entry.lease, entry.valueSize]).toEqual([main, lease, value!.length]);
      expect(values[at]).toBe(Buffer.from(value!).toString('hex'));
    }
  });

  it('returns the keys of a range', async () => {
    const looked = await look(1);
    const there = [...modelAt(LAST + 1).keys()].sort(bytewise);
    for (const prefix of ['', '/', '/a', '/a/', '/aÿ', 'ÿÿ', 'nothing']) {
      const below = there.filter((key) => key.startsWith(prefix));
      expect((await all(looked, { prefix: Buffer.from(prefix) })).map(keyFor)).toEqual(below);
      const after = below[1];
      if (after === undefined) continue;
      const range = { prefix: Buffer.from(prefix), after: Buffer.from(after) };
      expect((await all(looked, range)).map(keyFor)).toEqual(below.slice(2));
    }
  });

  it('returns every version of a key that was not compacted', async () => {
    const key = '/a/b';
    const versions = await (await look(1, { revision: COMPACTED })).listKeyVersions(Buffer.from(key));
    const held = compacted(writes, COMPACTED).filter((write) => write.key === key);
    expect(versions.map(({ modRevision, isDeleted }) => [modRevision, isDeleted])).toEqual(
      held.map(({ main, value }) => [main, value === undefined]),
    );
  });

  it('returns deleted keys with their last version', async () => {
    const revision = 1501;
    const held = compacted(writes, COMPACTED).filter(({ main }) => main <= revision);
    const there = modelAt(revision);
    const expected = KEYS.filter((key) => !there.has(key)).flatMap((key) => {
      const [last, gone] = held.filter((write) => write.key === key).slice(-2);
      return gone === undefined ? [] : [[key, last!.main, gone.main]];
    });
    expect(expected.length).toBeGreaterThan(0);
    const looked = await look(1, { revision });
    const deleted = await looked.listDeletedKeys!((key) => key !== decodeLatin1(Buffer.from('/unchanged')));
    const found = deleted.map(({ entry, deletionRevision }) => [
      keyFor(entry),
      entry.modRevision,
      deletionRevision,
    ]);
    expect(found.sort()).toEqual(expected.sort());
    expect(await looked.listDeletedKeys!(() => false)).toEqual([]);
  });

  it.each([
    [0, 4, 'moment.compacted'],
    [1, COMPACTED - 1, 'moment.compacted'],
    [0, FIRST + 2, 'moment.ahead'],
  ])(
    'rejects a revision that it does not contain: snapshot %i at revision %i',
    async (which, revision, code) => {
      await expect(look(which, { revision })).rejects.toMatchObject({ code });
    },
  );
});

describe('a view of a snapshot', () => {
  it('recognises rows shared with another snapshot without reading them', async () => {
    const [before, now] = await Promise.all(ids.map(async (id) => all(await view(id))));
    const same = now!.filter((entry) => before!.some((other) => isSameRow(entry, other)));
    expect(same.map(keyFor)).toEqual(['/unchanged']);
  });

  it('is empty if nothing was ever written to the cluster', async () => {
    const meta = OTHER_BUCKETS['meta']!.filter(([name]) => !Buffer.from(name).toString().endsWith('Rev'));
    const file = scratch.writeNamedFile('empty.db', buildEtcdFile([], undefined, { ...OTHER_BUCKETS, meta }));
    const { store } = test.cluster;
    const wanted = { store, ring: test.ring, cluster: 'new', file, skipHashCheck: true };
    const { id, revision } = await importFile(wanted);
    const snapshot = await openSnapshot(store, test.ring, id, 'new');
    const looked = await viewSnapshot(snapshot);
    expect([revision, looked.revision, await all(looked)]).toEqual([0, 1, []]);
  });

  it('reads the index of each chunk once, and one chunk for a value', async () => {
    const storage = withRequestCounts(test.storage);
    const looked = await view(ids[0]!, {}, storage);
    const { rowChunks } = (await openSnapshot(test.cluster.store, test.ring, ids[0]!)).snapshotMap;
    const [entry] = await all(looked, { prefix: Buffer.from('/a/b') });
    const before = storage.counts.get;
    await looked.readValues([entry!], () => undefined);
    expect([before, storage.counts.get - before]).toEqual([1 + rowChunks.length, 1]);
  });

  it('reads no chunk when the key list is cached, unless the cached list is corrupt', async () => {
    const keys = (await all(await largeView(ids[0]!))).map(keyFor);
    const storage = withRequestCounts(test.storage);
    expect((await all(await largeView(ids[0]!, {}, storage))).map(keyFor)).toEqual(keys);
    expect(storage.counts.get).toBe(1);
    const [kept] = readdirSync(scratch.folder, { recursive: true, encoding: 'utf8' }).filter((name) =>
      name.endsWith(`key-lists/${ids[0]!}`),
    );
    const file = path.join(scratch.folder, kept!);
    const bytes = readFileSync(file);
    expect(bytes.includes('unchanged')).toBe(false);
    bytes[bytes.length >> 1]! ^= 1;
    writeFileSync(file, bytes);
    expect((await all(await largeView(ids[0]!, {}, storage))).map(keyFor)).toEqual(keys);
    expect(storage.counts.get).toBeGreaterThan(2);
  });
});

describe('the batches of a snapshot', () => {
  it.each([1, 12, 1000])(
    'have each selected key once, and read each chunk once, with a limit of %d keys',
    async (maxKeys) => {
      // Each chunk has keys from all over the key range.
      const spreadWrites = Array.from({ length: 40 }, (_, i) => ({
        main: i + 2,
        key: `/spread/${i % 10}/${i}`,
        value: Buffer.alloc(700_000, i),
      }));
      const file = scratch.writeNamedFile(`spread-${maxKeys}.db`, buildEtcdFile(spreadWrites));
      const { store } = test.cluster;
      const { id } = await importFile({
        store,
        ring: test.ring,
        cluster: 'spread',
        file,
        skipHashCheck: true,
      });
      const storage = withRequestCounts(test.storage);
      const snapshot = await openSnapshot({ ...store, storage }, test.ring, id, 'spread');
      const looked = await viewSnapshot(snapshot);
      const isWanted = (key: string): boolean => !key.startsWith('/spread/3/');
      const requestsBefore = storage.counts.get;
      const batches: (readonly KeyEntry[])[] = [];
      for await (const batch of batchEntriesByChunk(looked, { isWanted }, maxKeys)) batches.push(batch);
      for (const batch of batches) await looked.readValues(batch, () => undefined);
      expect(batches.flat().map(keyFor).sort()).toEqual(
        spreadWrites
          .map(({ key }) => key)
          .filter(isWanted)
          .sort(),
      );
      expect([snapshot.snapshotMap.rowChunks.length, storage.counts.get - requestsBefore]).toEqual([4, 4]);
      // A chunk has twelve of these rows.
      expect(Math.max(...batches.map(({ length }) => length))).toBeLessThanOrEqual(Math.max(maxKeys, 12));
    },
  );
});

describe('the value matcher of a snapshot', () => {
  const createDelegate = (): KeyRing =>
    createDelegatedRing(deriveDelegatedKeys(test.ring, 'prod'), (epoch, encapsulatedKey) =>
      Promise.resolve(deriveChunkSectionKeys(test.ring, test.cluster.id, epoch, encapsulatedKey)),
    );

  it.each([
    ['the owner key', () => test.ring, true, false],
    ['a key that was rotated since', () => createOwnerRing(addEpoch(test.bundle)), true, false],
    ['a session of the API', createDelegate, true, true],
    ['lost tables', () => test.ring, false, true],
  ])('accepts only the stored values, with %s', async (_, createRing, hasTables, readsChunks) => {
    const names: string[] = [];
    const storage: Storage = {
      ...bindStorageMethods(test.storage),
      get(name, ...rest) {
        names.push(name);
        return hasTables || !name.includes('/tables/')
          ? test.storage.get(name, ...rest)
          : Promise.reject(new StorageError('storage.not-found', name));
      },
    };
    const snapshot = await openSnapshot(test.cluster.store, test.ring, ids[1]!, 'prod');
    const cluster = { ...test.cluster, ring: createRing(), store: { ...test.cluster.store, storage } };
    const looked = await viewSnapshot({ ...snapshot, cluster });
    const versions = await Promise.all(KEYS.map((key) => looked.listKeyVersions(Buffer.from(key))));
    const entries = versions.flat().filter(({ isDeleted }) => !isDeleted);
    const matcher = looked.createValueMatcher!();
    names.length = 0;
    await matcher.prepare(entries);
    await matcher.prepare(entries);

    const chunkReads = names.filter((name) => name.includes('/chunks/'));
    expect(chunkReads.length > 0).toBe(readsChunks);
    expect(new Set(chunkReads).size).toBe(chunkReads.length);
    expect(entries.length).toBeGreaterThan(500);
    for (const entry of entries) {
      const value = Buffer.from(writes[entry.modRevision - 2]!.value!);
      expect(matcher.matches(entry, value)).toBe(true);
      expect(matcher.matches(entry, Buffer.concat([value, Buffer.of(0)]))).toBe(false);
      if (value.length === 0) continue;
      value[value.length - 1]! ^= 1;
      expect(matcher.matches(entry, value)).toBe(false);
    }
  });
});
