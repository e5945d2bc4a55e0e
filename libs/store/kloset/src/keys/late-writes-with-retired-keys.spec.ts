import { utimes } from 'node:fs/promises';
import path from 'node:path';
import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { newTimestampedId } from '../format/object-names.ts';
import { addEpoch, createOwnerRing } from './master-bundle.ts';
import { type KeyRing } from './key-ring.ts';
import { putRecord } from '../spec-support/forged-objects.ts';
import { clusterByName, listClusterObjects } from '../cluster/cluster-folder.ts';
import { findSnapshot, findLatestSnapshot, listSnapshots } from '../snapshots/snapshots.ts';

let test: TestStore;
let rotated: KeyRing;
beforeEach(async () => {
  test = await makeTestStore();
  rotated = createOwnerRing(addEpoch(test.bundle, at(0)));
});
afterEach(() => test.remove());

/** Returns a time `hours` after the key rotation, which is in the past. */
const at = (hours: number): Date => new Date(Date.UTC(2025, 10, 24) + hours * 3_600_000);

/** Writes a record with a claimed time and an actual arrival time, and returns its id. */
async function put(
  ring: KeyRing,
  claims: number,
  arrived = claims,
  revision = 100 + claims,
): Promise<string> {
  const cluster = clusterByName(test.store, ring, 'prod');
  const id = newTimestampedId(at(claims));
  const etcd = { clusterId: '1', members: [], alarms: [] };
  const name = await putRecord(cluster, { id, cluster: 'prod', revision, etcd, parent: 'x' });
  await utimes(path.join(test.folder, name), at(arrived), at(arrived));
  return id;
}
const latest = async (): Promise<string | undefined> => {
  const cluster = clusterByName(test.store, rotated, 'prod');
  const { snapshots, arrivals } = await listClusterObjects(cluster);
  const found = await findLatestSnapshot(cluster, snapshots, arrivals);
  expect((await findSnapshot(test.store, rotated, 'latest', 'prod').catch(() => undefined))?.id).toBe(
    found?.id,
  );
  return found?.id;
};
const late = async (): Promise<Record<string, string | undefined>> => {
  const { snapshots } = await listSnapshots([clusterByName(test.store, rotated, 'prod')]);
  return Object.fromEntries(snapshots.map((each) => [each.summary.id, each.late]));
};

describe('a snapshot written with retired keys', () => {
  it('is never the latest snapshot, whatever time and revision it claims', async () => {
    const [before, underWay] = [await put(test.ring, -5), await put(test.ring, -0.1, 0.5)];
    expect(await latest()).toBe(underWay);
    const later = await put(test.ring, 30);
    const backdated = await put(test.ring, -0.05, 30, 900);
    const inFuture = await put(test.ring, 24 * 800, 30);
    expect(await latest()).toBe(underWay);
    const next = await put(rotated, 31, 31, 110);
    expect(await latest()).toBe(next);
    expect(await late()).toEqual({
      [before]: undefined,
      [underWay]: undefined,
      [backdated]: 'backdated',
      [later]: 'after',
      [next]: undefined,
      [inFuture]: 'after',
    });
  });

  it('causes a warning if it would otherwise have been the latest', async () => {
    const before = await put(test.ring, -5);
    const thief = await put(test.ring, 30);
    const found = await findSnapshot(test.store, rotated, 'latest', 'prod');
    expect(found).toMatchObject({
      id: before,
      doubt: expect.stringContaining(`${thief} was written with retired keys`) as string,
    });
  });

  it('can be the latest if it predates the rotation and the store is a new copy with nothing else', async () => {
    await put(test.ring, -9, 50);
    const newest = await put(test.ring, -5, 50);
    await put(test.ring, 40, 50);
    expect(await latest()).toBe(newest);
  });

  it('is not the latest even if it is the only snapshot', async () => {
    await put(test.ring, 40);
    expect(await latest()).toBeUndefined();
  });
});
