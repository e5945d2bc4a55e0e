/* A preview equals the real run, a decision covers only what it names, and a mistake can be corrected for 48 hours. */
import {
  confirmIncidents,
  DEFAULT_POLICY,
  journalPrefix,
  type ProtectionPolicy,
  putMarkerUnlessValidExists,
  recordPolicy,
  type RetentionRules,
} from '@etcd-kloset/kloset';
import { DAY_MS, HOUR_MS } from '@etcd-kloset/timing';
import { reviveNeededSnapshots } from './forget.ts';
import { recordOverride } from './overrides.ts';
import { forgetSnapshot } from './pin-or-forget-one.ts';
import { formatRetentionPreview, previewRetention } from './preview.ts';
import { reviewHistory } from './review.ts';
import { applySettlement, planSettlement } from './settle-violations.ts';
import { FollowedCluster } from './spec-support/followed-cluster.ts';

let test: FollowedCluster;
beforeEach(async () => {
  test = await FollowedCluster.create();
});

const toPolicy = (retention: RetentionRules, changes: Partial<ProtectionPolicy> = {}): ProtectionPolicy => ({
  ...DEFAULT_POLICY,
  retention,
  recoveryWindowMs: 0,
  ...changes,
});

async function setPolicy(...given: Parameters<typeof toPolicy>): Promise<void> {
  await recordPolicy(test.owner, toPolicy(...given));
  test.wait(0.1);
}

const listIncidents = async (): Promise<string[]> =>
  (await reviewHistory(test.owner)).incidents.map(({ kind }) => kind);

describe('a preview', () => {
  it('equals the real run if the schedule changes too, and writes nothing', async () => {
    await setPolicy({ last: 100 }, { snapshotIntervalMs: 6 * HOUR_MS });
    await test.work(24, 6);
    const policy = toPolicy({ last: 5 }, { snapshotIntervalMs: DAY_MS });
    const names = [...test.storage.objects.keys()];
    const preview = await previewRetention(test.owner, (simulated) => recordPolicy(simulated, policy));
    expect([...test.storage.objects.keys()]).toEqual(names);
    expect(formatRetentionPreview(preview)).toContain(
      'THIS REMOVES 19 of 24 snapshots when retention runs next:',
    );
    await recordPolicy(test.owner, policy);
    expect(await test.forget()).toEqual(preview.removedIds);
  });

  it('counts the snapshots that expire in any case separately', async () => {
    await setPolicy({ last: 4 });
    const ids = await test.work(6);
    const preview = await previewRetention(test.owner, (simulated) =>
      recordPolicy(simulated, toPolicy({ last: 3 })),
    );
    expect(preview).toMatchObject({ snapshots: 6, removedIds: [ids[2]], dueIds: ids.slice(0, 2) });
    expect(formatRetentionPreview(preview).at(-1)).toBe(
      'the next run removes 2 expired snapshots in any case',
    );
  });

  it('of a confirmation releases only what the named incident holds, and nothing with a weaker key', async () => {
    await setPolicy({ last: 1 });
    const first = await test.work(2, 24, { rows: { total: 1000, new: 0 } });
    const second = await test.work(2, 24, { rows: { total: 100, new: 0 } });
    const third = await test.work(2, 24, { rows: { total: 3, new: 0 } });
    const [, later] = (await reviewHistory(test.owner)).incidents;
    const confirm = (cluster: typeof test.owner): Promise<void> => confirmIncidents(cluster, [later!.id]);
    expect((await previewRetention(test.host, confirm)).removedIds).toEqual([]);
    const { removedIds } = await previewRetention(test.owner, confirm);
    expect(removedIds).toEqual([second[1], third[0]]);
    await confirm(test.owner);
    expect(await test.forget()).toEqual(removedIds);
    expect(await test.listSnapshotIds()).toEqual([...first, second[0], third[1]]);
  });
});

describe('a decision', () => {
  it('about one violation leaves the snapshots of another protected', async () => {
    await setPolicy({ last: 10 });
    const ids = await test.work(5);
    for (const id of ids.slice(0, 2)) {
      await forgetSnapshot(test.host, id);
      test.wait(1);
    }
    const [, second] = (await reviewHistory(test.owner)).incidents;
    const settlement = await planSettlement(test.owner, 'agree', [second!.id]);
    const preview = await previewRetention(test.owner, (cluster) =>
      applySettlement({ ...settlement, cluster }),
    );
    expect(formatRetentionPreview(preview)).toContain('THIS RELEASES 1 forgotten snapshot for deletion');
    await applySettlement(settlement);
    expect(await listIncidents()).toEqual(['forgotten']);
    expect((await test.prune()).removed).toEqual([]);
    test.wait(48.1);
    expect((await test.prune()).removed).toEqual([ids[1]]);
  });

  it('about another incident leaves an unreadable policy entry open', async () => {
    await setPolicy({ last: 10 });
    await test.work(2);
    await recordOverride(test.host, { kind: 'recovery-window' });
    const [named] = (await reviewHistory(test.owner)).incidents;
    for (const digit of '01')
      await test.storage.put(
        `${journalPrefix(test.owner.id)}20260102t010000000z-policy-${digit.repeat(32)}`,
        Buffer.from('damaged'),
      );
    await applySettlement(await planSettlement(test.owner, 'agree', [named!.id]));
    const { incidents } = await reviewHistory(test.owner);
    expect(incidents.map(({ kind }) => kind)).toEqual(['unreadable', 'unreadable']);
    await expect(planSettlement(test.owner, 'agree', [incidents[0]!.id])).rejects.toMatchObject({
      code: 'retention.inseparable-incidents',
    });
  });

  it('to forget one snapshot does not end the 48 hours of the others', async () => {
    await setPolicy({ daily: 10 });
    const ids = await test.work(6);
    await setPolicy({ daily: 2 });
    await test.forget();
    await forgetSnapshot(test.owner, ids[4]!);
    expect((await test.prune()).removed).toEqual([]);
    expect(await listIncidents()).toEqual([]);
    await setPolicy({ daily: 10 });
    await reviveNeededSnapshots(test.owner);
    expect(await test.listSnapshotIds()).toEqual(ids.filter((id) => id !== ids[4]));
  });
});

describe('a first policy', () => {
  it('deletes no snapshot and no segment for 48 hours, except those that were forgotten before', async () => {
    const ids = await test.work(12);
    await forgetSnapshot(test.owner, ids[5]!);
    test.wait(1);
    await setPolicy({ daily: 3 });
    expect(await test.forget()).toHaveLength(8);
    test.wait(47);
    expect(await test.prune()).toMatchObject({ removed: [ids[5]], followed: 0 });
    const overrides = { option: { recoveryWindowMs: 0 } };
    expect((await test.prune({ dryRun: true, overrides })).followed).toBe(12);
    test.wait(1);
    expect(await test.prune()).toMatchObject({ removed: ids.slice(0, 9).toSpliced(5, 1), followed: 12 });
  });

  it('applies at once if the cluster had it before its first backup', async () => {
    await setPolicy({ last: 1 }, { snapshotIntervalMs: HOUR_MS });
    const ids = await test.work(3, 1);
    await test.forget();
    expect((await test.prune()).removed).toEqual(ids.slice(0, 2));
  });
});

it('the correction of a shortened window lists its daily bases again', async () => {
  await setPolicy({ last: 1 }, { recoveryWindowMs: 10 * DAY_MS });
  const ids = await test.work(8);
  await setPolicy({ last: 1 }, { recoveryWindowMs: DAY_MS });
  expect(await test.forget()).toEqual(ids.slice(0, 7));
  expect(await test.prune()).toMatchObject({ removed: [], followed: 0 });
  await setPolicy({ last: 1 }, { recoveryWindowMs: 10 * DAY_MS });
  expect(await reviveNeededSnapshots(test.owner)).toEqual(ids.slice(0, 7));
});

describe('keeping more', () => {
  /** Records a policy with the owner key, and returns the function that lets its entry arrive, as a later copy does. */
  async function setPolicyInSource(retention: RetentionRules): Promise<() => Promise<void>> {
    const known = new Set(test.storage.objects.keys());
    await setPolicy(retention);
    const added = [...test.storage.objects.values()].filter(({ name }) => !known.has(name));
    for (const { name } of added) await test.storage.delete(name);
    return async () => {
      test.wait(24);
      for (const { name, bytes } of added) await test.storage.put(name, bytes);
    };
  }

  it.each([
    ['a stronger policy', true],
    ['the first policy', false],
  ])('is no violation in a replica that gets %s late', async (_, hasPolicy) => {
    if (hasPolicy) await setPolicy({ daily: 3 });
    const ids = await test.work(5);
    const copy = await setPolicyInSource({ daily: 30 });
    test.wait(5);
    const overrides = { option: { retention: { daily: 3 }, recoveryWindowMs: 0 } };
    expect(await test.forget({ overrides })).toEqual(ids.slice(0, 2));
    await copy();
    expect(await listIncidents()).toEqual([]);
    await test.forget();
    expect(await test.listSnapshotIds()).toEqual(ids);
  });

  it("is no violation of a replica's own policy that was recorded before it arrived", async () => {
    await setPolicy({ daily: 3 });
    const copy = await setPolicyInSource({ daily: 30 });
    await recordPolicy(test.host, toPolicy({ daily: 10 }), { isReplica: true });
    await copy();
    expect(await listIncidents()).toEqual([]);
  });

  it('is no violation for a run that had already read the old policy, but a later marker is', async () => {
    await setPolicy({ daily: 3 });
    const ids = await test.work(5);
    await setPolicy({ daily: 30 });
    await putMarkerUnlessValidExists(test.host, 'forgotten', ids[0]!, {}, test.clock.now);
    expect(await listIncidents()).toEqual([]);
    test.wait(1);
    await putMarkerUnlessValidExists(test.host, 'forgotten', ids[1]!, {}, new Date(0));
    expect((await reviewHistory(test.owner)).incidents).toMatchObject([{ snapshots: [ids[1]] }]);
  });
});
