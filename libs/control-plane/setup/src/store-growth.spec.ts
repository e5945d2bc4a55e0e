import { DEFAULT_SETUP_POLICY, type ProtectionPolicy } from '@etcd-kloset/kloset';
import { DAY_MS, HOUR_MS } from '@etcd-kloset/timing';
import { describeStoreEstimate, estimateStore, type EtcdLoad } from './store-growth.ts';

const LOCKED: ProtectionPolicy = { ...DEFAULT_SETUP_POLICY, lock: { mode: 'compliance', days: 30 } };

const toLoad = (writesPerHour: number, uptimeHours = 100): EtcdLoad => ({
  databaseBytes: 400e6,
  writes: {
    count: writesPerHour * uptimeHours,
    bytes: 1000 * writesPerHour * uptimeHours,
    uptimeMs: uptimeHours * HOUR_MS,
  },
});

describe('the estimate of a store', () => {
  it.each([
    ['what the rules keep of a quiet cluster', LOCKED, 60, 76],
    ['a week of hourly bases of a busy one', LOCKED, 43_000, 191],
    ['the extra bases of a very busy one', LOCKED, 100_000, 359],
    [
      'the daily bases of a longer window',
      { ...LOCKED, retention: { last: 1 }, recoveryWindowMs: 30 * DAY_MS },
      60,
      31,
    ],
    [
      'no more snapshots than the schedule takes',
      { ...LOCKED, retention: { hourly: 10, within: '3d' }, snapshotIntervalMs: DAY_MS },
      60,
      10,
    ],
  ])('counts %s', (_, policy, writesPerHour, snapshots) => {
    expect(Math.round(estimateStore(policy, toLoad(writesPerHour)).snapshots)).toBe(snapshots);
  });

  it('includes what a lock keeps from deletion', () => {
    const [locked, unlocked] = [LOCKED, DEFAULT_SETUP_POLICY].map((each) =>
      estimateStore(each, toLoad(43_000)),
    );
    expect(locked!.snapshots).toBe(unlocked!.snapshots);
    expect(locked!.bytes).toBeGreaterThan(5 * unlocked!.bytes);
  });

  it('says whether the rate of writes is measured, and if the policy has no limit', () => {
    const describeFor = (...given: Parameters<typeof estimateStore>): string =>
      describeStoreEstimate(estimateStore(...given));
    expect(describeFor(LOCKED, toLoad(60))).toMatch(
      /about 76 snapshots and \d+ MB, at etcd's average of 60 writes/,
    );
    expect(describeFor(LOCKED, toLoad(1e6, 1))).toMatch(/190 snapshots .* an assumed 43,000 writes/);
    for (const retention of [undefined, { monthly: -1 }])
      expect(describeFor({ ...LOCKED, retention }, toLoad(60))).toContain('without a limit');
  });
});
