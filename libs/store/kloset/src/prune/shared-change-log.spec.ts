import { jest } from '@jest/globals';
import { changeLogPrefix } from '../format/object-names.ts';
import { createMemoryStorage } from '../testing/index.ts';
import { withSharedChangeLogReads } from './shared-change-log.ts';

const PREFIX = changeLogPrefix('a'.repeat(32));

async function openListedStore() {
  const clock = { now: new Date(0) };
  const bucket = createMemoryStorage({ clock, lockDays: 1 });
  for (const id of ['1', '2']) await bucket.put(PREFIX + id, Buffer.from('header and rows'));
  clock.now = new Date();
  const { storage } = withSharedChangeLogReads({ storage: bucket, id: '', created: '' });
  const listIds = async (): Promise<string[]> => {
    const ids: string[] = [];
    for await (const { name } of storage.list(PREFIX)) ids.push(name.slice(PREFIX.length));
    return ids;
  };
  await listIds();
  return { bucket, storage, listIds };
}

describe('a run of retention and prune on a locked bucket', () => {
  afterEach(() => jest.restoreAllMocks());

  it('sees its own writes and deletions without a second listing', async () => {
    const { bucket, storage, listIds } = await openListedStore();
    await storage.put(`${PREFIX}3`, Buffer.from('merged'));
    await storage.delete(`${PREFIX}1`);
    await expect(storage.delete(`${PREFIX}3`)).rejects.toMatchObject({ code: 'storage.locked' });
    expect(await listIds()).toEqual(['2', '3']);
    expect(bucket.requests.filter((request) => request.startsWith('list '))).toHaveLength(1);
  });

  it('reads a header once, but a whole object always from the storage', async () => {
    const { bucket, storage, listIds } = await openListedStore();
    const readHeader = (): Promise<Buffer> => storage.get(`${PREFIX}1`, { offset: 0, length: 6 });
    await readHeader();
    await storage.get(`${PREFIX}1`);
    bucket.lose(`${PREFIX}1`);
    expect(String(await readHeader())).toBe('header');
    await expect(storage.get(`${PREFIX}1`)).rejects.toMatchObject({ code: 'storage.not-found' });
    expect(await listIds()).toEqual(['2']);
  });

  it.each([
    ['a range that is no header', `${PREFIX}1`, { offset: 1, length: 6 }],
    ['a range that is the whole object', `${PREFIX}1`, { offset: 0, length: 15 }],
    ['a header of another length', `${PREFIX}1`, { offset: 0, length: 7 }],
    ['the header of a merged object', `${PREFIX}3-joined`, { offset: 0, length: 6 }],
    ['an object outside the change log', 'clusters/a/1', { offset: 0, length: 6 }],
  ])('reads %s from the storage', async (_, name, range) => {
    const { bucket, storage } = await openListedStore();
    await storage.put(name, Buffer.from('header and rows'));
    await storage.get(name, range.length === 7 ? { offset: 0, length: 6 } : range);
    bucket.lose(name);
    await expect(storage.get(name, range)).rejects.toMatchObject({ code: 'storage.not-found' });
  });

  it("lists again after ten minutes, and after another cluster's change log", async () => {
    const now = jest.spyOn(Date, 'now').mockReturnValue(Date.now());
    const { bucket, storage, listIds } = await openListedStore();
    await storage.put('clusters/a/1', Buffer.of(0));
    bucket.lose(`${PREFIX}1`);
    now.mockReturnValue(Date.now() + 600_000);
    expect(await listIds()).toEqual(['1', '2']);
    now.mockReturnValue(Date.now() + 1);
    expect(await listIds()).toEqual(['2']);
    bucket.lose(`${PREFIX}2`);
    await storage.put(`${changeLogPrefix('b'.repeat(32))}1`, Buffer.of(0));
    expect(await listIds()).toEqual([]);
  });
});

it('a run on a store without locks shares nothing', () => {
  const store = { storage: createMemoryStorage(), id: '', created: '' };
  expect(withSharedChangeLogReads(store)).toBe(store);
});
