import { putSegment, type SnapshotSummary } from '@etcd-kloset/kloset';
import { encodeRow, type Write } from '@etcd-kloset/snapshot-io/testing';
import {
  backUp,
  BUMP,
  ON_PROD_HOST,
  recordRestore,
  rows,
  test,
  useEmptyStore,
} from '../spec-support/named-backups.ts';

useEmptyStore();

const CENTURY_MINUTES = 100 * 365 * 24 * 60;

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

  it('finds its recorded restore although the last snapshot is dated in the future', async () => {
    const old = await backUp('a', rows('prod', 10, 200));
    await backUp('a', rows('prod', 10, 900), { minutesLater: CENTURY_MINUTES });
    await recordRestore(old);
    const restored = await backUp('a', rows('prod', 10, 200), {
      minutesLater: 10 - CENTURY_MINUTES,
      readClusterRevision: () => Promise.resolve(199),
    });
    expect([restored.lastUnambiguousId, restored.restoredFrom]).toEqual([undefined, old.id]);
  });

  it('is not confused with a data loss by the record of an unrelated restore', async () => {
    const last = await backUp('a', rows('prod', 10, 200));
    await recordRestore(last);
    expect((await backUp('a', rows('new', 10, 300))).lastUnambiguousId).toBe(last.id);
  });
});

describe.each([1, 100])(
  'a rollback that keeps all rows of the last snapshot (%i keys in each later transaction)',
  (size) => {
    const START_UP = rows('config', 2, 5);
    const ORDERS = rows('orders', 5, 105).map(({ key }, index) => ({
      main: 5 + Math.floor(index / size),
      sub: index % size,
      key,
      value: 'order',
    }));
    const backUpLive = (writes: readonly Write[], clusterId = 'a'): Promise<SnapshotSummary> =>
      backUp(clusterId, writes, {
        ...ON_PROD_HOST,
        compactRevision: 0,
        readClusterRevision: () => Promise.resolve(writes.at(-1)!.main),
      });

    let first: SnapshotSummary;
    function putWrites(after: number, writes: readonly Write[]): Promise<string> {
      const seenAt = Date.parse(first.time) + 60_000 + after;
      const times = { times: [], connectedAt: seenAt, seenAt, upToDateAt: seenAt };
      const segment = { etcdCluster: 'a', timeline: 1, after, to: writes.at(-1)!.main, ...times };
      const encoded = writes.map((each) => Buffer.concat(encodeRow(each)));
      const rawRows = {
        bytes: Buffer.concat(encoded),
        lengths: Uint32Array.from(encoded, ({ length }) => length),
        tombstones: new Uint8Array(writes.length),
      };
      return putSegment(test.cluster, segment, rawRows, new Date(seenAt));
    }

    beforeEach(async () => {
      first = await backUpLive(START_UP);
      await putWrites(first.revision, ORDERS);
    });

    it.each([0, 1, 200])(
      'is a data loss if most writes are gone, also in later backups and with %i new keys',
      async (count) => {
        const writes = [...START_UP, ...rows('new', 5, 5 + count)];
        expect((await backUpLive(writes)).lastUnambiguousId).toBe(first.id);
        expect((await backUpLive(writes)).lastUnambiguousId).toBe(first.id);
        expect((await backUpLive([...START_UP, ...ORDERS], 'restored')).lastUnambiguousId).toBeUndefined();
      },
    );

    it('is a data loss although a later point was downloaded, unless it has the writes up to that point', async () => {
      const revision = ORDERS.at(-1)!.main;
      await recordRestore({ ...first, revision });
      expect((await backUpLive([...START_UP, ...rows('new', 5, 205)])).lastUnambiguousId).toBe(first.id);
      expect((await backUpLive([...START_UP, ...ORDERS], 'restored')).restoredTo).toMatchObject({ revision });
    });

    it('is no data loss if a recorded restore has removed a leased key from a transaction', async () => {
      const revision = ORDERS.at(-1)!.main;
      await recordRestore({ ...first, revision });
      const summary = await backUpLive([...START_UP, ...ORDERS.toSpliced(50, 1)], 'restored');
      expect([summary.lastUnambiguousId, summary.restoredTo?.revision]).toEqual([undefined, revision]);
    });

    it('is no data loss if its restore was recorded', async () => {
      await recordRestore(first);
      expect(await backUpLive(START_UP)).toMatchObject({ restoredFrom: first.id });
    });

    it('is no data loss if most writes are left', async () => {
      const last = ORDERS.at(-1)!.main;
      await putWrites(last, [{ main: last + 1, key: '/undone', value: 'order' }]);
      const summary = await backUpLive([...START_UP, ...ORDERS]);
      expect([summary.etcd.timeline, summary.lastUnambiguousId]).toEqual([2, undefined]);
    });
  },
);

describe('a database that shares no row with the restored snapshot', () => {
  const ORDINARY = { lease: 0n, isRecorded: true, writes: [BUMP], compactRevision: BUMP.main };

  /** Returns whether the backup of that database reports a data loss. */
  async function reportsDataLoss(differences: Partial<typeof ORDINARY>): Promise<boolean> {
    const { lease, isRecorded, writes, compactRevision } = { ...ORDINARY, ...differences };
    const before = await backUp(
      'a',
      rows('prod', 10, 12).map((each) => ({ ...each, lease })),
      {
        ...ON_PROD_HOST,
        readClusterRevision: () => Promise.resolve(11),
      },
    );
    if (isRecorded) await recordRestore(before);
    const revision = writes.at(-1)?.main ?? 1;
    const after = await backUp('restored', writes, {
      ...ON_PROD_HOST,
      compactRevision: Math.min(compactRevision, revision),
      readClusterRevision: () => Promise.resolve(revision),
    });
    return after.lastUnambiguousId === before.id;
  }

  it.each([
    ['the recovery has ended the leases of all keys', { lease: 1n }],
    [
      'all keys were rewritten and compacted',
      { writes: [BUMP, ...rows('prod', 1001, 1003)], compactRevision: 1002 },
    ],
    ['all keys were rewritten before a second recovery', { writes: [...rows('prod', 501, 503), BUMP] }],
  ])('continues the restore if %s', async (_, differences) => {
    expect(await reportsDataLoss(differences)).toBe(false);
  });

  it.each([
    ['the restore was not recorded', { lease: 1n, isRecorded: false }],
    ['it has no revision bump', { lease: 1n, writes: [] }],
    ['it was empty at its revision bump', {}],
    ['all its keys are newer than its revision bump', { writes: [BUMP, ...rows('new', 1001, 1003)] }],
  ])('has lost its data if %s', async (_, differences) => {
    expect(await reportsDataLoss(differences)).toBe(true);
  });
});
