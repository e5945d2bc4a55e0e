import { once } from 'node:events';
import { type Storage, StorageError } from '@etcd-kloset/storage';
import {
  checkStore,
  chunkName,
  type Cluster,
  clusterByName,
  createCredentialRing,
  getDeletionTimings,
  issueMaintenanceCredential,
  listClusterObjects,
  newTimestampedId,
  type PrunedCluster,
  putMarkerUnlessValidExists,
  snapshotRecordName,
  type Store,
} from '@etcd-kloset/kloset';
import {
  makeTestStore,
  putSnapshot,
  type SnapshotParts,
  type TestClock,
  type TestStore,
  withTestClock,
} from '@etcd-kloset/kloset/testing';
import { prune } from '../prune.ts';

const HOUR = 3_600_000;
let test: TestStore;
let cluster: Cluster;
let clock: TestClock;
let old: SnapshotParts;
let oldRecord: string;

beforeEach(async () => {
  clock = { now: new Date('2026-06-01T00:00:00Z') };
  test = await makeTestStore((storage) => withTestClock(storage, clock));
  cluster = clusterByName(test.store, test.ring, 'prod');
  old = await backUp(1);
  oldRecord = snapshotRecordName(cluster.id, old.summary.id);
  await backUp(2);
  advanceHours(30);
});
afterEach(() => test.remove());

function advanceHours(hours: number): void {
  clock.now = new Date(+clock.now + hours * HOUR);
}

/** Backs up one row that no other snapshot has. */
function backUp(main: number, datedAheadMs = 0): Promise<SnapshotParts> {
  advanceHours(1);
  const chunks = [[{ main, key: `key-${main}`, value: `value ${main}` }]];
  return putSnapshot(test, { cluster: 'prod', chunks, time: new Date(+clock.now + datedAheadMs) });
}

const forgetOld = (): Promise<unknown> =>
  putMarkerUnlessValidExists(cluster, 'forgotten', old.summary.id, {}, clock.now);

/** Prunes through a storage in which `faults` replace the real methods. */
async function runPrune(faults: Partial<Storage> = {}, pace?: Store['pace']): Promise<PrunedCluster> {
  const store = { ...test.store, storage: { ...test.storage, ...faults }, pace };
  const ring = createCredentialRing(issueMaintenanceCredential(test.bundle));
  return (await prune(store, ring, { now: () => clock.now })).clusters[0]!;
}

const listChunks = async (): Promise<string[]> =>
  [...(await listClusterObjects(cluster)).chunks.keys()].sort();
const hasOld = async (): Promise<boolean> =>
  (await listClusterObjects(cluster)).snapshots.includes(old.summary.id);
const isIntact = async (): Promise<boolean> =>
  (await checkStore(test.store, { ring: test.ring, readData: true, note: false })).sound;

/** Every reading of the store's clock finds that ten more minutes have passed. */
const SLOW: Partial<Storage> = {
  now() {
    advanceHours(1 / 6);
    return Promise.resolve(clock.now);
  },
};

describe('prune on a faulty storage', () => {
  it('deletes no record if its announcement expires before the first deletion', async () => {
    await forgetOld();
    expect(await runPrune(SLOW)).toMatchObject({ removed: [], stopped: { code: 'prune.too-slow' } });
    expect(await hasOld()).toBe(true);
    expect(await runPrune()).toMatchObject({ removed: [old.summary.id], stopped: undefined });
  });

  it('deletes no chunk if its list of records is stale before the first deletion', async () => {
    await forgetOld();
    await runPrune();
    advanceHours(49);
    const chunks = await listChunks();
    expect(await runPrune(SLOW)).toMatchObject({
      freed: { objects: 0 },
      stopped: { code: 'prune.too-slow' },
    });
    expect(await listChunks()).toEqual(chunks);
    expect((await runPrune()).freed.objects).toBeGreaterThan(0);
  });

  it('keeps the chunks of a record that it may not delete, and gives them a full grace period later', async () => {
    const refusing: Partial<Storage> = {
      delete: (name, options) =>
        name === oldRecord
          ? Promise.reject(new StorageError('storage.denied', 'deleting is not allowed'))
          : test.storage.delete(name, options),
    };
    await forgetOld();
    const chunks = await listChunks();
    for (let run = 0; run < 2; run++) {
      expect(await runPrune(refusing)).toMatchObject({
        removed: [],
        freed: { objects: 0 },
        warnings: [expect.stringContaining(`${oldRecord} could not be removed`)],
      });
      advanceHours(49);
    }
    expect([await hasOld(), await isIntact()]).toEqual([true, true]);

    expect(await runPrune()).toMatchObject({ removed: [old.summary.id] });
    advanceHours(47);
    await runPrune();
    expect(await listChunks()).toEqual(chunks);
    advanceHours(2);
    expect((await runPrune()).freed.objects).toBeGreaterThan(0);
    expect(await isIntact()).toBe(true);
  });

  it('cancels a deletion that hangs, and leaves the snapshot forgotten for the next run', async () => {
    const hanging: Partial<Storage> = {
      async delete(_name, options) {
        await once(options!.signal!, 'abort');
        options!.signal!.throwIfAborted();
      },
    };
    await forgetOld();
    expect(await runPrune(hanging, { ...getDeletionTimings({}), maxListingAgeMs: 20 })).toMatchObject({
      removed: [],
      warnings: [expect.stringContaining(`${oldRecord} could not be removed in time`)],
    });
    expect(await runPrune()).toMatchObject({ removed: [old.summary.id] });
  });

  it('stops instead of warning if the storage becomes unavailable', async () => {
    const error = new StorageError('storage.unreachable', 'no answer', { retryable: true });
    await forgetOld();
    await expect(runPrune({ delete: () => Promise.reject(error) })).rejects.toBe(error);
  });

  it('deletes no chunk while a chunk that a snapshot needs is truncated', async () => {
    const name = chunkName(cluster.id, (await backUp(3)).sections[0]!.digest);
    await forgetOld();
    await runPrune();
    advanceHours(49);
    const bytes = await test.storage.get(name);
    await test.storage.delete(name);
    await test.storage.put(name, bytes.subarray(0, -1));
    const chunks = await listChunks();
    expect((await runPrune()).stopped?.code).toBe('prune.incomplete');
    expect(await listChunks()).toEqual(chunks);
  });

  it('protects a record that another prune deletes and a copy writes again while it is read', async () => {
    const record = await test.storage.get(oldRecord);
    let wasRewritten = false;
    const { stopped, waiting } = await runPrune({
      async get(name, options) {
        if (name !== oldRecord || wasRewritten) return test.storage.get(name, options);
        wasRewritten = true;
        await test.storage.delete(name);
        return test.storage.get(name, options).finally(() => test.storage.put(name, record));
      },
    });
    expect({ wasRewritten, stopped, waiting }).toEqual({
      wasRewritten: true,
      stopped: undefined,
      waiting: [],
    });
  });

  it('deletes no chunk if an unreadable record appears during the run', async () => {
    await forgetOld();
    await runPrune();
    advanceHours(49);
    const chunks = await listChunks();
    const id = newTimestampedId(clock.now);
    const { stopped } = await runPrune({
      // The first write of this run announces the deletion of the chunks.
      async put(name, parts, options) {
        await test.storage.put(snapshotRecordName(cluster.id, id), Buffer.from('not a record'));
        return test.storage.put(name, parts, options);
      },
    });
    expect(stopped?.message).toContain(id);
    expect(await listChunks()).toEqual(chunks);
  });
});

describe('prune in a store that someone has tampered with', () => {
  it('deletes no forgotten snapshot while a newer one is dated in the future', async () => {
    await forgetOld();
    await backUp(3, 24 * HOUR);
    expect(await runPrune()).toMatchObject({
      removed: [],
      warnings: [expect.stringMatching(/^the earlier restore points are held: .* is dated in the future/)],
    });
    expect(await hasOld()).toBe(true);
  });

  describe('with a deleted record of which a versioned bucket keeps an older version', () => {
    async function deleteRecord(olderVersion?: Buffer): Promise<Partial<Storage>> {
      const info = (await test.storage.stat(oldRecord))!;
      const bytes = olderVersion ?? (await test.storage.get(oldRecord));
      await test.storage.delete(oldRecord);
      return {
        versions: {
          list: () => Promise.resolve([{ ...info, version: '1', isCurrent: false }]),
          get: () => Promise.resolve(bytes),
          removed: (prefix) => Promise.resolve(oldRecord.startsWith(prefix) ? [info] : []),
        },
      };
    }

    it.each([
      ['is intact', undefined, undefined],
      ['is unreadable', Buffer.from('not a record'), 'prune.unreadable'],
    ])('keeps its chunks if that version %s', async (_, olderVersion, code) => {
      const chunks = await listChunks();
      const versioned = await deleteRecord(olderVersion);
      for (let run = 0; run < 2; run++) {
        expect((await runPrune(versioned)).stopped?.code).toBe(code);
        advanceHours(49);
      }
      expect(await listChunks()).toEqual(chunks);
      // Without the older version, the same runs do delete the chunks.
      await runPrune();
      advanceHours(49);
      expect((await runPrune()).freed.objects).toBeGreaterThan(0);
    });
  });
});
