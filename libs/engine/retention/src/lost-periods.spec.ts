/* Each preview names the periods whose change log the real run then deletes. A snapshot is taken at 00:10, and a segment at 12:10. */
import { confirmIncidents, DEFAULT_POLICY, type ProtectionPolicy, recordPolicy } from '@etcd-kloset/kloset';
import { DAY_MS } from '@etcd-kloset/timing';
import { planForget } from './forget.ts';
import { listLostPeriods, listRestorePointsWith, type LostPeriod } from './lost-periods.ts';
import { forgetSnapshot } from './pin-or-forget-one.ts';
import { formatRetentionPreview, previewRetention } from './preview.ts';
import { reviewHistory } from './review.ts';
import { at, history, idAt, segment, snapshot, toMs } from './spec-support/build-history.ts';
import { FollowedCluster } from './spec-support/followed-cluster.ts';

let test: FollowedCluster;
beforeEach(async () => {
  test = await FollowedCluster.create();
});

const toPolicy = (windowDays: number): ProtectionPolicy => ({
  ...DEFAULT_POLICY,
  retention: { daily: 60 },
  recoveryWindowMs: windowDays * DAY_MS,
});
const withKeys = (total: number) => ({ rows: { total, new: 0 } });

/** The period between the snapshots of two days in January. */
const days = (from: number, until: number): LostPeriod => {
  const format = (day: number): string => `2026-01-${String(day).padStart(2, '0')}T00:10:00.000Z`;
  return { from: format(from), until: format(until) };
};

/** Runs retention in a full store, which waits for no grace period, and returns the days that have lost their segment. */
async function maintain(): Promise<number[]> {
  const listDays = async (): Promise<number[]> =>
    (await test.listSegmentIds()).map((id) => Number(id.slice(6, 8)));
  const before = await listDays();
  await test.forget();
  await test.pruneFullStore();
  const after = await listDays();
  return before.filter((day) => !after.includes(day));
}

describe('with incidents on the 5th and the 13th of January', () => {
  beforeEach(async () => {
    await recordPolicy(test.owner, toPolicy(2));
    await test.work(4, 24, withKeys(1000));
    await test.work(8, 24, withKeys(100));
    await test.work(8, 24, withKeys(3));
    await maintain();
  });

  it('a confirmation of the later one announces its period, although the earliest point in time stays', async () => {
    const [, later] = (await reviewHistory(test.owner)).incidents;
    const preview = await previewRetention(test.owner, (cluster) => confirmIncidents(cluster, [later!.id]));
    expect(formatRetentionPreview(preview)).toEqual([
      expect.stringMatching(/^earliest point in time: .*, unchanged$/),
      'THIS ENDS point-in-time recovery for 1 period:',
      '  2026-01-10 00:10:00Z to 2026-01-14 00:10:00Z',
      'this removes no snapshot',
    ]);
    await confirmIncidents(test.owner, [later!.id]);
    expect(await maintain()).toEqual([10, 11, 12, 13]);
  });

  it('a shorter recovery window announces the start of each held window and of the current one', async () => {
    const { lostPeriods } = await previewRetention(test.owner, (cluster) =>
      recordPolicy(cluster, toPolicy(1)),
    );
    expect(lostPeriods).toEqual([days(2, 3), days(10, 11), days(19, 20)]);
    await recordPolicy(test.owner, toPolicy(1));
    expect(await maintain()).toEqual([2, 10, 19]);
  });

  it('a longer recovery window, and a run that has nothing to delete, announce no period', async () => {
    const { lostPeriods } = await previewRetention(test.owner, (cluster) =>
      recordPolicy(cluster, toPolicy(5)),
    );
    expect([lostPeriods, (await planForget(test.owner)).listLostPeriods()]).toEqual([[], []]);
  });
});

describe('after six days', () => {
  let ids: string[];
  beforeEach(async () => {
    ids = await test.work(6);
  });

  it('the plans of forget and of prune announce what has left the window', async () => {
    await recordPolicy(test.owner, toPolicy(2));
    const announced: (readonly LostPeriod[])[] = [(await planForget(test.owner)).listLostPeriods()];
    await test.forget();
    await test.pruneFullStore({ onLostPeriods: (_, periods) => announced.push(periods) });
    expect(announced).toEqual([[days(1, 5)], [days(1, 5)]]);
    expect((await test.listSegmentIds()).map((id) => Number(id.slice(6, 8)))).toEqual([5, 6]);
  });

  it('forget without a policy announces a period only if it knows the recovery window', async () => {
    const list = async (option: Partial<ProtectionPolicy>): Promise<LostPeriod[]> =>
      (
        await planForget(test.owner, { overrides: { option: { retention: { last: 1 }, ...option } } })
      ).listLostPeriods();
    expect([await list({}), await list({ recoveryWindowMs: DAY_MS })]).toEqual([[], [days(1, 6)]]);
  });

  it('forgetting the first base snapshot by its id announces the period that only it leads to', async () => {
    await recordPolicy(test.owner, toPolicy(30));
    const list = async (id: string): Promise<readonly LostPeriod[]> =>
      (await previewRetention(test.owner, (cluster) => forgetSnapshot(cluster, id))).lostPeriods;
    expect([await list(ids[0]!), await list(ids[2]!)]).toEqual([[days(1, 2)], []]);
  });
});

describe('a lost period', () => {
  const stored = history(
    [snapshot(1), snapshot(5), snapshot(9)],
    [segment(2, 10, 20), segment(3, 20, 20), segment(6, 50, 60), segment(7, 60, 70), segment(10, 90, 95)],
  );
  const listLostBefore = (hour: number): LostPeriod[] =>
    listLostPeriods(
      listRestorePointsWith(stored, () => true),
      listRestorePointsWith(stored, (id) => id >= idAt(hour), [{ sinceMs: toMs(hour) }]),
    );
  const hours = (from: number, until: number): LostPeriod => ({
    from: at(from).toISOString(),
    until: at(until).toISOString(),
  });

  it('lasts until the last heartbeat, and omits a gap that could never be restored', () => {
    expect([listLostBefore(1), listLostBefore(5), listLostBefore(9)]).toEqual([
      [],
      [hours(1, 3)],
      [hours(1, 3), hours(5, 7)],
    ]);
  });
});
