import { readdir, rm } from 'node:fs/promises';
import path from 'node:path';
import {
  createOwnerRing,
  findKeyLosses,
  planRepair,
  repair,
  type SnapshotSummary,
  confirmIncidents,
  buildNewClusterIncidentId,
  recordAccess,
} from '@etcd-kloset/kloset';
import { openSnapshot } from '@etcd-kloset/restore';
import {
  bindStorageMethods,
  buildBboltFile,
  encodeRow,
  makeTestStore,
  OTHER_BUCKETS,
  ScratchFolder,
  type TestStore,
  type Write,
} from '@etcd-kloset/snapshot-io/testing';
import { WorkerThreads } from '@etcd-kloset/snapshot-io';
import { commitDraft } from '../5-commit/commit-draft.ts';
import { draftFile, FACTS, STARTED_AT } from '../spec-support/drafted-file.ts';
import { createLocalSink } from './chunk-sink.ts';

let scratch: ScratchFolder;
let threads: WorkerThreads;
let test: TestStore;
let minute: number;
beforeAll(() => {
  scratch = new ScratchFolder();
  threads = new WorkerThreads(1);
});
beforeEach(async () => {
  test = await makeTestStore();
  minute = 0;
});
afterEach(() => test.remove());
afterAll(async () => {
  await threads.close();
  scratch.remove();
});

const rows = (name: string, from: number, to: number): Write[] =>
  Array.from({ length: to - from }, (_, i) => ({
    main: from + i,
    key: `/${name}/${from + i}`,
    value: 'v'.repeat(50),
  }));

/** The row that a restore with a revision bump leaves. It has no value at all. */
const BUMP: Write = { main: 1000, key: '', value: '' };

function buildFile(writes: readonly Write[], compactRevision?: number): Buffer {
  const key = writes.map((each) =>
    each === BUMP ? ([encodeRow(each)[0], Buffer.alloc(0)] as const) : encodeRow(each),
  );
  const meta = OTHER_BUCKETS['meta']!.map(([name, value]) =>
    compactRevision !== undefined && String(name).endsWith('CompactRev')
      ? ([name, encodeRow({ main: compactRevision, key: '', value: '' })[0]] as const)
      : ([name, value] as const),
  );
  return buildBboltFile({ ...OTHER_BUCKETS, meta, key });
}

interface Backup {
  readonly minutesLater?: number;
  readonly compactRevision?: number;
  /** Omits the count of keys, as releases up to 0.3 did. */
  readonly isOldRelease?: boolean;
  /** Makes it a backup of a live cluster, which detects rollbacks. */
  readonly readClusterRevision?: () => Promise<number>;
  readonly members?: SnapshotSummary['etcd']['members'];
}

const ON_PROD_HOST: Backup = {
  members: [{ id: '1', name: 'cp1', peerUrls: ['https://cp1:2380'], learner: false }],
};

/** Stores a snapshot under the name `prod`, from an etcd cluster with the given id. */
async function backUp(
  clusterId: string,
  writes: readonly Write[],
  { isOldRelease, minutesLater = 10, members = [], readClusterRevision, compactRevision }: Backup = {},
): Promise<SnapshotSummary> {
  minute += minutesLater;
  const time = new Date(STARTED_AT.getTime() + minute * 60_000);
  const now = (): Date => time;
  const storage = { ...bindStorageMethods(test.storage), now: () => Promise.resolve(time) };
  const cluster = { ...test.cluster, store: { ...test.cluster.store, storage } };
  const warnings: string[] = [];
  const sink = createLocalSink(cluster, threads);
  const { draft, loadTable } = await draftFile(cluster, scratch, buildFile(writes, compactRevision), sink, {
    startedAt: time,
    readClusterRevision,
    warnings,
    warn: (each) => warnings.push(each),
    facts: { ...FACTS, time, etcd: { ...FACTS.etcd, clusterId, members } },
  });
  const summary = isOldRelease === true ? { ...draft.summary, keys: undefined } : draft.summary;
  return commitDraft(cluster, { ...draft, summary }, (sequence) => sink.findStoredChunk(sequence), {
    now,
    loadTable,
  });
}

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

const recordRestore = ({ id, revision }: SnapshotSummary) =>
  recordAccess(
    test.cluster,
    { action: 'restore', detail: '', snapshot: id, revision },
    { warn: () => undefined },
  );

describe('a rollback to before the last snapshot', () => {
  it.each([true, false])('needs a confirmation unless its restore was recorded: %s', async (isRecorded) => {
    const old = await backUp('a', rows('prod', 10, 200));
    const last = await backUp('a', rows('prod', 10, 900));
    if (isRecorded) await recordRestore(old);
    const restored = await backUp('a', [...rows('prod', 10, 200), ...rows('new', 200, 210)], {
      readClusterRevision: () => Promise.resolve(209),
    });
    expect([restored.lastUnambiguousId, restored.restoredFrom]).toEqual(
      isRecorded ? [undefined, old.id] : [last.id, undefined],
    );
  });

  it('is not confused with a data loss by the record of an unrelated restore', async () => {
    const last = await backUp('a', rows('prod', 10, 200));
    await recordRestore(last);
    expect((await backUp('a', rows('new', 10, 300))).lastUnambiguousId).toBe(last.id);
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

  it.each([
    ['after a recovery has ended the leases of all keys', 1n, [BUMP], false],
    ['only if that recovery was recorded', 0n, [BUMP], true],
    ['only if a revision bump shows that recovery', 1n, [], true],
  ])('%s', async (_, lease, writes, isLoss) => {
    const live = (revision: number): Backup => ({
      ...ON_PROD_HOST,
      readClusterRevision: () => Promise.resolve(revision),
    });
    const locks = await backUp(
      'a',
      rows('lock', 10, 12).map((each) => ({ ...each, lease })),
      live(11),
    );
    if (lease !== 0n) await recordRestore(locks);
    const { lastUnambiguousId } = await backUp('restored', writes, live(writes[0]?.main ?? 1));
    expect(lastUnambiguousId).toBe(isLoss ? locks.id : undefined);
  });

  it.each([
    [
      'after a recovery whose rows have been rewritten and compacted since',
      rows('prod', 1001, 1003),
      1002,
      false,
    ],
    ['only if the restored keys can have gone, unlike after a restore of an empty snapshot', [], 1000, true],
    ['only if the restored keys can have gone, even after new writes', rows('new', 1001, 1003), 1000, true],
  ])('%s', async (_, writes, compactRevision, isLoss) => {
    const prod = await backUp('a', rows('prod', 10, 12), { readClusterRevision: () => Promise.resolve(11) });
    await recordRestore(prod);
    const { lastUnambiguousId } = await backUp('restored', [BUMP, ...writes], {
      compactRevision,
      readClusterRevision: () => Promise.resolve(1000 + writes.length),
    });
    expect(lastUnambiguousId).toBe(isLoss ? prod.id : undefined);
  });

  it('when all its rows have been rewritten and compacted since', async () => {
    // The test file is compacted up to revision 4.
    await backUp('a', rows('prod', 2, 4));
    expect((await backUp('a', rows('prod', 10, 20))).lastUnambiguousId).toBeUndefined();
  });
});

describe.each([false, true])(
  'the identity of a cluster (last backed up by release 0.3: %s)',
  (isOldRelease) => {
    const systemNamespace = (main: number, digit: number): Write => ({
      main,
      key: '/registry/namespaces/kube-system',
      value: `k8s\0\n\vkube-system*$${String(digit).repeat(8)}-0000-4000-8000-000000000000`,
    });
    const versions = (from: number, to: number): Write[] =>
      rows('', from, to).map((each) => ({ ...each, key: '/counter' }));

    it('changes with the UID of kube-system, even if all other keys and the cluster id are equal', async () => {
      const prod = await backUp('a', [...rows('same', 10, 200), systemNamespace(200, 1)], { isOldRelease });
      expect((await backUp('a', [...rows('same', 10, 200), systemNamespace(200, 2)])).lastUnambiguousId).toBe(
        prod.id,
      );
    });

    it('survives a restore onto other hosts that keeps only kube-system', async () => {
      const old = await backUp('a', [systemNamespace(9, 1)], { isOldRelease });
      await backUp('a', [systemNamespace(9, 1), ...rows('prod', 10, 900)], { isOldRelease });
      // Releases up to 0.3 recorded no UID.
      if (isOldRelease) await recordRestore(old);
      expect(
        (await backUp('b', [systemNamespace(9, 1), ...rows('new', 10, 50)])).lastUnambiguousId,
      ).toBeUndefined();
    });

    it.each(['a', 'b'])(
      'survives a revision bump that removes nearly all rows, under the cluster id %s',
      async (id) => {
        const before = await backUp('a', [...rows('prod', 10, 15), ...versions(15, 999)], { isOldRelease });
        const after = await backUp(id, [...rows('prod', 10, 15), BUMP, ...versions(1001, 1002)]);
        expect([after.lastUnambiguousId, after.keys?.live, findKeyLosses([before, after])]).toEqual([
          undefined,
          6,
          [],
        ]);
      },
    );

    it.each([
      ['an empty etcd', 'a', []],
      ['a new installation with the same first writes', 'a', rows('init', 10, 20)],
      [
        'another cluster with the same first writes',
        'b',
        [...rows('init', 10, 20), ...rows('other', 20, 70)],
      ],
    ])('is not that of %s', async (_, id, writes) => {
      const prod = await backUp('a', [...rows('init', 10, 20), ...rows('prod', 20, 70)], { isOldRelease });
      expect((await backUp(id, writes)).lastUnambiguousId).toBe(prod.id);
    });

    it.each([0, 6])(
      'stays after a restore to six keys, and only the %i keys deleted since count as a deletion',
      async (count) => {
        const restored = rows('prod', 10, 16);
        const deletions = restored
          .slice(0, count)
          .map(({ key }, sub): Write => ({ main: 1002, sub, key, value: undefined }));
        const before = await backUp('a', rows('prod', 10, 99), {
          isOldRelease,
          readClusterRevision: () => Promise.resolve(98),
        });
        const after = await backUp('a', [...restored, BUMP, ...versions(1001, 1002), ...deletions], {
          readClusterRevision: () => Promise.resolve(1002),
        });
        expect(after.lastUnambiguousId).toBeUndefined();
        expect(findKeyLosses([before, after]).filter(({ isDeletion }) => isDeletion)).toMatchObject(
          count > 0 ? [{ keysBefore: 6, keysAfter: 1, before: { revision: 1000 } }] : [],
        );
      },
    );

    it.each([3, 4, 6])(
      'stays after %i of six keys were deleted, and the loss of most is found',
      async (count) => {
        const writes = [...rows('prod', 10, 15), ...versions(15, 900)];
        const deletions = writes
          .slice(0, count)
          .map(({ key }, sub): Write => ({ main: 900, sub, key, value: undefined }));
        const readClusterRevision = () => Promise.resolve(900);
        const before = await backUp('a', writes, { isOldRelease, readClusterRevision });
        const after = await backUp('a', [...writes, ...deletions], { readClusterRevision });
        expect(after.lastUnambiguousId).toBeUndefined();
        expect(findKeyLosses([before, after])).toMatchObject(
          count > 3 ? [{ keysBefore: 6, keysAfter: 6 - count, isDeletion: true }] : [],
        );
      },
    );
  },
);

it('a large database has an exact count of live keys, and an estimate of those without a lease', async () => {
  const { keys } = await backUp(
    'a',
    rows('prod', 10, 20_010).map((each) => ({ ...each, lease: BigInt(each.main % 2) })),
  );
  expect(keys?.live).toBe(20_000);
  expect(keys!.durable / 20_000).toBeCloseTo(0.5, 1);
});
