import { DEFAULT_POLICY, type ProtectionPolicy, recordPolicy, unpinSnapshot } from '@etcd-kloset/kloset';
import { DAY_MS } from '@etcd-kloset/timing';
import { planForget } from './forget.ts';
import { forgetSnapshot, pinSnapshot, unforget } from './pin-or-forget-one.ts';
import { listUndoableSnapshots } from './release-snapshots.ts';
import { reviewHistory } from './review.ts';
import { census } from './spec-support/build-history.ts';
import { FollowedCluster } from './spec-support/followed-cluster.ts';

let test: FollowedCluster;
beforeEach(async () => {
  test = await FollowedCluster.create();
});

async function backUpUnder(policy: Partial<ProtectionPolicy>, signer = test.owner): Promise<string[]> {
  await recordPolicy(signer, { ...DEFAULT_POLICY, recoveryWindowMs: 30 * DAY_MS, ...policy });
  return test.work(5);
}

describe.each([
  [
    'with rules',
    () => test.forget({ overrides: { option: { retention: { last: 1 }, recoveryWindowMs: 0 } } }, test.owner),
  ],
  [
    'by their ids',
    async (ids: readonly string[]) => {
      for (const id of ids) await forgetSnapshot(test.owner, id, test.clock.now);
    },
  ],
])('snapshots that the owner has forgotten against the policy %s', (_, overrule) => {
  let ids: string[];
  let overruledIds: string[];
  beforeEach(async () => {
    ids = await backUpUnder({ retention: { last: 100 } });
    overruledIds = ids.slice(0, -1);
    await overrule(overruledIds);
  });

  it('stay with their change log for 48 hours, and an undo lists them again', async () => {
    test.wait(47.9);
    await test.forget();
    expect(await test.prune()).toMatchObject({
      removed: [],
      followed: 0,
      stopped: undefined,
      kept: overruledIds.map((snapshot) => ({ snapshot, reasons: ['undoable'] })),
    });
    expect(await test.listSnapshotIds()).toEqual(ids.slice(-1));
    await unforget(test.owner, await listUndoableSnapshots(test.owner));
    test.wait(1);
    await test.forget();
    expect(await test.prune()).toMatchObject({ removed: [], followed: 0 });
    expect([await test.listSnapshotIds(), (await reviewHistory(test.host)).incidents]).toEqual([ids, []]);
  });

  it('are deleted after 48 hours', async () => {
    test.wait(48.1);
    expect(await listUndoableSnapshots(test.owner)).toEqual([]);
    expect((await test.prune()).removed).toEqual(overruledIds);
  });

  it('are deleted at once in a full store', async () => {
    expect((await test.pruneFullStore()).removed).toEqual(overruledIds);
  });
});

it('a snapshot that the policy does not keep is deleted at once, unless it has just been unpinned', async () => {
  const [pinned, ...others] = await backUpUnder({ retention: { last: 1 }, recoveryWindowMs: 0 });
  await pinSnapshot(test.owner, pinned!);
  await unpinSnapshot(test.owner, pinned!);
  await forgetSnapshot(test.owner, others[0]!, test.clock.now);
  expect(await test.forget()).toContain(pinned);
  test.wait(47.9);
  expect((await test.prune()).removed).toEqual(others.slice(0, -1));
  test.wait(0.2);
  expect((await test.prune()).removed).toEqual([pinned]);
});

describe('an override that keeps less than the policy of a maintenance key', () => {
  it('forgets nothing if it is a variable with rules', async () => {
    await backUpUnder({ retention: { last: 100 } }, test.host);
    expect(await test.forget({ overrides: { variable: { retention: { last: 1 } } } })).toEqual([]);
  });

  it('shortens the recovery window only in a full store', async () => {
    await backUpUnder({ retention: { last: 100 } }, test.host);
    const overrides = { option: { recoveryWindowMs: 0 } };
    expect(await test.prune({ overrides })).toMatchObject({
      followed: 0,
      stopped: { message: expect.stringContaining('the change log was kept for 30d') as string },
    });
    expect(await test.pruneFullStore({ overrides })).toMatchObject({ followed: 5, stopped: undefined });
  });

  it('releases no hold by calling a loss routine', async () => {
    await recordPolicy(test.host, { ...DEFAULT_POLICY, retention: { last: 1 }, recoveryWindowMs: 0 });
    const [first] = [...(await test.work(1, 24, census(1000))), ...(await test.work(3, 24, census(1)))];
    const overrides = { option: { massDeletion: { ignoreNamespaces: ['shop'] } } };
    expect(await test.forget({ overrides })).not.toContain(first);
    expect((await planForget(test.host, { overrides })).incidents).toMatchObject([{ kind: 'key-loss' }]);
  });
});
