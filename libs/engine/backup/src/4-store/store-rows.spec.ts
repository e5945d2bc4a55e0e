import { chmod, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { chunkName, listClusterObjects, tableName } from '@etcd-kloset/kloset';
import { type Storage, StorageError } from '@etcd-kloset/storage';
import {
  bindStorageMethods,
  makeTestStore,
  ScratchFolder,
  type TestStore,
  withStorage,
  type Write,
} from '@etcd-kloset/snapshot-io/testing';
import { WorkerThreads } from '@etcd-kloset/snapshot-io';
import { encodeWrites, readStoredRows, storeWrites, type StoredSnapshot } from '../spec-support/row-store.ts';

let scratch: ScratchFolder;
let threads: WorkerThreads;
let test: TestStore;
beforeAll(() => {
  scratch = new ScratchFolder();
  threads = new WorkerThreads(2);
});
beforeEach(async () => (test = await makeTestStore()));
afterEach(async () => {
  scratch.closeFiles();
  await test.remove();
});
afterAll(async () => {
  await threads.close();
  scratch.remove();
});

const makeWrites = (count: number, from = 2, value = 'v'): Write[] =>
  Array.from({ length: count }, (_, i) => ({
    main: from + i,
    key: `/registry/pods/default/web-${(from + i) % 500}`,
    value: (from + i) % 10 === 9 ? undefined : `${value} ${from + i}`,
  }));
/** More rows than fit in one table. */
const MANY = makeWrites(132_000);
const store = (writes: readonly Write[], parent?: StoredSnapshot) =>
  storeWrites(test, scratch, threads, writes, parent?.map);

async function expectContent({ map }: StoredSnapshot, writes: readonly Write[]): Promise<void> {
  const content = await readStoredRows(test, map);
  const expected = encodeWrites(writes);
  expect(content.length).toBe(expected.length);
  expect(content.findIndex((row, i) => !row.equals(expected[i]!))).toBe(-1);
}

async function spoil(name: string): Promise<void> {
  const file = path.join(test.folder, name);
  const bytes = await readFile(file);
  bytes[bytes.length - 1]! ^= 1;
  await chmod(file, 0o644);
  await writeFile(file, bytes);
}

describe('stored rows', () => {
  it('can all be read back from chunks that were cut at the row limit', async () => {
    const writes = makeWrites(9000);
    const first = await store(writes);
    expect(first.stored).toMatchObject({ newRows: 9000, knownRows: 0, rewrittenRows: 0, kept: [] });
    expect(first.map.rowChunks.map(({ rows }) => rows)).toEqual([8192, 808]);
    await expectContent(first, writes);
    const { chunks, tables, bytes } = await listClusterObjects(test.cluster);
    expect(chunks.size).toBe(2);
    expect(first.stored.added).toBe([...chunks.values()].reduce((sum, size) => sum + size, 0));
    expect(bytes).toBe(first.stored.added + [...tables.values()].reduce((sum, size) => sum + size, 0));
  });

  it('cause no write at all when nothing has changed', async () => {
    const writes = makeWrites(9000);
    const first = await store(writes);
    const before = await listClusterObjects(test.cluster);
    const second = await store(writes, first);
    expect(second.stored).toMatchObject({ newRows: 0, knownRows: 9000, added: 0, written: [], tabled: [] });
    expect(await listClusterObjects(test.cluster)).toEqual(before);
    expect(second.map).toEqual(first.map);
    await expectContent(second, writes);
  });

  it('are stored once: new rows go into new chunks, and removed rows only change live maps', async () => {
    const first = await store(makeWrites(10_000));
    const kept = makeWrites(10_000).filter((_, i) => i % 3 !== 0);
    const writes = [...kept, ...makeWrites(300, 20_000)];
    const second = await store(writes, first);
    expect(second.stored).toMatchObject({ newRows: 300, knownRows: kept.length, rewrittenRows: 0 });
    expect(second.map.rowChunks).toHaveLength(3);
    expect(second.map.rowChunks.map(({ live }) => live !== undefined)).toEqual([true, true, false]);
    await expectContent(second, writes);
    await expectContent(first, makeWrites(10_000));
  });

  it('count as new if they reuse revisions with other content, as after a restore', async () => {
    const first = await store(makeWrites(1000));
    const writes = [...makeWrites(400), ...makeWrites(600, 402, 'another')];
    const second = await store(writes, first);
    // A tombstone contains only its key, so it is identical in both.
    expect(second.stored.newRows).toBe(540);
    await expectContent(second, writes);
  });

  it('are rewritten if few of their chunk are still live, and the chunk is dropped', async () => {
    const first = await store(makeWrites(16_384));
    const writes = makeWrites(16_384).filter((_, i) => i < 8192 || i % 50 === 0);
    const second = await store(writes, first);
    expect(second.stored).toMatchObject({ newRows: 0, rewrittenRows: 164 });
    expect(second.map.rowChunks.map(({ rows }) => rows)).toEqual([8192, 164]);
    await expectContent(second, writes);
  });

  it('no longer refer to a chunk that has no live rows', async () => {
    const first = await store(makeWrites(16_384));
    const second = await store(makeWrites(8192), first);
    expect(second.map.rowChunks).toEqual([first.map.rowChunks[0]]);
    const third = await store([], second);
    expect(third.map).toEqual({ tables: [], rowChunks: [] });
    expect(third.stored).toMatchObject({ newRows: 0, knownRows: 0, added: 0 });
  });

  it('stay complete and in few chunks and tables over many backups', async () => {
    let snapshot: StoredSnapshot | undefined;
    let writes: Write[] = [];
    let rewritten = 0;
    for (let hour = 0; hour < 24; hour++) {
      const old = writes.filter((_, i) => (i * 7 + hour) % 10 !== 0);
      writes = [...old, ...makeWrites(40, 10 + hour * 100)];
      snapshot = await store(writes, snapshot);
      rewritten += snapshot.stored.rewrittenRows;
      expect(snapshot.map.rowChunks.length).toBeLessThan(24);
      expect(snapshot.map.tables.length).toBeLessThan(20);
    }
    expect(rewritten).toBeGreaterThan(0);
    expect(rewritten).toBeLessThan(24 * 40 * 4);
    await expectContent(snapshot!, writes);
  });

  it('are stored again, with a warning, if their table is corrupt', async () => {
    const first = await store(makeWrites(500));
    const second = await store([...makeWrites(500), ...makeWrites(3, 1000)], first);
    expect(second.map.tables).toHaveLength(2);
    await spoil(tableName(test.cluster.id, first.map.tables[0]!.digest));
    const writes = [...makeWrites(500), ...makeWrites(3, 1000), ...makeWrites(2, 2000)];
    const third = await store(writes, second);
    expect(third.stored.newRows).toBe(502);
    expect(third.warnings).toEqual([expect.stringContaining('rows of the 1 chunks')]);
    await expectContent(third, writes);
  });

  it.each([
    ['was moved to a cold class', 'storage.frozen'],
    ['was overwritten with an encryption key that we do not have', 'storage.denied'],
  ] as const)('are stored again when their table %s', async (_, code) => {
    const first = await store(makeWrites(500));
    const storage: Storage = {
      ...bindStorageMethods(test.storage),
      get: (name, ...rest) =>
        name === tableName(test.cluster.id, first.map.tables[0]!.digest)
          ? Promise.reject(new StorageError(code, 'It cannot be read.'))
          : test.storage.get(name, ...rest),
    };
    const refusing: TestStore = { ...test, cluster: withStorage(test.cluster, storage) };
    const writes = makeWrites(502);
    const second = await storeWrites(refusing, scratch, threads, writes, first.map);
    expect(second.stored.newRows).toBe(502);
    expect(second.warnings).toEqual([expect.stringContaining('rows of the 1 chunks')]);
    await expectContent(second, writes);
  });
});

describe('a store that fails while rows are stored', () => {
  it('fails the backup with its own error after only a few more uploads', async () => {
    let puts = 0;
    const storage = {
      ...bindStorageMethods(test.storage),
      put: () => {
        puts++;
        return Promise.reject(new Error('the disk is full'));
      },
    };
    const broken: TestStore = {
      ...test,
      cluster: { ...test.cluster, store: { ...test.cluster.store, storage } },
    };
    await expect(storeWrites(broken, scratch, threads, MANY)).rejects.toThrow('the disk is full');
    expect(puts).toBeLessThan(9);
    expect((await listClusterObjects(test.cluster)).bytes).toBe(0);
  });

  it('also fails the backup if a table cannot be written', async () => {
    const storage = {
      ...bindStorageMethods(test.storage),
      put: (name: string, parts: Uint8Array | readonly Uint8Array[]) =>
        name.includes('/tables/')
          ? Promise.reject(new Error('no tables today'))
          : test.storage.put(name, parts),
    };
    const broken: TestStore = {
      ...test,
      cluster: { ...test.cluster, store: { ...test.cluster.store, storage } },
    };
    await expect(storeWrites(broken, scratch, threads, MANY)).rejects.toThrow('no tables today');
  });
});

it('a large backup writes each table as soon as it is full, and never merges it again', async () => {
  const { stored, map } = await store(MANY);
  expect(stored.tables.size).toBe(1);
  expect(stored.tabled.reduce((sum, { rows }) => sum + rows, 0)).toBe(131_072);
  expect(map.tables).toHaveLength(2);
  expect(map.rowChunks.map(({ digest }) => digest)).toEqual(
    [...stored.tabled, ...stored.written].map(({ digest }) => digest),
  );
  expect(map.rowChunks.reduce((sum, { rows }) => sum + rows, 0)).toBe(MANY.length);
  const { chunks, bytes } = await listClusterObjects(test.cluster);
  for (const { digest, objectSize } of map.rowChunks) expect(chunks.get(digest)).toBe(objectSize);
  const last = map.tables.at(-1)!.size;
  expect(bytes).toBe(stored.added + last);
  expect((await test.storage.get(chunkName(test.cluster.id, map.rowChunks[0]!.digest))).length).toBe(
    map.rowChunks[0]!.objectSize,
  );
});
