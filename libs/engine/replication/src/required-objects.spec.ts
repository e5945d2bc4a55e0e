import { chunkName, markerName, putMarkerUnlessValidExists, type Store } from '@etcd-kloset/kloset';
import { StorageError } from '@etcd-kloset/storage';
import {
  bindStorageMethods,
  putSnapshotWithRandomChunks,
  type PutSnapshot,
} from '@etcd-kloset/snapshot-io/testing';
import { makeCopiedStores, readAllObjects, type CopiedStores } from './spec-support/copied-stores.ts';
import { copyPlannedSnapshots } from './copy-planned-snapshots.ts';
import { copySnapshot } from './copy-snapshot.ts';
import { planCopy } from './plan-copy.ts';

/**
 * Two stores with the same keys. Both have the first snapshot. Only the source has the second, which shares
 * chunks with it.
 */
let stores: CopiedStores;
let first: PutSnapshot;
let second: PutSnapshot;
/** A chunk that both snapshots need. */
let lost: string;
const now = new Date('2026-11-24T21:00:00.000Z');

beforeEach(async () => {
  stores = await makeCopiedStores();
  first = await putSnapshotWithRandomChunks(stores.test, '2026-11-24T19:00:00.000Z', 3);
  second = await putSnapshotWithRandomChunks(
    stores.test,
    '2026-11-24T20:00:00.000Z',
    1,
    first.needs.slice(0, 2),
  );
  await copy(first);
  lost = first.needs[0]!.digest;
});
afterEach(() => stores.remove());

const clusterId = () => stores.test.cluster.id;
const copy = ({ id }: PutSnapshot, from: Store = stores.from, to: Store = stores.to) =>
  copySnapshot(from, to, { cluster: clusterId(), snapshot: id });
const plan = (from: Store = stores.from, to: Store = stores.to) =>
  planCopy(from, to, clusterId(), [first.id, second.id]);
const objectName = (digest: string): string => chunkName(clusterId(), digest);
const marksIn = async ({ storage }: Store): Promise<string[]> =>
  [...(await readAllObjects(storage)).keys()].filter((name) => /\/(replaced|incomplete)\//.test(name));
const isSame = async (digest: string): Promise<boolean> => {
  const [here, there] = await Promise.all([
    readAllObjects(stores.from.storage),
    readAllObjects(stores.to.storage),
  ]);
  return (
    here.get(objectName(digest)) !== undefined &&
    here.get(objectName(digest)) === there.get(objectName(digest))
  );
};

async function change(
  { storage }: Store,
  digest: string,
  how: 'gone' | 'cut off' | 'damaged',
): Promise<void> {
  const bytes = await storage.get(objectName(digest));
  await storage.delete(objectName(digest));
  bytes[50]! ^= 1;
  if (how !== 'gone') await storage.put(objectName(digest), how === 'damaged' ? bytes : bytes.subarray(9));
}

/** Simulates a repair that replaces the lost chunk with another one that has some of its rows. */
async function replace(store: Store): Promise<void> {
  const [, chunk, , table] = first.needs.map(({ digest, size }) => ({ digest, size }));
  const says = {
    kind: 'chunk',
    chunk,
    table,
    rows: 3,
    plainBytes: 9,
    firstMain: 1,
    firstSub: 0,
    held: 'Bw==',
  };
  await putMarkerUnlessValidExists({ ...stores.test.cluster, store }, 'replaced', lost, says, now);
}

/** Simulates a repair that finds no replacement for the lost chunk. */
async function giveUp(store: Store, { isPlain = true } = {}): Promise<void> {
  const cluster = { ...stores.test.cluster, store };
  if (isPlain) await putMarkerUnlessValidExists(cluster, 'replaced', lost, { kind: 'nothing' }, now);
  const says = { objects: [lost], rows: 5, ofRows: 9, buckets: false, files: [], keys: 0 };
  for (const { id } of [first, second])
    await putMarkerUnlessValidExists(cluster, 'incomplete', id, says, now);
}

describe('a copy from a repaired store', () => {
  it.each(['gone', 'damaged'] as const)(
    'copies no marker for an object that the target has: %s',
    async (how) => {
      await change(stores.from, lost, how);
      await replace(stores.from);
      await copy(second);
      expect(await marksIn(stores.to)).toEqual([]);
      expect(await plan()).toMatchObject({ missing: [], failed: [] });
    },
  );

  it('copies no marker for an object that the target has, even if the source has given it up', async () => {
    await change(stores.from, lost, 'damaged');
    await giveUp(stores.from);
    await copy(second);
    expect(await marksIn(stores.to)).toEqual([]);
  });

  it('copies the original if it exists again, and otherwise its replacement', async () => {
    await replace(stores.from);
    await stores.to.storage.delete(objectName(lost));
    await copy(second);
    expect([await isSame(lost), await marksIn(stores.to)]).toEqual([true, []]);
    for (const store of [stores.from, stores.to]) await change(store, lost, 'gone');
    await copy(second);
    expect(await marksIn(stores.to)).toEqual([markerName(clusterId(), 'replaced', lost)]);
    expect(await plan()).toMatchObject({ missing: [], failed: [] });
  });

  it.each([true, false])(
    'marks the snapshot incomplete if the target has only a corrupt copy (unencrypted marker: %s)',
    async (isPlain) => {
      await change(stores.from, lost, 'gone');
      await giveUp(stores.from, { isPlain });
      await change(stores.to, lost, 'damaged');
      await copy(second);
      expect(await marksIn(stores.to)).toContain(markerName(clusterId(), 'incomplete', second.id));
      expect((await plan()).missing).not.toContain(second.id);
    },
  );
});

describe('a copy to a repaired store', () => {
  it.each(['gone', 'cut off', 'damaged'] as const)(
    'copies the intact original and the new snapshot: %s',
    async (how) => {
      await change(stores.to, lost, how);
      await replace(stores.to);
      const planned = await plan();
      expect(planned).toMatchObject({ missing: [first.id, second.id], failed: [] });
      expect(await copyPlannedSnapshots(stores.from, stores.to, planned)).toMatchObject({ failed: [] });
      expect(await isSame(lost)).toBe(true);
      expect(await plan()).toMatchObject({ missing: [], failed: [] });
    },
  );

  it.each(['gone', 'damaged'] as const)(
    'restores an object that the target had given up: %s',
    async (how) => {
      await change(stores.to, lost, how);
      await giveUp(stores.to);
      await copyPlannedSnapshots(stores.from, stores.to, await plan());
      expect(await isSame(lost)).toBe(true);
    },
  );

  it('continues with the replacement if the corrupt object may not be deleted', async () => {
    await change(stores.to, lost, 'cut off');
    await replace(stores.to);
    const remove = (name: string) => Promise.reject(new StorageError('storage.denied', `${name} stays`));
    const to = { ...stores.to, storage: { ...bindStorageMethods(stores.to.storage), delete: remove } };
    await copy(second, stores.from, to);
    expect([...(await readAllObjects(stores.to.storage)).keys()]).toContain(second.names.at(-1));
  });

  it('keeps the target’s replacement for an object that both lack, unless the source’s has more rows', async () => {
    for (const store of [stores.from, stores.to]) {
      await change(store, lost, 'gone');
      await replace(store);
    }
    const before = await readAllObjects(stores.to.storage);
    await copy(first);
    expect(await readAllObjects(stores.to.storage)).toEqual(before);
    const [, chunk, , table] = first.needs.map(({ digest, size }) => ({ digest, size }));
    const whole = { kind: 'chunk', chunk, table, rows: 5, plainBytes: 9, firstMain: 1, firstSub: 0 };
    await stores.from.storage.delete(markerName(clusterId(), 'replaced', lost));
    await putMarkerUnlessValidExists(stores.test.cluster, 'replaced', lost, whole, now);
    await copy(first);
    const marker = markerName(clusterId(), 'replaced', lost);
    expect(await stores.to.storage.get(marker)).toEqual(await stores.from.storage.get(marker));
  });
});
