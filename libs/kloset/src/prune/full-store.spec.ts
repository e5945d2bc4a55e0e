import { type Storage, StorageError } from '@etcd-kloset/storage';
import { checkStore } from '../check/check-store.ts';
import { putSnapshot, type SnapshotParts } from '../check/testing/put-snapshot.ts';
import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { type Cluster, clusterByName, listClusterObjects } from '../cluster/cluster-folder.ts';
import { snapshotName } from '../format/object-names.ts';
import { deferMarkersIfFull } from '../markers/deferred-markers.ts';
import { putMarker } from '../markers/markers.ts';
import { forgetSnapshot, pinSnapshot, unforget } from '../retention/forget.ts';
import { withTestClock, type TestClock } from '../testing/index.ts';
import { prune } from './prune.ts';
import { type PrunedCluster } from './prune-run.ts';

let test: TestStore;
let cluster: Cluster;
let clock: TestClock;
/** Whether the pruning process's writes are rejected. Other operations write to `test.storage`, which accepts them. */
let isFull: boolean;

beforeEach(async () => {
  clock = { now: new Date('2026-06-01T00:00:00Z') };
  test = await makeTestStore((storage) => withTestClock(storage, clock));
  cluster = clusterByName(test.store, test.ring, 'prod');
  isFull = true;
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
  { beforeDelete, freeSpace }: { beforeDelete?: (name: string) => Promise<void>; freeSpace?: boolean } = {},
): Promise<PrunedCluster> {
  const storage: Storage = {
    ...test.storage,
    put: (...args) =>
      isFull ? Promise.reject(new StorageError('storage.full', 'Full.')) : test.storage.put(...args),
    async delete(name) {
      await beforeDelete?.(name);
      await test.storage.delete(name);
    },
  };
  const store = deferMarkersIfFull({ ...test.store, storage });
  for (const { summary } of snapshots) await forgetSnapshot({ ...cluster, store }, summary.id, clock.now);
  return (await prune(store, test.ring, { freeSpace, now: () => clock.now })).clusters[0]!;
}

async function countStoredObjects({ needs }: SnapshotParts): Promise<number> {
  const { chunks, tables } = await listClusterObjects(cluster);
  return needs.filter(({ digest }) => chunks.has(digest) || tables.has(digest)).length;
}

const listSnapshots = async (): Promise<readonly string[]> => (await listClusterObjects(cluster)).snapshots;
const isIntact = async (): Promise<boolean> =>
  (await checkStore(test.store, { ring: test.ring, readData: true, note: false })).sound;

/** Returns a `beforeDelete` hook that runs another process's operation once, after the store has got space again. */
function raceAt(folder: string, operation: () => Promise<unknown>): (name: string) => Promise<void> {
  let hasRun = false;
  return async (name) => {
    if (hasRun || !name.includes(folder)) return;
    hasRun = true;
    isFull = false;
    await operation();
  };
}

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
    await test.storage.delete(snapshotName(cluster.id, unfinished.summary.id));
    await forgetAndPrune([]);
    expect(await countStoredObjects(unfinished)).toBe(3);
    advanceHours(2);
    await forgetAndPrune([]);
    expect(await countStoredObjects(unfinished)).toBe(0);
  });

  it('deletes objects whose grace period has ended, even if all snapshots are recent', async () => {
    const old = await backUp(1, 1);
    const next = await backUp(2, 47);
    isFull = false;
    await forgetAndPrune([old]);
    advanceHours(47);
    await backUp(3, 2);
    await test.storage.delete(snapshotName(cluster.id, next.summary.id));
    isFull = true;
    await forgetAndPrune([]);
    expect(await countStoredObjects(old)).toBe(0);
  });

  it.each<[string, (id: string) => Promise<void>]>([
    ['pinned', (id) => pinSnapshot(cluster, id)],
    ['no longer forgotten', (id) => unforget(cluster, id)],
  ])('keeps a snapshot that is %s just before its deletion', async (_change, operation) => {
    const old = await backUp(1, 1);
    await backUp(2, 25);
    await putMarker(cluster, 'forgotten', old.summary.id, {}, clock.now);
    const result = await forgetAndPrune([], {
      beforeDelete: raceAt('/snapshots/', () => operation(old.summary.id)),
    });
    expect(result.removed).toEqual([]);
    expect(await listSnapshots()).toContain(old.summary.id);
    expect(await isIntact()).toBe(true);
  });

  describe('when a copy commits a snapshot just before the deletion of its data', () => {
    let old: SnapshotParts;
    let commitCopy: () => Promise<unknown>;
    beforeEach(async () => {
      old = await backUp(1, 1);
      await backUp(2, 25);
      const name = snapshotName(cluster.id, old.summary.id);
      const record = await test.storage.get(name);
      commitCopy = () => test.storage.put(name, record);
    });

    it('writes the data back', async () => {
      await forgetAndPrune([old], { beforeDelete: raceAt('/chunks/', commitCopy) });
      expect(await listSnapshots()).toContain(old.summary.id);
      expect(await isIntact()).toBe(true);
    });

    it('fails if the data cannot be written back', async () => {
      const beforeDelete = raceAt('/chunks/', () => commitCopy().then(() => (isFull = true)));
      expect((await forgetAndPrune([old], { beforeDelete })).stopped?.code).toBe('prune.incomplete');
    });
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
    const beforeDelete = (): Promise<void> => Promise.reject(new StorageError('storage.locked', 'Locked.'));
    expect(await forgetAndPrune([old], { beforeDelete })).toMatchObject({
      removed: [],
      stopped: { code: 'prune.store-full' },
    });
    expect(await isIntact()).toBe(true);
  });
});

it.each([
  [false, 3],
  [true, 0],
])(
  'prune with freeSpace=%s in a store that accepts writes leaves %i objects of a forgotten snapshot',
  async (freeSpace, count) => {
    const old = await backUp(1, 1);
    await backUp(2, 25);
    isFull = false;
    await forgetAndPrune([old], { freeSpace });
    expect(await countStoredObjects(old)).toBe(count);
  },
);
