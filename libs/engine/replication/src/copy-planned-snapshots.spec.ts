import { putSnapshotWithRandomChunks, type PutSnapshot } from '@etcd-kloset/snapshot-io/testing';
import { makeCopiedStores, readAllObjects, type CopiedStores } from './spec-support/copied-stores.ts';
import { copyPlannedSnapshots } from './copy-planned-snapshots.ts';
import { planCopy } from './plan-copy.ts';

let stores: CopiedStores;
let snapshots: PutSnapshot[];
beforeEach(async () => {
  stores = await makeCopiedStores();
  const first = await putSnapshotWithRandomChunks(stores.test, '2026-11-24T18:00:00.000Z', 3);
  const second = await putSnapshotWithRandomChunks(stores.test, '2026-11-24T19:00:00.000Z', 1, first.needs);
  const third = await putSnapshotWithRandomChunks(stores.test, '2026-11-24T20:00:00.000Z', 1, second.needs);
  snapshots = [first, second, third];
});
afterEach(() => stores.remove());

const ids = (): string[] => snapshots.map(({ id }) => id);
const plan = (which = ids()) => planCopy(stores.from, stores.to, stores.test.cluster.id, which);

describe('copying several snapshots', () => {
  it('copies shared objects once, oldest snapshot first, as planned', async () => {
    const planned = await plan(ids().reverse());
    expect(planned).toMatchObject({ missing: ids(), present: [], failed: [] });
    const carried: number[] = [];
    const recorded: string[] = [];
    const { copied } = await copyPlannedSnapshots(stores.from, stores.to, planned, {
      onCopied: (bytes) => carried.push(bytes),
      onSnapshot: (snapshot) => recorded.push(snapshot),
    });
    expect([copied, recorded]).toEqual([ids(), ids()]);
    expect([carried.length, carried.reduce((sum, each) => sum + each, 0)]).toEqual([
      planned.objects,
      planned.bytes,
    ]);
    expect(planned.objects).toBe(new Set(snapshots.flatMap(({ names }) => names)).size);
    const there = await readAllObjects(stores.to.storage);
    // Each store has copies of its own key files, and its own idle flags.
    for (const name of there.keys()) if (/\/(roots|doomed)\//.test(name)) there.delete(name);
    expect(there).toEqual(await readAllObjects(stores.from.storage));
    expect(await plan()).toMatchObject({ missing: [], present: ids(), objects: 0, bytes: 0 });
  });

  it('copies a lost object of a snapshot that the target already has', async () => {
    await copyPlannedSnapshots(stores.from, stores.to, await plan());
    await stores.to.storage.delete(snapshots[1]!.names[0]!);
    const planned = await plan();
    expect(planned).toMatchObject({ missing: ids(), objects: 1 });
    await copyPlannedSnapshots(stores.from, stores.to, planned);
    expect(await plan()).toMatchObject({ missing: [], objects: 0 });
  });

  it('copies an object that disappeared from the target after planning', async () => {
    await copyPlannedSnapshots(stores.from, stores.to, await plan(ids().slice(0, 1)));
    const planned = await plan();
    await stores.to.storage.delete(snapshots[0]!.names[0]!);
    expect(await copyPlannedSnapshots(stores.from, stores.to, planned)).toMatchObject({
      copied: ids().slice(1),
    });
    expect(await plan()).toMatchObject({ missing: [] });
  });

  it('copies the other snapshots when one is corrupt', async () => {
    // Delete an object that only the last snapshot needs, and the record of the second.
    await stores.from.storage.delete(snapshots[2]!.names.at(-3)!);
    await stores.from.storage.delete(snapshots[1]!.names.at(-1)!);
    const planned = await plan();
    expect(planned.failed).toEqual([
      { snapshot: ids()[1], error: expect.objectContaining({ code: 'object.missing' }) as unknown },
    ]);
    const { copied, failed } = await copyPlannedSnapshots(stores.from, stores.to, planned);
    expect(copied).toEqual([ids()[0]]);
    expect(failed).toEqual([
      { snapshot: ids()[2], error: expect.objectContaining({ code: 'object.missing' }) as unknown },
    ]);
  });
});
