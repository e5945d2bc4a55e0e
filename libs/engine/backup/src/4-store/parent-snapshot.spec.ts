import { chmod, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import {
  addEpoch,
  chunkName,
  clusterByName,
  newTimestampedId,
  createOwnerRing,
  putMarkerUnlessValidExists,
  putDamageNote,
  encryptRecord,
  rotateKeys,
  type SnapshotMap,
  snapshotRecordName,
  type SnapshotSummary,
  tableName,
} from '@etcd-kloset/kloset';
import { StorageError } from '@etcd-kloset/storage';
import {
  makeTestStore,
  sampleSummary,
  ScratchFolder,
  type TestStore,
} from '@etcd-kloset/snapshot-io/testing';
import { WorkerThreads } from '@etcd-kloset/snapshot-io';
import { listNeededObjects, storeWrites } from '../spec-support/row-store.ts';
import {
  selectReusableParentChunks,
  readParent,
  findChunksUnderMinStorageDuration,
} from './parent-snapshot.ts';

let scratch: ScratchFolder;
let threads: WorkerThreads;
let test: TestStore;
let map: SnapshotMap;
beforeAll(() => {
  scratch = new ScratchFolder();
  threads = new WorkerThreads(1);
});
beforeEach(async () => {
  test = await makeTestStore();
  const writes = Array.from({ length: 9000 }, (_, i) => ({ main: 2 + i, key: `k${i}`, value: 'v' }));
  map = { ...(await storeWrites(test, scratch, threads, writes)).map, bucketChunks: [] };
  expect(map.rowChunks).toHaveLength(2);
});
afterEach(async () => {
  scratch.closeFiles();
  await test.remove();
});
afterAll(async () => {
  await threads.close();
  scratch.remove();
});

const at = (minute: number): Date => new Date(Date.UTC(2026, 10, 24, 19, minute));
/** Stores a record with the shared map, dated at the given minute. */
async function record(minute: number, changes: Partial<SnapshotSummary> = {}): Promise<string> {
  const id = newTimestampedId(at(minute));
  const summary = sampleSummary({ id, ...changes });
  const parts = encryptRecord(test.ring, test.cluster.id, summary, map, listNeededObjects(map));
  await test.storage.put(snapshotRecordName(test.cluster.id, id), parts);
  return id;
}
async function find(encoding: SnapshotSummary['encoding'] = 'rows', cluster = test.cluster) {
  const warnings: string[] = [];
  const warn = (warning: string): void => void warnings.push(warning);
  const parent = selectReusableParentChunks(await readParent(cluster, warn), encoding, warn);
  return { parent, warnings };
}
async function spoil(name: string): Promise<void> {
  const file = path.join(test.folder, name);
  const bytes = await readFile(file);
  bytes[bytes.length - 1]! ^= 1;
  await chmod(file, 0o644);
  await writeFile(file, bytes);
}

describe('the parent of a backup', () => {
  it('is the snapshot stored last, not one that a wrong clock dated in the future', async () => {
    const inAMonth = (Date.now() + 30 * 86_400_000 - at(0).getTime()) / 60_000;
    const first = await record(0, { revision: 100 });
    const ahead = await record(inAMonth, { revision: 110, parent: first });
    expect((await find()).parent.summary?.id).toBe(ahead);
    const next = await record(1, { revision: 120, parent: ahead });
    expect((await find()).parent.summary?.id).toBe(next);
  });

  it('is absent in a store without snapshots', async () => {
    const { parent, warnings } = await find();
    expect(parent).toMatchObject({ summary: undefined, map: undefined, chunks: [], intactChunks: new Map() });
    expect(parent.listing.chunks.size).toBe(2);
    expect(warnings).toEqual([]);
  });

  it('is the newest snapshot, with all its chunks', async () => {
    await record(1);
    const newest = await record(3);
    await record(2);
    const { parent, warnings } = await find();
    expect(parent.summary?.id).toBe(newest);
    expect(parent.chunks).toEqual(parent.map!.rowChunks);
    expect(parent.chunks.map(({ digest }) => digest)).toEqual(map.rowChunks.map(({ digest }) => digest));
    expect(parent.intactChunks).toEqual(
      new Map(map.rowChunks.map(({ digest, objectSize }) => [digest, objectSize])),
    );
    expect(warnings).toEqual([]);
  });

  it('is an older snapshot, with a warning, if the newest is unreadable', async () => {
    const older = await record(1);
    const newest = await record(2);
    await spoil(snapshotRecordName(test.cluster.id, newest));
    const { parent, warnings } = await find();
    expect(parent.summary?.id).toBe(older);
    expect(warnings).toEqual([expect.stringContaining(newest)]);
  });

  it('is not searched for further when the store is unavailable', async () => {
    await record(1);
    await record(2);
    const tried: string[] = [];
    test.storage.get = (name) => {
      tried.push(name);
      return Promise.reject(new StorageError('storage.unreachable', 'it is away', { retryable: true }));
    };
    await expect(find()).rejects.toMatchObject({ code: 'storage.unreachable' });
    expect(tried).toHaveLength(1);
  });

  it('excludes missing, truncated and corrupt chunks, with a warning that counts them', async () => {
    await record(1);
    const [first, second] = map.rowChunks;
    const name = chunkName(test.cluster.id, first!.digest);
    const bytes = await test.storage.get(name);
    await rm(path.join(test.folder, name));
    const missing = await find();
    expect(missing.parent.chunks.map(({ digest }) => digest)).toEqual([second!.digest]);
    expect(missing.parent.intactChunks.has(first!.digest)).toBe(false);
    expect(missing.warnings).toEqual([expect.stringMatching(/ has 1 missing or corrupt chunk, /)]);

    await test.storage.put(name, bytes.subarray(1));
    expect((await find()).parent.chunks.map(({ digest }) => digest)).toEqual([second!.digest]);

    await rm(path.join(test.folder, name), { force: true });
    await test.storage.put(name, bytes);
    expect((await find()).parent.chunks).toHaveLength(2);
    await putDamageNote(test.cluster, { type: 'damaged', objects: [second!.digest] }, at(2));
    expect((await find()).parent.chunks.map(({ digest }) => digest)).toEqual([first!.digest]);
  });

  it('uses the original chunk if it exists, and otherwise its replacement', async () => {
    await record(1);
    const [first, second] = map.rowChunks;
    const { digest, objectSize, rows, plainBytes, firstMain, firstSub } = second!;
    const says = {
      chunk: { digest, size: objectSize },
      table: map.tables[0],
      rows,
      plainBytes,
      firstMain,
      firstSub,
    };
    await putMarkerUnlessValidExists(
      test.cluster,
      'replaced',
      first!.digest,
      { kind: 'chunk', ...says },
      at(2),
    );
    expect((await find()).parent.chunks).toEqual(map.rowChunks);
    await rm(path.join(test.folder, chunkName(test.cluster.id, first!.digest)));
    expect((await find()).parent.chunks.map((chunk) => chunk.digest)).toEqual([digest, digest]);
  });

  it('excludes all chunks of a missing or corrupt table', async () => {
    await record(1);
    const [table] = map.tables;
    await putDamageNote(test.cluster, { type: 'damaged', objects: [table!.digest] }, at(2));
    const { parent, warnings } = await find();
    expect(parent.chunks).toEqual([]);
    expect(parent.summary).toBeDefined();
    expect(warnings).toEqual([expect.stringMatching(/ has 2 missing or corrupt chunks, /)]);
    await rm(path.join(test.folder, tableName(test.cluster.id, table!.digest)));
    expect((await find()).parent.chunks).toEqual([]);
  });

  it('is used, with a warning, although a note is unreadable', async () => {
    await record(1);
    const note = await putDamageNote(test.cluster, { type: 'damaged', objects: [] }, at(2));
    await spoil(`clusters/${test.cluster.id}/notes/${note}`);
    const { parent, warnings } = await find();
    expect(parent.chunks).toHaveLength(2);
    expect(warnings).toEqual([expect.stringContaining(note)]);
  });

  it('supplies no row chunks if it has the other encoding', async () => {
    await record(1, { encoding: 'opaque' });
    expect((await find('opaque')).parent.chunks).toHaveLength(2);
    const { parent, warnings } = await find('rows');
    expect(parent.chunks).toEqual([]);
    expect(parent.summary).toBeDefined();
    // Other chunks, such as those of attachments, can still be reused.
    expect(parent.intactChunks.size).toBe(2);
    expect(warnings).toEqual([]);
  });

  it('supplies nothing, with a warning, if it is from an older key epoch', async () => {
    const id = await record(1);
    const rotated = createOwnerRing(addEpoch(test.bundle));
    const { parent, warnings } = await find('rows', clusterByName(test.cluster.store, rotated, 'prod'));
    expect(parent).toMatchObject({ chunks: [], intactChunks: new Map() });
    expect(parent.summary?.id).toBe(id);
    expect(warnings).toEqual([expect.stringContaining('rotated')]);
  });
});

describe('young chunks', () => {
  it('are those younger than the minimum storage duration of their class', () => {
    const now = new Date('2026-11-25T00:00:00Z');
    const days = (count: number): Date => new Date(now.getTime() - count * 86_400_000);
    const classes = new Map(
      Object.entries({
        a: { storageClass: 'GLACIER', modified: days(89) },
        b: { storageClass: 'GLACIER', modified: days(91) },
        c: { storageClass: 'DEEP_ARCHIVE', modified: days(179) },
        d: { storageClass: 'DEEP_ARCHIVE', modified: days(181) },
        e: { storageClass: 'GLACIER_IR', modified: days(89) },
        f: { storageClass: 'STANDARD_IA', modified: days(29) },
        g: { storageClass: 'ONEZONE_IA', modified: days(31) },
        h: { storageClass: 'WHATEVER', modified: days(0) },
      }),
    );
    expect([...findChunksUnderMinStorageDuration({ classes }, now)]).toEqual(['a', 'c', 'e', 'f']);
  });
});

describe('a retired key for a cluster that was added after the rotation', () => {
  beforeEach(async () => {
    await rotateKeys(test.cluster.store, test.bundle);
    await rm(path.join(test.folder, 'clusters', test.cluster.id, 'epochs'), { recursive: true });
  });
  const expectRefusal = (): Promise<void> =>
    expect(readParent(test.cluster, () => undefined)).rejects.toMatchObject({ code: 'key.ended' });

  it('is refused for the second backup', async () => {
    await record(1);
    await expectRefusal();
  });

  it('is refused after backups that warned during the overlap period', async () => {
    const warnings = ['the keys of this store were rotated'];
    await record(2, { parent: await record(1, { warnings }), warnings });
    await expectRefusal();
  });
});
