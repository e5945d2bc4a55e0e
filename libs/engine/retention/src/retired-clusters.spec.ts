import {
  clusterConfigObjectName,
  DEFAULT_POLICY,
  listClusterObjects,
  type ProtectionPolicy,
  recordPolicy,
  writeClusterDefinition,
} from '@etcd-kloset/kloset';
import { DAY_MS } from '@etcd-kloset/timing';
import { decideNeeded } from './decide-needed.ts';
import { listDueCopies } from './due-copies.ts';
import { pinSnapshot } from './pin-or-forget-one.ts';
import { reviewHistory } from './review.ts';
import { at, census, decisions, history, idAt, snapshot } from './spec-support/build-history.ts';
import { FollowedCluster } from './spec-support/followed-cluster.ts';

const POLICY = { ...DEFAULT_POLICY, retention: { daily: 30 }, keepRetiredForMs: 10 * DAY_MS };

let test: FollowedCluster;
let ids: string[];

/** Takes three daily snapshots under a policy. */
async function start(
  changes: Partial<ProtectionPolicy> = {},
  signer: 'host' | 'owner' = 'host',
  lockDays?: number,
): Promise<void> {
  test = await FollowedCluster.create(lockDays);
  await recordPolicy(test[signer], { ...POLICY, ...changes });
  test.wait(1);
  ids = await test.work(3);
}

async function retire(statedAt = test.clock.now): Promise<void> {
  await writeClusterDefinition(test.host, 'prod', 'removed', statedAt);
}

/** Applies retention after some days. @returns the ids of the records that still exist */
async function maintainAfter(days: number): Promise<readonly string[]> {
  test.wait(24 * days);
  await test.forget();
  expect((await test.prune()).stopped).toBeUndefined();
  return (await listClusterObjects(test.host)).snapshots;
}

describe('the backups of a retired cluster', () => {
  it.each([
    ['with rules', 'host', POLICY.retention],
    ['without rules', 'host', undefined],
    ["under the owner's policy", 'owner', POLICY.retention],
  ] as const)('expire with their change log after the period, %s', async (_, signer, retention) => {
    await start({ retention }, signer);
    await retire();
    expect(await maintainAfter(9.9)).toEqual(ids);
    expect(await test.listSegmentIds()).not.toEqual([]);
    expect(await maintainAfter(0.2)).toEqual([]);
    expect(await test.listSegmentIds()).toEqual([]);
  });

  describe('and its definitions', () => {
    async function retireAfterDefinition(): Promise<void> {
      await writeClusterDefinition(test.host, 'prod', { definition: { password: 'secret' } }, test.clock.now);
      await retire();
    }

    async function listConfigsAfter(days: number): Promise<number[]> {
      await maintainAfter(days);
      return (await listClusterObjects(test.host)).configs.map(Number);
    }

    it('expire with the last snapshot, and leave the retirement', async () => {
      await start();
      await pinSnapshot(
        test.host,
        ids[0]!,
        { until: new Date(+test.clock.now + 20 * DAY_MS) },
        test.clock.now,
      );
      test.wait(1);
      await retireAfterDefinition();
      expect(await listConfigsAfter(9)).toEqual([1, 2]);
      expect(await listConfigsAfter(2)).toEqual([1, 2]);
      expect(await listConfigsAfter(10)).toEqual([2]);
      expect(await listConfigsAfter(10)).toEqual([2]);
    });

    it('lose their lock extension, and are deleted when their locks end', async () => {
      await start({ lock: { mode: 'compliance', days: 30 } }, 'owner', 30);
      await retireAfterDefinition();
      const configsByPeriod: number[][] = [];
      for (let period = 0; period < 8; period++) {
        await test.extendLocks();
        configsByPeriod.push(await listConfigsAfter(11));
      }
      expect([configsByPeriod[0], configsByPeriod.at(-1)]).toEqual([[1, 2], [2]]);
    });
  });

  it('stay by default, and while the cluster is only silent', async () => {
    await start({ keepRetiredForMs: undefined });
    await retire();
    expect(await maintainAfter(400)).toEqual(ids);
    await start();
    expect(await maintainAfter(400)).toEqual(ids);
  });

  it("stay if the owner's policy has no expiry, whatever a maintenance key asks for", async () => {
    await start({ keepRetiredForMs: undefined }, 'owner');
    await recordPolicy(test.host, POLICY);
    await retire();
    test.wait(24 * 400);
    await test.forget({ overrides: { configuration: POLICY } });
    await test.prune({ overrides: { configuration: POLICY } });
    expect(await test.listSnapshotIds()).toEqual(ids);
  });

  it('return if the expiry is removed from the policy within 48 hours', async () => {
    await start({ retention: undefined, keepRetiredForMs: undefined });
    await retire();
    test.wait(24 * 100);
    await recordPolicy(test.host, { ...POLICY, retention: undefined });
    expect(await maintainAfter(1.9)).toEqual(ids);
    expect(await test.listSnapshotIds()).toEqual([]);
    await recordPolicy(test.host, DEFAULT_POLICY);
    expect(await maintainAfter(1)).toEqual(ids);
    expect(await test.listSnapshotIds()).toEqual(ids);
  });

  it('stop expiring when the cluster is registered or backed up again', async () => {
    await start();
    await retire();
    test.wait(1);
    await writeClusterDefinition(test.host, 'prod', { definition: {} }, test.clock.now);
    expect(await maintainAfter(11)).toEqual(ids);
    await retire();
    test.wait(1);
    ids.push(await test.backUp());
    expect(await maintainAfter(11)).toEqual(ids);
  });

  it('do not expire early because of a backdated retirement', async () => {
    await start();
    const statedAt = test.clock.now;
    test.wait(24 * 20);
    await retire(statedAt);
    expect(await maintainAfter(9)).toEqual(ids);
  });

  it('stay if a newer configuration cannot be read', async () => {
    await start();
    await retire();
    await test.storage.put(clusterConfigObjectName(test.host.id, 2), Buffer.from('corrupt'));
    expect(await maintainAfter(11)).toEqual(ids);
  });

  it("stay if the cluster's own key has forged the retirement", async () => {
    await start();
    const ring = { ...test.host.ring, clusterOnly: { id: test.host.id, name: 'prod' } };
    await writeClusterDefinition({ ...test.host, ring }, 'prod', 'removed', test.clock.now);
    expect(await maintainAfter(11)).toEqual(ids);
  });

  it('keep a pinned and a requested snapshot for as long as those last', async () => {
    await start();
    const requested = await test.backUp({ keepForMs: 20 * DAY_MS });
    await pinSnapshot(test.host, ids[0]!, { until: new Date(+test.clock.now + 30 * DAY_MS) }, test.clock.now);
    test.wait(1);
    await retire();
    expect(await maintainAfter(11)).toEqual([ids[0], requested]);
    expect(await maintainAfter(10)).toEqual([ids[0]]);
    expect(await maintainAfter(10)).toEqual([]);
  });

  it('lose their lock extension, and return without a violation if the cluster does before they are deleted', async () => {
    await start({ lock: { mode: 'compliance', days: 30 } }, 'owner', 30);
    await retire();
    test.wait(24 * 9);
    expect(await test.extendLocks()).toEqual(ids);
    expect(await maintainAfter(2)).toEqual(ids);
    expect(await test.listSnapshotIds()).toEqual([]);
    test.wait(24 * 10);
    expect(await test.extendLocks()).toEqual([]);
    ids.push(await test.backUp());
    expect((await reviewHistory(test.host)).incidents).toEqual([]);
    await test.forget();
    expect(await test.listSnapshotIds()).toEqual(ids);
  });

  const policy = { ...POLICY, keepRetiredForMs: 2 * DAY_MS };

  it('keep what an incident holds, and wait for the hold of a mass deletion', () => {
    const decide = (snapshots: Parameters<typeof history>[0], massDeletionTimes: Date[], hour: number) => [
      ...decideNeeded(
        history(snapshots, undefined, { expiryStartsAt: at(100), massDeletionTimes }),
        policy,
        decisions(),
        at(hour),
      ).snapshots.keys(),
    ];
    const withLoss = [snapshot(1, census(1000)), snapshot(30, census(1)), snapshot(60, census(1))];
    expect(decide(withLoss, [], 1000)).toEqual([idAt(1), idAt(30)]);
    expect([200, 1000].map((hour) => decide([snapshot(1)], [at(99)], hour))).toEqual([[idAt(1)], []]);
  });

  it('are no longer due in a replication target in which they have expired', () => {
    const listDue = (hour: number): string[] => [
      ...listDueCopies([idAt(1), idAt(30)], [], { ...policy, retention: undefined }, () => undefined, {
        expiryStartsAt: at(100),
        pinnedIds: [idAt(1)],
        hasChangeLog: true,
        now: at(hour),
      }),
    ];
    expect([listDue(147), listDue(148)]).toEqual([[idAt(1), idAt(30)], [idAt(1)]]);
  });
});
