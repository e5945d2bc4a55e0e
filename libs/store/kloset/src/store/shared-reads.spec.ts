import { type Storage } from '@etcd-kloset/storage';
import {
  changeLogObjectName,
  chunkName,
  markerName,
  newTimestampedId,
  snapshotRecordName,
} from '../format/object-names.ts';
import { createMemoryStorage, type MemoryStorage } from '../testing/index.ts';
import { SharedReads } from './shared-reads.ts';

const CLUSTER = 'a'.repeat(32);
const ID = newTimestampedId(new Date());
const RECORD = snapshotRecordName(CLUSTER, ID);
const MERGED = changeLogObjectName(CLUSTER, `${ID}-joined`);
const HEADER = { offset: 0, length: 4 };

describe('a later task of a maintenance run', () => {
  const clock = { now: new Date() };
  let bucket: MemoryStorage;
  let reads: SharedReads;
  beforeEach(() => {
    bucket = createMemoryStorage({ clock });
    reads = new SharedReads();
  });

  async function startTask(): Promise<Storage> {
    const storage = reads.wrap(bucket);
    for await (const { name } of storage.list('')) expect(bucket.objects.has(name)).toBe(true);
    return storage;
  }

  /** The first task lists the versions, as lock extension does. */
  async function readInFirstTask(name: string, range?: typeof HEADER): Promise<void> {
    await bucket.put(name, Buffer.from('first bytes'));
    const storage = reads.wrap(bucket);
    await storage.versions!.history!('');
    (await storage.get(name, range)).fill(0);
  }

  it.each([
    ['a record', RECORD, undefined, 1],
    ['a forgotten marker', markerName(CLUSTER, 'forgotten', ID), undefined, 1],
    ['the headers of a merged object', MERGED, HEADER, 1],
    ['a whole merged object', MERGED, undefined, 2],
    ['a range that is a whole merged object', MERGED, { offset: 0, length: 11 }, 2],
    ['a pin', markerName(CLUSTER, 'pinned', ID), undefined, 2],
    ['a segment', changeLogObjectName(CLUSTER, ID), HEADER, 2],
    ['a chunk', chunkName(CLUSTER, 'b'.repeat(64)), undefined, 2],
  ])('shares only metadata with the first: %s', async (_, name, range, requestCount) => {
    await readInFirstTask(name, range);
    expect(String(await (await startTask()).get(name, range))).toBe('first bytes'.slice(0, range?.length));
    expect(bucket.requests.filter((each) => each === `get ${name}`)).toHaveLength(requestCount);
  });

  it('reads an object that was overwritten since', async () => {
    await readInFirstTask(RECORD);
    clock.now = new Date(+clock.now + 1);
    bucket.overwrite(RECORD, Buffer.from('other bytes'));
    expect(String(await (await startTask()).get(RECORD))).toBe('other bytes');
  });

  it('misses an object that was deleted since, or that it has deleted itself', async () => {
    await readInFirstTask(RECORD);
    const deleting = await startTask();
    await deleting.delete(RECORD);
    for (const storage of [deleting, await startTask()])
      await expect(storage.get(RECORD)).rejects.toMatchObject({ code: 'storage.not-found' });
  });

  it('reaches the storage with its second read, and passes on the newer bytes', async () => {
    await readInFirstTask(RECORD);
    bucket.objects.get(RECORD)!.bytes = Buffer.from('other bytes');
    const storage = await startTask();
    await storage.get(RECORD);
    expect(String(await storage.get(RECORD))).toBe('other bytes');
    expect(String(await (await startTask()).get(RECORD))).toBe('other bytes');
  });

  it('keeps its own size limit', async () => {
    await readInFirstTask(RECORD);
    await expect((await startTask()).get(RECORD, undefined, { maxBytes: 4 })).rejects.toMatchObject({
      code: 'storage.too-large',
    });
  });
});
