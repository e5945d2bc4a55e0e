import { type ChangeLogState, readChangeLogState } from './change-log-state.ts';
import { at, CENTURY, toMs } from './spec-support/outlines.ts';
import { StoredCluster } from './spec-support/stored-cluster.ts';

let prod: StoredCluster;
beforeEach(async () => {
  prod = await StoredCluster.create();
  await prod.backUp('A', 10, 0);
});

const readState = (name: string): Promise<ChangeLogState> =>
  readChangeLogState(prod.cluster, prod.snapshots[name]!);

describe("the change log's state", () => {
  it('has the members that disagree after the latest snapshot', async () => {
    const hashes = (revision: number) =>
      [1, 2].map((hash) => ({ revision, compactRevision: 0, hash, members: [`m${hash}`] }));
    await prod.follow(10, [10], { hashes: hashes(10) });
    expect((await readState('A')).disagreement).toBeUndefined();
    await prod.follow(11, [20], { hashes: hashes(11) });
    expect((await readState('A')).disagreement).toContain('at revision 11 (m1 versus m2)');
  });

  it('has what the followers last recorded about themselves', async () => {
    await prod.follow(10, [10], { nextRecordBy: toMs(500), upToDateAt: undefined, connectedAt: toMs(3) });
    expect((await readState('A')).follower).toEqual({
      upToDateAt: at(3),
      nextRecordBy: at(500),
      isIdle: false,
      epoch: 1,
    });
    await prod.idle(11, 20, { nextRecordBy: toMs(80) });
    expect((await readState('A')).follower).toEqual({
      upToDateAt: at(20),
      nextRecordBy: at(500),
      isIdle: true,
      epoch: 1,
    });
    await prod.follow(11, [30], { seenAt: toMs(15), upToDateAt: undefined });
    await prod.follow(12, [40], { seenAt: undefined, upToDateAt: undefined });
    expect((await readState('A')).follower).toMatchObject({ isIdle: true });
    await prod.idle(13, 50);
    expect((await readState('A')).follower).toEqual({ upToDateAt: at(50), isIdle: true, epoch: 1 });
  });

  it.each([
    { seenAt: toMs(CENTURY), upToDateAt: toMs(CENTURY) },
    { seenAt: toMs(10), upToDateAt: undefined, connectedAt: toMs(CENTURY) },
  ])('does not keep a dead follower alive with a segment that is dated in the future: %j', async (times) => {
    await prod.follow(10, [10], { nextRecordBy: toMs(70) });
    await prod.idle(11, CENTURY, { ...times, nextRecordBy: toMs(CENTURY + 60) });
    await prod.idle(11, 30, { previous: undefined, connectedAt: toMs(20), nextRecordBy: toMs(90) });
    expect((await readState('A')).follower).toMatchObject({ upToDateAt: at(30), nextRecordBy: at(90) });
  });

  it.each([
    [6, true],
    [8, false],
  ])(
    'has a follower that stopped %i days ago, long before the latest snapshot: %s',
    async (days, isReported) => {
      const now = (Date.now() - toMs(0)) / 1000;
      await prod.follow(10, [now - days * 86_400]);
      await prod.backUp('B', 11, now);
      expect((await readState('B')).follower !== undefined).toBe(isReported);
    },
  );
});
