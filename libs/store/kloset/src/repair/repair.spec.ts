import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { openStorage, type Storage } from '@etcd-kloset/storage';
import { checkStore } from '../check/check-store.ts';
import { damageObject, flipBit } from '../check/testing/damage.ts';
import { type PlainRow, sampleRows } from '../check/testing/plain-rows.ts';
import { putSnapshot, type SnapshotParts } from '../check/testing/put-snapshot.ts';
import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { chunkName, clusterConfigObjectName, snapshotRecordName, tableName } from '../format/object-names.ts';
import { createCredentialRing, issueMaintenanceCredential } from '../keys/credential.ts';
import { listClusterObjects } from '../cluster/cluster-folder.ts';
import { decryptLostEtcdKeyNames, readIncompleteMarker } from '../damage/snapshot-losses.ts';
import { readMarker } from '../markers/markers.ts';
import { pruneForgotten } from '../testing/prune-forgotten.ts';
import { findSnapshot, readSnapshotWithRepairs } from '../snapshots/snapshots.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';
import { createMemoryStorage } from '../testing/memory-storage.ts';
import { planRepair } from './plan-repair.ts';
import { type RepairOptions, type RepairResult } from './repair-types.ts';
import { repair } from './repair.ts';
import { type Store } from '../store/store.ts';

let test: TestStore;

let first: SnapshotParts;

let second: SnapshotParts;

let copies: { readonly store: Store; readonly remove: () => Promise<void> } | undefined;

const hour = (number: number): Date => new Date(Date.UTC(2026, 0, 1, number));

const base = sampleRows(2, 20);

beforeEach(async () => {
  test = await makeTestStore();
  first = await putSnapshot(test, { cluster: 'prod', chunks: [base, sampleRows(22, 20)], time: hour(0) });
  second = await putSnapshot(test, {
    cluster: 'prod',
    chunks: [sampleRows(42, 9)],
    kept: first,
    time: hour(1),
  });
});

afterEach(async () => {
  await test.remove();
  await copies?.remove();
  copies = undefined;
});

const chunk = ({ cluster, map }: SnapshotParts, at = 0): string =>
  chunkName(cluster.id, map.rowChunks[at]!.digest);

const table = ({ cluster, map }: SnapshotParts): string => tableName(cluster.id, map.tables[0]!.digest);

const record = ({ cluster, summary }: SnapshotParts): string => snapshotRecordName(cluster.id, summary.id);

const gone = (): undefined => undefined;

const flipped = (bytes: Buffer): Buffer => flipBit(bytes, bytes.length - 20);

async function copyOfStore(): Promise<Store> {
  const folder = await mkdtemp(path.join(tmpdir(), 'kloset-copies-'));
  await cp(test.folder, folder, { recursive: true });
  const storage = await openStorage(folder);
  const remove = async (): Promise<void> => {
    await storage.close();
    await rm(folder, { recursive: true });
  };
  copies = { store: { ...test.store, storage }, remove };
  return copies.store;
}

async function runRepair(
  options: RepairOptions = {},
): Promise<RepairResult & { readonly left: readonly string[] }> {
  const plan = await planRepair(test.store, test.ring, options);
  return { ...(await repair(plan, options)), left: plan.left.map(({ object }) => object) };
}

const steps = ({ done, failed }: RepairResult): string[] => {
  expect(failed).toEqual([]);
  return done.map((step) => `${step.do} ${step.object}`);
};

const isIntact = async (): Promise<boolean> => {
  const { sound, problems } = await checkStore(test, { ring: test.ring, readData: true, note: false });
  expect(problems).toEqual([]);
  return sound;
};

describe('a repair from another store', () => {
  it('restores damaged and missing objects, and removes their damage notes', async () => {
    const from = await copyOfStore();
    const config = clusterConfigObjectName(first.cluster.id, 1);
    await damageObject(test.folder, chunk(first), flipped);
    await damageObject(test.folder, chunk(second, 2), gone);
    await damageObject(test.folder, table(first), (bytes) => bytes.subarray(9));
    await damageObject(test.folder, record(second), flipped);
    await damageObject(test.folder, config, flipped);
    await checkStore(test, { ring: test.ring });
    const putBack = (...names: string[]): string[] => names.map((name) => `put back ${name}`).sort();
    expect(steps(await runRepair({ from })).sort()).toEqual(
      putBack(chunk(first), table(first), record(second), config),
    );
    // The missing chunk is noticed only now that the record that needs it is readable.
    expect(steps(await runRepair({ from }))).toEqual(putBack(chunk(second, 2)));
    expect(await isIntact()).toBe(true);
    expect((await listClusterObjects(first.cluster)).notes).toEqual([]);
    expect(steps(await runRepair({ from }))).toEqual([]);
  });

  it('is not needed for deleted objects with an older version, but overwritten ones are left alone', async () => {
    await test.remove();
    const versioned = await makeTestStore(() => createMemoryStorage());
    test = versioned;
    first = await putSnapshot(test, { cluster: 'prod', chunks: [base, sampleRows(22, 20)], time: hour(0) });
    for (const name of [chunk(first), table(first), record(first)]) versioned.storage.hide(name);
    versioned.storage.overwrite(chunk(first, 1), Buffer.from('junk'));
    const { done, left } = await runRepair();
    expect(done.map(({ object }) => object).sort()).toEqual(
      [chunk(first), table(first), record(first)].sort(),
    );
    expect(left).toEqual([chunk(first, 1)]);
    const { problems, incomplete } = await checkStore(test, { ring: test.ring });
    expect([problems.map(({ problem }) => problem), incomplete]).toEqual([['overwritten'], []]);
  });

  it('deletes nothing without an intact copy, and rejects a store with other keys', async () => {
    const from = await copyOfStore();
    for (const folder of [test.folder, from.storage.url.slice('file://'.length)]) {
      await damageObject(folder, record(first), flipped);
    }
    const { done, left } = await runRepair({ from });
    expect([done, left]).toEqual([[], [record(first)]]);
    const other = await makeTestStore();
    expect(await captureErrorCode(() => planRepair(test.store, test.ring, { from: other.store }))).toBe(
      'key.wrong-store',
    );
    await other.remove();
  });
});

describe('a lost table', () => {
  it('is rebuilt from its chunks, and readers use the replacement', async () => {
    await damageObject(test.folder, table(first), gone);
    expect((await checkStore(test)).sound).toBe(false);
    expect(steps(await runRepair())).toEqual([`make table ${table(first)}`]);
    expect(await isIntact()).toBe(true);
    expect(await checkStore(test)).toMatchObject({ sound: true, orphans: { count: 0 } });
    const found = await readSnapshotWithRepairs(await findSnapshot(test.store, test.ring, 'latest'));
    expect(found.snapshotMap.tables.map(({ digest }) => digest)).not.toContain(first.map.tables[0]!.digest);
    expect(found.snapshotMap.rowChunks).toHaveLength(3);
  });

  it('is rebuilt again if its replacement is lost too', async () => {
    await damageObject(test.folder, table(first), gone);
    await runRepair();
    const { snapshotMap } = await readSnapshotWithRepairs(
      await findSnapshot(test.store, test.ring, first.summary.id),
    );
    await damageObject(test.folder, tableName(first.cluster.id, snapshotMap.tables[0]!.digest), flipped);
    await checkStore(test, { ring: test.ring });
    await runRepair();
    expect(await isIntact()).toBe(true);
  });
});

describe('a lost chunk without a copy', () => {
  const lose = async (how: (bytes: Buffer) => Buffer | undefined, at = 0): Promise<void> => {
    await damageObject(test.folder, chunk(first, at), how);
    await checkStore(test, { ring: test.ring });
  };

  it('makes its snapshots incomplete, with key names for the owner only, and later checks pass', async () => {
    await lose(flipped);
    expect(steps(await runRepair()).sort()).toEqual(
      [first, second].map((each) => `mark incomplete ${record(each)}`),
    );
    expect(await checkStore(test, { ring: test.ring })).toMatchObject({
      sound: true,
      incomplete: [{ snapshot: first.summary.id }, { snapshot: second.summary.id }],
    });
    const loss = (await readIncompleteMarker(first.cluster, first.summary.id))!;
    expect(loss).toMatchObject({ rows: 20, ofRows: 40, buckets: false, files: [], keys: 5 });
    const names = decryptLostEtcdKeyNames(first.cluster, first.summary.id, loss).map((key) =>
      Buffer.from(key).toString(),
    );
    expect(names.sort()).toEqual([0, 1, 2, 3, 4].map((pod) => `/registry/pods/${pod}`));
    const maintenanceCluster = {
      ...first.cluster,
      ring: createCredentialRing(issueMaintenanceCredential(test.bundle)),
    };
    expect(
      JSON.stringify(await readMarker(maintenanceCluster, 'incomplete', first.summary.id)),
    ).not.toContain('registry');
    expect(
      await captureErrorCode(() => decryptLostEtcdKeyNames(maintenanceCluster, first.summary.id, loss)),
    ).toBe('key.needs-owner');
    expect(steps(await runRepair())).toEqual([]);
  });

  it('excludes its snapshots from latest, and they are readable only if the loss is allowed', async () => {
    await lose(gone, 0);
    await runRepair();
    expect(await captureErrorCode(() => findSnapshot(test.store, test.ring, 'latest'))).toBe('snapshot.none');
    const whole = await putSnapshot(test, { cluster: 'prod', chunks: [sampleRows(2, 3)], time: hour(0.5) });
    const latest = await findSnapshot(test.store, test.ring, 'latest');
    expect(latest).toMatchObject({
      id: whole.summary.id,
      doubt: expect.stringContaining('20 of 49 rows') as string,
    });
    const found = await findSnapshot(test.store, test.ring, second.summary.id);
    expect(await captureErrorCode(() => readSnapshotWithRepairs(found))).toBe('snapshot.incomplete');
    expect((await readSnapshotWithRepairs(found, true)).snapshotMap.rowChunks).toHaveLength(2);
  });

  it('is rebuilt from rows that a later backup stored, which completes the snapshots', async () => {
    await lose(gone);
    await runRepair();
    await putSnapshot(test, { cluster: 'prod', chunks: [base.slice(0, 12), base.slice(12)], time: hour(2) });
    const done = steps(await runRepair());
    expect(done).toContain(`make chunk ${chunk(first)}`);
    expect(await isIntact()).toBe(true);
    expect((await listClusterObjects(first.cluster)).markers.incomplete).toEqual([]);
    const found = await readSnapshotWithRepairs(await findSnapshot(test.store, test.ring, first.summary.id));
    expect(found.loss).toBeUndefined();
  });

  it('is partly rebuilt if some rows exist nowhere else', async () => {
    await lose(flipped);
    const kept: PlainRow[] = base.filter((_, row) => row !== 3 && row !== 17);
    await putSnapshot(test, { cluster: 'prod', chunks: [kept], time: hour(2) });
    await runRepair();
    expect(await readIncompleteMarker(first.cluster, first.summary.id)).toMatchObject({
      objects: [],
      rows: 2,
      ofRows: 40,
      keys: 2,
    });
    expect(await isIntact()).toBe(true);
    const found = await findSnapshot(test.store, test.ring, first.summary.id);
    const { snapshotMap } = await readSnapshotWithRepairs(found, true);
    expect(snapshotMap.rowChunks.map(({ rows }) => rows)).toEqual([18, 20]);
    expect(steps(await runRepair())).toEqual([]);
  });

  it('does not affect the other chunks of its table if that table is lost too', async () => {
    await damageObject(test.folder, table(first), gone);
    await damageObject(test.folder, chunk(first), gone);
    await runRepair();
    expect(await isIntact()).toBe(true);
    expect(await readIncompleteMarker(first.cluster, first.summary.id)).toMatchObject({
      rows: 20,
      ofRows: 40,
    });
  });
});

describe('a corrupt chunk that is still in the store', () => {
  const corruptAndCheck = async (...names: string[]): Promise<void> => {
    for (const name of names) await damageObject(test.folder, name, flipped);
    await checkStore(test, { ring: test.ring });
  };
  const backUp = (rows: PlainRow[]): Promise<SnapshotParts> =>
    putSnapshot(test, { cluster: 'prod', chunks: [rows], time: hour(2) });

  it('is not used to rebuild its own lost replacement', async () => {
    await corruptAndCheck(chunk(first));
    const later = await backUp(base);
    await runRepair();
    const { snapshotMap } = await readSnapshotWithRepairs(
      await findSnapshot(test.store, test.ring, first.summary.id),
    );
    await corruptAndCheck(chunk({ ...first, map: snapshotMap }), chunk(later));
    expect(steps(await runRepair())).toEqual(
      [first, second, later].map((each) => `mark incomplete ${record(each)}`),
    );
    expect(await isIntact()).toBe(true);
    expect(steps(await runRepair())).toEqual([]);
  });

  it('is not used to rebuild another chunk, even if no snapshot needs it', async () => {
    const later = await backUp(base);
    await test.storage.delete(record(later));
    await corruptAndCheck(chunk(first), chunk(later));
    expect(steps(await runRepair())).toEqual([
      `remove ${chunk(later)}`,
      ...[first, second].map((each) => `mark incomplete ${record(each)}`),
    ]);
  });

  it.each([
    ['rebuilt', base],
    ['partly rebuilt', base.slice(5)],
    ['recorded as lost', sampleRows(60, 3)],
  ])('is not reported again while it is pending deletion, if it was %s', async (_, laterRows) => {
    await corruptAndCheck(chunk(first));
    await backUp(laterRows);
    await runRepair();
    for (const snapshot of [first, second]) await test.storage.delete(record(snapshot));
    await pruneForgotten(test.store, test.ring);
    expect(await test.storage.stat(chunk(first))).toBeDefined();
    expect(await isIntact()).toBe(true);
    expect(await runRepair()).toMatchObject({ failed: [], left: [] });

    await test.storage.delete(chunk(first));
    await pruneForgotten(test.store, test.ring);
    expect((await listClusterObjects(first.cluster)).markers.replaced).toEqual([]);
  });
});

describe('data that was recorded as lost', () => {
  const kept: PlainRow[] = base.filter((_, row) => row !== 3 && row !== 17);
  const lossOfFirst = async () =>
    (await readSnapshotWithRepairs(await findSnapshot(test.store, test.ring, first.summary.id), true)).loss;

  it.each([
    ['all rows', gone, []],
    ['all rows', flipped, []],
    ['some rows', gone, kept],
    ['some rows', flipped, kept],
    ['some rows', () => Buffer.alloc(0), kept],
  ])('is restored from another store that has it, after %s were lost', async (_, how, storedAgain) => {
    const from = await copyOfStore();
    await damageObject(test.folder, chunk(first), how);
    await checkStore(test, { ring: test.ring });
    if (storedAgain.length > 0)
      await putSnapshot(test, { cluster: 'prod', chunks: [storedAgain], time: hour(2) });
    await runRepair();
    expect(await lossOfFirst()).toMatchObject({ rows: 20 - storedAgain.length });
    expect(steps(await runRepair({ from }))).toEqual([
      `put back ${chunk(first)}`,
      ...[first, second].map((each) => `mark whole ${record(each)}`),
    ]);
    expect(await lossOfFirst()).toBeUndefined();
    expect(await checkStore(test, { ring: test.ring, readData: true })).toMatchObject({
      sound: true,
      incomplete: [],
    });
    expect(steps(await runRepair({ from, readAll: true }))).toEqual([]);
  });

  it('is recovered row by row as backups store the rows again', async () => {
    await damageObject(test.folder, chunk(first), gone);
    await putSnapshot(test, { cluster: 'prod', chunks: [kept], time: hour(2) });
    await runRepair();
    await putSnapshot(test, { cluster: 'prod', chunks: [[base[3]!]], time: hour(3) });
    expect(steps(await runRepair())).toContain(`make chunk ${chunk(first)}`);
    expect(await lossOfFirst()).toMatchObject({ rows: 1 });
    await putSnapshot(test, { cluster: 'prod', chunks: [[base[17]!]], time: hour(4) });
    await runRepair();
    expect(await lossOfFirst()).toBeUndefined();
    expect(await isIntact()).toBe(true);
  });

  it.each([0, 1])(
    'is added to a table that was rebuilt without it, once it is back: section %i',
    async (at) => {
      const undoDamage = await damageObject(test.folder, chunk(first, at), gone);
      await putSnapshot(test, { cluster: 'prod', chunks: [kept], time: hour(2) });
      await runRepair();
      await damageObject(test.folder, table(first), gone);
      await runRepair();
      expect(await isIntact()).toBe(true);
      await undoDamage();
      expect(steps(await runRepair())).toContain(`make table ${table(first)}`);
      expect(await lossOfFirst()).toBeUndefined();
      expect(await isIntact()).toBe(true);
      expect(steps(await runRepair())).toEqual([]);
    },
  );

  it('is recomputed if the partial replacement is lost too', async () => {
    await damageObject(test.folder, chunk(first), gone);
    const again = await putSnapshot(test, { cluster: 'prod', chunks: [kept], time: hour(2) });
    await runRepair();
    const { snapshotMap } = await readSnapshotWithRepairs(
      await findSnapshot(test.store, test.ring, first.summary.id),
      true,
    );
    await damageObject(test.folder, chunkName(first.cluster.id, snapshotMap.rowChunks[0]!.digest), gone);
    await damageObject(test.folder, chunk(again), gone);
    await runRepair();
    expect(await lossOfFirst()).toMatchObject({ rows: 20, ofRows: 40 });
    expect(await isIntact()).toBe(true);
    expect(steps(await runRepair())).toEqual([]);
  });
});

it('a repair that crashed after any of its writes is completed by the next ones', async () => {
  class Crash extends Error {}
  // `npm run test:fuzz` crashes after every write, and `npm test` after every third.
  const { randomTimes } = globalThis as { randomTimes?: number };
  let hasDied = true;
  for (let writes = 0; hasDied; writes += randomTimes === undefined ? 3 : 1) {
    await test.remove();
    test = await makeTestStore();
    first = await putSnapshot(test, { cluster: 'prod', chunks: [base], time: hour(0) });
    second = await putSnapshot(test, {
      cluster: 'prod',
      chunks: [sampleRows(22, 20)],
      kept: first,
      time: hour(1),
    });
    await damageObject(test.folder, table(first), gone);
    await damageObject(test.folder, chunk(second, 1), flipped);
    await checkStore(test, { ring: test.ring });
    await putSnapshot(test, { cluster: 'prod', chunks: [sampleRows(30, 40)], time: hour(2) });

    let left = writes;
    const unlessDead = <Result>(write: () => Promise<Result>): Promise<Result> =>
      left-- > 0 ? write() : Promise.reject(new Crash());
    const storage: Storage = {
      ...test.storage,
      put: (...args) => unlessDead(() => test.storage.put(...args)),
      delete: (...args) => unlessDead(() => test.storage.delete(...args)),
    };
    const plan = await planRepair({ ...test.store, storage }, test.ring);
    hasDied = await repair(plan).then(
      () => false,
      (error: unknown) => error instanceof Crash,
    );
    let again = 0;
    while (steps(await runRepair()).length > 0) again++;
    expect(again).toBeLessThan(4);
    expect(await isIntact()).toBe(true);
    expect(await readIncompleteMarker(second.cluster, second.summary.id)).toMatchObject({
      objects: [],
      rows: 8,
    });
  }
});
