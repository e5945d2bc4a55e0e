import { type Storage, StorageError } from '@etcd-kloset/storage';
import {
  checkStore,
  type Cluster,
  clusterByName,
  listClusterObjects,
  type PrunedCluster,
  snapshotRecordName,
  withMarkersBufferedIfFull,
} from '@etcd-kloset/kloset';
import {
  deletionListName,
  findLastFlagDeletionTime,
  FLAG_BASELINE,
  IDLE_FLAGS,
  isIdleFlagId,
  makeTestStore,
  putDeletionList,
  putSnapshot,
  type SnapshotParts,
  SPACE_PROBE,
  type TestClock,
  type TestStore,
  withTestClock,
  writeMissingIdleFlags,
} from '@etcd-kloset/kloset/testing';
import { prune } from '../prune.ts';
import { forgetSnapshot } from '../pin-or-forget-one.ts';

let test: TestStore;
let cluster: Cluster;
let clock: TestClock;
/** The largest write that the pruning process may make. Other operations write to `test.storage`, which accepts all. */
let freeBytes: number;

beforeEach(async () => {
  clock = { now: new Date('2026-06-01T00:00:00Z') };
  test = await makeTestStore((storage) => withTestClock(storage, clock));
  cluster = clusterByName(test.store, test.ring, 'prod');
  await writeMissingIdleFlags(cluster, new Map());
  advanceHours(1);
  freeBytes = 0;
});
afterEach(() => test.remove());

function advanceHours(hours: number): void {
  clock.now = new Date(+clock.now + hours * 3_600_000);
}

/** Backs up one row that no other snapshot has, and lets some hours pass. */
async function backUp(main: number, hours: number, parent?: SnapshotParts): Promise<SnapshotParts> {
  const chunks = [[{ main, key: `key-${main}`, value: `value ${main}` }]];
  const snapshot = await putSnapshot(test, { cluster: 'prod', chunks, time: clock.now, kept: parent });
  advanceHours(hours);
  return snapshot;
}

/** Runs `forget --prune`. `beforeDelete` runs just before each deletion reaches the storage. */
async function forgetAndPrune(
  snapshots: readonly SnapshotParts[],
  beforeDelete?: (name: string) => Promise<void>,
): Promise<PrunedCluster> {
  const storage: Storage = {
    ...test.storage,
    put: (name, parts) =>
      Buffer.concat([parts].flat()).length > freeBytes
        ? Promise.reject(new StorageError('storage.full', 'Full.'))
        : test.storage.put(name, parts),
    async delete(name) {
      await beforeDelete?.(name);
      await test.storage.delete(name);
    },
  };
  const store = withMarkersBufferedIfFull({ ...test.store, storage });
  for (const { summary } of snapshots) await forgetSnapshot({ ...cluster, store }, summary.id, clock.now);
  return (await prune(store, test.ring, { now: () => clock.now })).clusters[0]!;
}

async function countStoredObjects({ needs }: SnapshotParts): Promise<number> {
  const { chunks, tables } = await listClusterObjects(cluster);
  return needs.filter(({ digest }) => chunks.has(digest) || tables.has(digest)).length;
}

const listSnapshots = async (): Promise<readonly string[]> => (await listClusterObjects(cluster)).snapshots;
const isIntact = async (): Promise<boolean> =>
  (await checkStore(test.store, { ring: test.ring, readData: true, note: false })).sound;

describe('prune in a store that rejects every write', () => {
  it('deletes forgotten snapshots and their data at once if no running backup can use it', async () => {
    const [first, second, newest] = [await backUp(1, 1), await backUp(2, 1), await backUp(3, 25)];
    const result = await forgetAndPrune([first, second]);
    expect(result).toMatchObject({
      removed: [first.summary.id, second.summary.id],
      stopped: undefined,
      waiting: [],
    });
    expect([await countStoredObjects(first), await countStoredObjects(second)]).toEqual([0, 0]);
    expect(await listSnapshots()).toEqual([newest.summary.id]);
    expect(await isIntact()).toBe(true);
  });

  it("keeps the data of every snapshot that was the newest within a day, for a running backup's sake", async () => {
    const [old, dayOld, recent] = [await backUp(1, 1), await backUp(2, 30), await backUp(3, 1)];
    await backUp(4, 1);
    const { removed, waiting } = await forgetAndPrune([old, dayOld, recent]);
    expect([removed.length, waiting]).toMatchObject([3, [{ why: 'grace', objects: 6 }]]);
    // The second run no longer sees the deleted records.
    await forgetAndPrune([]);
    expect(await Promise.all([old, dayOld, recent].map(countStoredObjects))).toEqual([0, 3, 3]);

    await backUp(5, 1, dayOld);
    expect(await isIntact()).toBe(true);
    advanceHours(24);
    await forgetAndPrune([]);
    expect(await countStoredObjects(recent)).toBe(0);
    expect(await isIntact()).toBe(true);
  });

  it('deletes the objects of an unfinished backup only when they are a day old', async () => {
    await backUp(1, 30);
    const unfinished = await backUp(2, 23);
    await test.storage.delete(snapshotRecordName(cluster.id, unfinished.summary.id));
    await forgetAndPrune([]);
    expect(await countStoredObjects(unfinished)).toBe(3);
    advanceHours(2);
    await forgetAndPrune([]);
    expect(await countStoredObjects(unfinished)).toBe(0);
  });

  it('deletes objects whose grace period has ended, even if all snapshots are recent', async () => {
    const old = await backUp(1, 1);
    const next = await backUp(2, 47);
    freeBytes = Infinity;
    await forgetAndPrune([old]);
    advanceHours(47);
    await backUp(3, 2);
    await test.storage.delete(snapshotRecordName(cluster.id, next.summary.id));
    freeBytes = 0;
    await forgetAndPrune([]);
    expect(await countStoredObjects(old)).toBe(0);
  });

  it('keeps a record while an old deletion list names its data, because a backup may still use it', async () => {
    const old = await backUp(1, 1);
    await putDeletionList(cluster, old.needs, clock.now);
    await backUp(2, 30);
    expect(await forgetAndPrune([old])).toMatchObject({ removed: [], stopped: { code: 'prune.store-full' } });
    expect(await countStoredObjects(old)).toBe(3);
  });

  it.each(['records', 'data'] as const)('fails if it cannot delete the idle flag for %s', async (flag) => {
    const old = await backUp(1, 1);
    await backUp(2, 25);
    const { removed, stopped } = await forgetAndPrune([old], (name) =>
      name.endsWith(IDLE_FLAGS[flag])
        ? Promise.reject(new StorageError('storage.locked', 'Locked.'))
        : Promise.resolve(),
    );
    expect(stopped).toMatchObject({
      code: 'prune.store-full',
      message: expect.stringContaining('Locked') as string,
    });
    expect(removed).toHaveLength(flag === 'records' ? 0 : 1);
    expect(await countStoredObjects(old)).toBe(3);
  });

  it('deletes nothing in a folder without idle flags, because no other operation would notice', async () => {
    const old = await backUp(1, 1);
    await backUp(2, 25);
    for (const id of [FLAG_BASELINE, ...Object.values(IDLE_FLAGS)])
      await test.storage.delete(deletionListName(cluster.id, id));
    expect(await forgetAndPrune([old])).toMatchObject({
      removed: [],
      stopped: { code: 'prune.store-full', advice: expect.stringContaining('older version') as string },
    });
    expect(await countStoredObjects(old)).toBe(3);
  });

  it('stops deleting data when its announcement is too old', async () => {
    const old = await backUp(1, 1);
    await backUp(2, 25);
    const result = await forgetAndPrune([old], (name) => {
      if (name.endsWith(IDLE_FLAGS.data)) advanceHours(0.1);
      return Promise.resolve();
    });
    expect(result.stopped?.code).toBe('prune.too-slow');
    expect(await countStoredObjects(old)).toBe(3);
  });

  it('writes the idle flags again, and schedules the remaining data, once its deletions have made space', async () => {
    const [old, recent] = [await backUp(1, 30), await backUp(2, 30)];
    await backUp(3, 1);
    const { waiting, warnings } = await forgetAndPrune([old, recent], (name) => {
      if (name.includes('/chunks/')) freeBytes = Infinity;
      return Promise.resolve();
    });
    expect({ waiting, warnings }).toMatchObject({ waiting: [{ why: 'grace', objects: 3 }], warnings: [] });
    const { deletionLists } = await listClusterObjects(cluster);
    expect(findLastFlagDeletionTime(deletionLists, 'data')).toBe(+clock.now);
    expect([...deletionLists.keys()].filter((id) => !isIdleFlagId(id))).toHaveLength(1);
  });

  it('deletes no data while a needed object is missing', async () => {
    const [old, newest] = [await backUp(1, 1), await backUp(2, 25)];
    await test.storage.delete(`clusters/${cluster.id}/chunks/${newest.needs[0]!.digest}`);
    expect((await forgetAndPrune([old])).stopped?.code).toBe('prune.incomplete');
    expect(await countStoredObjects(old)).toBe(3);
  });

  it('fails if a locked snapshot can be neither deleted nor marked as forgotten', async () => {
    const old = await backUp(1, 1);
    await backUp(2, 25);
    const beforeDelete = (name: string): Promise<void> =>
      name.includes('/snapshots/')
        ? Promise.reject(new StorageError('storage.locked', 'Locked.'))
        : Promise.resolve();
    expect(await forgetAndPrune([old], beforeDelete)).toMatchObject({
      removed: [],
      stopped: { code: 'prune.store-full' },
    });
    expect(await isIntact()).toBe(true);
  });
});

it.each([
  ['waits for the grace period in a store that has space', Infinity, 3],
  ['deletes data at once in a store that accepts lists, but no chunk', 100_000, 0],
])('prune %s', async (_behaviour, space, count) => {
  const old = await backUp(1, 1);
  await backUp(2, 25);
  freeBytes = space;
  await forgetAndPrune([old]);
  expect(await countStoredObjects(old)).toBe(count);
  expect(await test.storage.stat(SPACE_PROBE)).toBeUndefined();
});

it('a locked space probe is not reported by check', async () => {
  await backUp(1, 1);
  await test.storage.put(SPACE_PROBE, Buffer.from('random'));
  expect(await checkStore(test.store)).toMatchObject({ sound: true, warnings: [] });
});
