import { readdir, rm } from 'node:fs/promises';
import path from 'node:path';
import {
  createOwnerRing,
  planRepair,
  repair,
  type SnapshotSummary,
  confirmIncidents,
  buildNewClusterIncidentId,
} from '@etcd-kloset/kloset';
import { openSnapshot } from '@etcd-kloset/restore';
import {
  type Backup,
  backUp,
  BUMP,
  ON_PROD_HOST,
  recordRestore,
  rows,
  test,
  useEmptyStore,
} from '../spec-support/named-backups.ts';

useEmptyStore();

const objectPath = (name: string): string => path.join(test.folder, 'clusters', test.cluster.id, name);

/** Stores a snapshot before a data loss and one after it, and deletes the tables of the first. */
async function loseDataAndTables(): Promise<SnapshotSummary> {
  const prod = await backUp('a', rows('prod', 10, 200), ON_PROD_HOST);
  const tables = await readdir(objectPath('tables'));
  expect((await backUp('a', rows('new', 5, 20))).lastUnambiguousId).toBe(prod.id);
  for (const table of tables) await rm(objectPath(`tables/${table}`));
  return prod;
}

const latest = () => openSnapshot(test.cluster.store, createOwnerRing(test.bundle), 'latest', 'prod');

describe('a name that is used for another cluster', () => {
  it('becomes ambiguous: the snapshot is stored, but `latest` is refused', async () => {
    const prod = await backUp('a', rows('prod', 10, 200));
    const other = await backUp('b', rows('staging', 10, 150));
    expect(other.lastUnambiguousId).toBe(prod.id);
    expect(other.warnings.join()).toContain('etcd-kloset confirm');
    await expect(latest()).rejects.toMatchObject({
      code: 'snapshot.ambiguous',
      message: expect.stringMatching(`${other.id}.*${prod.id}`) as string,
    });
    // The name stays ambiguous after the next backup, although that one shares rows with its parent.
    const again = await backUp('b', rows('staging', 10, 160));
    expect([again.lastUnambiguousId, again.rows.new]).toEqual([prod.id, 10]);
  });

  it('refers to the first cluster again once that is backed up, which builds on its own snapshot', async () => {
    await backUp('a', rows('prod', 10, 200));
    await backUp('b', rows('staging', 10, 150));
    const back = await backUp('a', rows('prod', 10, 210));
    expect([back.lastUnambiguousId, back.rows.new]).toEqual([undefined, 10]);
    expect((await latest()).summary.id).toBe(back.id);
  });

  it('is recorded as contested after that, until the other snapshot is gone', async () => {
    await backUp('a', rows('prod', 10, 200));
    const other = await backUp('b', rows('staging', 10, 150));
    const contest = async (backup?: Backup) => (await backUp('a', rows('prod', 10, 210), backup)).contestedBy;
    expect([await contest(), await contest()]).toEqual([other.id, other.id]);
    expect(await contest({ minutesLater: 8 * 24 * 60 })).toBe(other.id);
    await rm(objectPath(`snapshots/${other.id}`));
    expect(await contest()).toBeUndefined();
  });

  it('refers to the new cluster after a confirmation in the store, which does not cover the next change', async () => {
    const prod = await backUp('a', rows('prod', 10, 200));
    await backUp('b', rows('rebuilt', 10, 150));
    await confirmIncidents(test.cluster, [buildNewClusterIncidentId(prod.id)]);
    const confirmed = await backUp('b', rows('rebuilt', 10, 160));
    expect(confirmed.lastUnambiguousId).toBeUndefined();
    expect((await backUp('c', rows('again', 10, 100))).lastUnambiguousId).toBe(confirmed.id);
  });

  it('refers to the new cluster after a confirmation, but not after any length of time', async () => {
    const prod = await backUp('a', rows('prod', 10, 200));
    await backUp('b', rows('rebuilt', 10, 150));
    await confirmIncidents(test.cluster, [buildNewClusterIncidentId(prod.id)]);
    const said = await backUp('b', rows('rebuilt', 10, 160));
    expect([said.lastUnambiguousId, (await latest()).summary.id]).toEqual([undefined, said.id]);
    expect((await backUp('b', rows('rebuilt', 10, 170))).lastUnambiguousId).toBeUndefined();

    const third = await backUp('c', rows('again', 10, 100));
    expect(third.lastUnambiguousId).not.toBe(prod.id);
    for (const end of [110, 120])
      expect(
        (await backUp('c', rows('again', 10, end), { minutesLater: 30 * 24 * 60 })).lastUnambiguousId,
      ).toBe(third.lastUnambiguousId);
  });

  it('becomes ambiguous if the old cluster is backed up again after a confirmation', async () => {
    const prod = await backUp('a', rows('prod', 10, 200));
    await confirmIncidents(test.cluster, [buildNewClusterIncidentId(prod.id)]);
    const rebuilt = await backUp('b', rows('rebuilt', 10, 150));
    expect((await backUp('a', rows('prod', 10, 210))).lastUnambiguousId).toBe(rebuilt.id);
  });

  it('is detected when a cluster restarts empty with the same id after losing its disk', async () => {
    const prod = await backUp('a', rows('prod', 10, 200));
    const empty = await backUp('a', []);
    expect(empty.lastUnambiguousId).toBe(prod.id);
    expect(empty.warnings).toContainEqual(expect.stringMatching(`^etcd lost its data.*${prod.id}`));
  });

  it('is detected when the tables of the first cluster are unreadable', async () => {
    const prod = await backUp('a', rows('prod', 10, 200));
    await rm(objectPath('tables'), { recursive: true });
    expect((await backUp('b', rows('staging', 10, 150))).lastUnambiguousId).toBe(prod.id);
  });

  it('is detected when a clone runs the backup timer of the original', async () => {
    await backUp('a', rows('prod', 10, 200));
    await backUp('clone', [...rows('prod', 10, 200), ...rows('clone', 200, 220)]);
    const original = await backUp('a', rows('prod', 10, 220));
    const clone = await backUp('clone', [...rows('prod', 10, 200), ...rows('clone', 200, 230)]);
    expect([original.lastUnambiguousId, clone.lastUnambiguousId]).toEqual([undefined, original.id]);
    // Each cluster builds on its own previous snapshot.
    expect(clone.rows.new).toBe(10);
    expect((await backUp('a', rows('prod', 10, 225))).lastUnambiguousId).toBeUndefined();
  });
});

describe('a data loss', () => {
  it('is reported with the last readable snapshot if the newest one before the loss is missing', async () => {
    const readable = await backUp('a', rows('prod', 10, 200));
    const missing = await backUp('a', rows('prod', 10, 210));
    await backUp('a', []);
    await rm(objectPath(`snapshots/${missing.id}`));
    const { warnings } = await backUp('a', rows('new', 2, 8));
    expect(warnings).toContainEqual(
      expect.stringMatching(`^etcd lost its data.*etcd-kloset recover ${readable.id} .*--time now`),
    );
    expect(warnings.join()).not.toContain('two clusters');
  });

  it('is assumed after a rollback if the tables are lost', async () => {
    const prod = await backUp('a', rows('prod', 10, 200));
    await rm(objectPath('tables'), { recursive: true });
    const { lastUnambiguousId } = await backUp('a', rows('prod', 10, 110), {
      readClusterRevision: () => Promise.resolve(109),
    });
    expect(lastUnambiguousId).toBe(prod.id);
  });

  it('is detected after a repair has marked the previous snapshot as incomplete', async () => {
    const prod = await backUp('a', rows('prod', 10, 200));
    await rm(objectPath('chunks'), { recursive: true });
    await repair(await planRepair(test.cluster.store, createOwnerRing(test.bundle), {}), {});
    expect(await readdir(objectPath('incomplete'))).toEqual([prod.id]);
    expect((await backUp('a', rows('new', 10, 150))).lastUnambiguousId).toBe(prod.id);
  });

  it.each([
    ['stays open after most of the first writes were repeated', rows('prod', 10, 25), true],
    ['stays open if other writes follow those', [...rows('prod', 10, 25), ...rows('new', 25, 40)], true],
    ['ends with a restore to an earlier revision that has a bump', [...rows('prod', 10, 25), BUMP], false],
  ])('%s', async (_, writes, isOpen) => {
    const prod = await backUp('a', rows('prod', 10, 30));
    await backUp('a', []);
    expect((await backUp('a', writes)).lastUnambiguousId).toBe(isOpen ? prod.id : undefined);
  });

  it('is not accepted by the second backup after a week without any', async () => {
    const prod = await backUp('a', rows('prod', 10, 200));
    await backUp('a', rows('new', 2, 8), { minutesLater: 8 * 24 * 60 });
    expect((await backUp('a', rows('new', 2, 9))).lastUnambiguousId).toBe(prod.id);
  });

  it.each([0, 10])(
    'is detected if only the row of a revision bump is left, with %i new rows',
    async (count) => {
      const prod = await backUp('a', [BUMP, ...rows('prod', 1001, 1020)]);
      expect((await backUp('a', [BUMP, ...rows('new', 1001, 1001 + count)])).lastUnambiguousId).toBe(prod.id);
    },
  );

  it('is named as a possible cause if no snapshot from before the loss can be read', async () => {
    const prod = await backUp('a', rows('prod', 10, 200));
    await backUp('a', []);
    await rm(objectPath(`snapshots/${prod.id}`));
    expect((await backUp('a', rows('new', 2, 8))).warnings.join()).toContain(
      'or etcd may have lost its data',
    );
    await expect(latest()).rejects.toThrow('or etcd may have lost its data');
  });

  it('is not cleared by a new cluster id while the tables from before the loss are unreadable', async () => {
    const prod = await loseDataAndTables();
    expect((await backUp('b', rows('new', 5, 30), ON_PROD_HOST)).lastUnambiguousId).toBe(prod.id);
    await expect(latest()).rejects.toMatchObject({ code: 'snapshot.ambiguous' });
  });

  it('is cleared by a restore on the same host under a new cluster id while those tables are unreadable', async () => {
    await loseDataAndTables();
    expect((await backUp('b', rows('prod', 10, 205), ON_PROD_HOST)).lastUnambiguousId).toBeUndefined();
  });

  it('is not cleared by a cluster on other hosts while those tables are unreadable', async () => {
    const prod = await loseDataAndTables();
    expect((await backUp('b', rows('staging', 10, 150))).lastUnambiguousId).toBe(prod.id);
  });
});

describe('a name stays unambiguous', () => {
  it('after a recorded restore under a new id, even from an old snapshot', async () => {
    const old = await backUp('a', rows('prod', 10, 200));
    await backUp('a', rows('prod', 10, 900));
    await recordRestore(old);
    const restored = [...rows('prod', 10, 200), ...rows('new', 1_000_000, 1_000_100)];
    expect((await backUp('restored', restored)).lastUnambiguousId).toBeUndefined();
    // It also stays unambiguous after the restore is undone.
    expect((await backUp('a', rows('prod', 10, 901))).lastUnambiguousId).toBeUndefined();
  });

  it('after another cluster was backed up by mistake and the right one was then restored', async () => {
    await backUp('a', rows('prod', 10, 200));
    await backUp('b', rows('staging', 10, 150));
    expect((await backUp('restored', rows('prod', 10, 205))).lastUnambiguousId).toBeUndefined();
  });

  it('after the cluster lost its data and was restored by hand with the same id', async () => {
    await backUp('a', rows('prod', 10, 200));
    await backUp('a', []);
    expect((await backUp('a', rows('prod', 10, 205))).lastUnambiguousId).toBeUndefined();
  });

  it.each([
    ['a data loss and a restore', 'a'],
    ['a backup of another cluster', 'b'],
  ])('after %s, although the record of the last snapshot before it is missing', async (_, clusterId) => {
    await backUp('a', rows('prod', 10, 200));
    const missing = await backUp('a', rows('prod', 10, 210));
    expect((await backUp(clusterId, rows('other', 5, 20))).lastUnambiguousId).toBe(missing.id);
    await rm(objectPath(`snapshots/${missing.id}`));
    expect((await backUp('a', rows('prod', 10, 215))).lastUnambiguousId).toBeUndefined();
  });

  it('when all its rows have been rewritten and compacted since', async () => {
    // The test file is compacted up to revision 4.
    await backUp('a', rows('prod', 2, 4));
    expect((await backUp('a', rows('prod', 10, 20))).lastUnambiguousId).toBeUndefined();
  });
});

it('an etcd that is empty again under its first id has lost its data, although the last snapshot with that id was empty', async () => {
  const atRevision = (revision: number): Backup => ({
    ...ON_PROD_HOST,
    compactRevision: 0,
    readClusterRevision: () => Promise.resolve(revision),
  });
  const empty = await backUp('a', [], atRevision(1));
  await recordRestore(empty);
  const restored = await backUp('restored', [BUMP, ...rows('prod', 1001, 1010)], {
    ...atRevision(1009),
    compactRevision: 1005,
  });
  expect(restored.restoredFrom).toBe(empty.id);
  expect((await backUp('a', [], atRevision(1))).lastUnambiguousId).toBe(restored.id);
});
