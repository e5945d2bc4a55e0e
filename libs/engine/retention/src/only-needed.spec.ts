/* Only what the policy needs is listed or locked again, and a hold is a closed period. */
import { readRestorePoints, resolveRestorePoint } from '@etcd-kloset/catalog';
import {
  changeLogObjectName,
  checkStore,
  confirmIncidents,
  DEFAULT_POLICY,
  recordTaskResult,
  parseIdTime,
  type ProtectionPolicy,
  recordPolicy,
} from '@etcd-kloset/kloset';
import { DAY_MS, HOUR_MS } from '@etcd-kloset/timing';
import { forgetSnapshot } from './pin-or-forget-one.ts';
import { previewRetention } from './preview.ts';
import { reviewHistory } from './review.ts';
import { pinSnapshot } from './pin-or-forget-one.ts';
import { FollowedCluster } from './spec-support/followed-cluster.ts';

const POLICY: ProtectionPolicy = { ...DEFAULT_POLICY, retention: { last: 1 }, recoveryWindowMs: 3 * DAY_MS };

async function install(lockDays?: number, policy = POLICY): Promise<FollowedCluster> {
  const test = await FollowedCluster.create(lockDays);
  await recordPolicy(test.owner, policy);
  test.wait(1);
  return test;
}

async function findBase(
  { owner }: FollowedCluster,
  point: { time: Date } | { revision: number },
): Promise<string> {
  return (await resolveRestorePoint(owner, { reference: 'latest', cluster: 'prod', ...point })).snapshot;
}

const hoursAfter = (id: string, hours: number): Date => new Date(+parseIdTime(id) + hours * HOUR_MS);

describe('under a lock that outlasts the recovery window', () => {
  it('lists only the bases of the window, and still restores the older points', async () => {
    const test = await install(30);
    const ids = await test.work(10);
    expect(await test.forget()).toEqual(ids.slice(0, 7));
    expect(await test.forget()).toEqual([]);
    expect(await findBase(test, { time: hoursAfter(ids[2]!, 13) })).toBe(ids[2]);
    expect(await findBase(test, { revision: 25 })).toBe(ids[2]);
  });

  it('prefers a forgotten base to the replay of several days', async () => {
    const test = await install(30, { ...POLICY, retention: { yearly: 2 } });
    const ids = await test.work(10);
    expect(await test.forget()).toEqual(ids.slice(1, 7));
    expect(await findBase(test, { time: hoursAfter(ids[4]!, 13) })).toBe(ids[4]);
    expect(await findBase(test, { revision: 45 })).toBe(ids[4]);
  });

  it('never restores from a base that an operator has forgotten', async () => {
    const test = await install(30);
    const ids = await test.work(10);
    await forgetSnapshot(test.owner, ids[0]!);
    await test.forget();
    await expect(findBase(test, { time: hoursAfter(ids[0]!, 13) })).rejects.toMatchObject({
      code: expect.stringMatching(/^moment\./) as unknown,
    });
  });

  it('keeps the bases of a busy cluster stable while the forgotten ones remain', async () => {
    const test = await install(30, { ...POLICY, retention: { hourly: 3 }, recoveryWindowMs: DAY_MS });
    const forgottenIds: string[] = [];
    for (let round = 0; round < 8; round++) {
      await test.work(5, 1);
      forgottenIds.push(...(await test.forget({ minReplayLimitBytes: 25_000 })));
      expect((await test.listSnapshotIds()).filter((id) => forgottenIds.includes(id))).toEqual([]);
    }
    expect(forgottenIds.length).toBeGreaterThan(20);
  });

  it('renews no lock outside the window, even before `forget` has run', async () => {
    const test = await install(30);
    const ids = await test.work(10);
    expect(await test.extendLocks()).toEqual(ids.slice(7));
  });

  it('renews no lock of a snapshot whose pin has ended since the last run of `forget`', async () => {
    const test = await install(30);
    const ids = await test.work(10);
    await pinSnapshot(test.owner, ids[0]!, { until: new Date(+test.clock.now + 1000) }, test.clock.now);
    expect(await test.forget()).toEqual(ids.slice(1, 7));
    test.wait(2 / 3600);
    await recordTaskResult(test.host, 'retention', {});
    test.wait(1);
    expect(await test.extendLocks()).toEqual(ids.slice(7));
  });

  it('renews the locks of the snapshots that the options of `forget` have left in the list', async () => {
    const test = await install(30);
    const ids = await test.work(10);
    expect(await test.forget({ overrides: { option: { retention: { last: 6 } } } })).toEqual(ids.slice(0, 4));
    await recordTaskResult(test.host, 'retention', {});
    test.wait(1);
    expect(await test.extendLocks()).toEqual(ids.slice(4));
  });
});

describe('a prune with a longer window than `forget` knew', () => {
  const overrides = { option: { recoveryWindowMs: 8 * DAY_MS } };

  it('keeps the forgotten bases of that window', async () => {
    const test = await install();
    const ids = await test.work(10);
    await test.forget();
    expect((await test.prune({ overrides })).removed).toEqual(ids.slice(0, 2));
    expect(await findBase(test, { time: hoursAfter(ids[4]!, 13) })).toBe(ids[4]);
  });

  it('finds all bases listed if the cluster has no policy', async () => {
    const test = await FollowedCluster.create();
    const ids = await test.work(10);
    const options = { overrides: { option: { retention: { last: 1 } } } };
    expect(await test.forget(options)).toEqual([]);
    expect(await test.forget({ ...options, isFollowedByPrune: true })).toEqual(ids.slice(0, 3));
  });
});

describe.each([
  ['without locks', undefined],
  ['with locks', 2],
])('a hold %s', (_, lockDays) => {
  it('keeps the window before its incident, and lets the later history expire without an alarm', async () => {
    const test = await install(lockDays);
    const earlier = await test.work(3, 24, { rows: { total: 1000, new: 0 } });
    const heldSegmentIds = await test.listSegmentIds();
    const later: string[] = [];
    for (let day = 0; day < 16; day++) {
      later.push(...(await test.work(1, 24, { rows: { total: 3, new: 0 } })));
      if (lockDays !== undefined) await test.extendLocks();
      await test.forget();
      expect((await test.prune()).stopped).toBeUndefined();
    }
    expect(await test.listSnapshotIds()).toEqual([...earlier, later[0], ...later.slice(-3)]);
    const segmentIds = await test.listSegmentIds();
    expect(segmentIds).toEqual(expect.arrayContaining(heldSegmentIds));
    const expiredIds = segmentIds.filter((id) => later[1]! < id && id < later.at(-7)!);
    expect(expiredIds).toEqual([]);
    expect(await findBase(test, { revision: 5 })).toBe(earlier[0]);

    const listMissing = async (): Promise<string[]> =>
      (await checkStore(test.owner.store, { ring: test.owner.ring })).problems.flatMap(({ message }) =>
        message.includes('The change log has lost') ? message : [],
      );
    expect(await listMissing()).toEqual([]);
    expect((await readRestorePoints(test.owner)).warnings).toEqual([]);

    const incidentIds = (await reviewHistory(test.owner)).incidents.map(({ id }) => id);
    const preview = await previewRetention(test.owner, (simulated) =>
      confirmIncidents(simulated, incidentIds),
    );
    expect(preview.removedIds).toEqual([...earlier, later[0]]);
    expect(preview.earliestPointInTime.after! > preview.earliestPointInTime.before!).toBe(true);

    // A real loss inside the hold is still damage.
    test.storage.hide(changeLogObjectName(test.owner.id, heldSegmentIds[1]!));
    expect((await readRestorePoints(test.owner)).warnings).toEqual([expect.stringContaining('is missing')]);
  });
});

it('a mass deletion keeps the bases of its change log listed until its hold ends', async () => {
  const test = await install(30, {
    ...POLICY,
    massDeletion: { minKeys: 20, minPercent: 0, hold: 6 * DAY_MS },
  });
  const base = await test.backUp();
  test.wait(1);
  const minute = +test.clock.now / 60_000;
  await test.follow({ activity: [{ minute, kind: 'secrets', written: 0, deleted: 50, firstDeletion: 2 }] });
  test.wait(23);
  await test.work(4);
  expect(await test.forget()).toEqual([]);
  await test.work(2);
  expect(await test.forget()).toContain(base);
});
