import {
  backUp,
  BUMP,
  ON_PROD_HOST,
  recordRestore,
  rows,
  useEmptyStore,
} from '../spec-support/named-backups.ts';

useEmptyStore();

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
