import {
  type Cluster,
  clusterByName,
  DEFAULT_SETUP_POLICY,
  newTimestampedId,
  recordPolicy,
} from '@etcd-kloset/kloset';
import { createMemoryStorage, newStore, putRecord } from '@etcd-kloset/kloset/testing';
import { describePlannedPolicies, type PlannedPolicy, planPolicies } from './plan-policy.ts';
import { type Plan } from './plan.ts';
import { type Session } from './session.ts';
import { deriveSetupKeys } from './setup-keys.ts';

let cluster: Cluster;
let survey: Partial<Plan['survey']>;

beforeEach(async () => {
  const clock = { now: new Date('2026-01-01T00:00:00Z') };
  const { store, ring, bundle } = await newStore(createMemoryStorage({ clock }));
  const keys = deriveSetupKeys(bundle);
  cluster = clusterByName(store, ring, 'prod');
  survey = { keys, withStore: (_, work) => work(store, keys) };
  for (let day = 1; day <= 60; day++) {
    clock.now = new Date(Date.UTC(2026, 0, day));
    await putRecord(cluster, {
      id: newTimestampedId(clock.now),
      cluster: 'prod',
      time: clock.now.toISOString(),
    });
  }
});

async function plan(options: Partial<Session['options']>, settings?: object): Promise<PlannedPolicy> {
  const session = {
    options,
    report: { warn: jest.fn() },
    parsePolicyVariables: () => ({}),
    parseStatusPolicy: () => ({}),
  };
  const hosts = [{ settings, variables: {}, access: { origin: undefined } }];
  const installation = { role: 'member', cluster: 'prod', survey, hosts, protection: {}, channels: [] };
  return (await planPolicies(session as unknown as Session, installation as unknown as Plan))[0]!;
}

describe('setup for a cluster with 60 daily snapshots', () => {
  const stored = { ...DEFAULT_SETUP_POLICY, retention: { daily: 365 }, rpoMs: 1_800_000 };

  it('returns to the stored policy on new hosts, and names what it needs again', async () => {
    await recordPolicy(cluster, { ...stored, channels: ['slack'], credentials: ['--host-credentials'] });
    expect(await plan({})).toMatchObject({
      policy: stored,
      preview: { removes: 0 },
      missing: ['the channel slack (--notify)', '--host-credentials'],
    });
  });

  it('shows what new rules change and remove', async () => {
    await recordPolicy(cluster, stored);
    expect(describePlannedPolicies([await plan({ retention: { daily: 7 } })]).slice(0, 3)).toEqual([
      ['policy', 'retention: --keep-daily 365 -> --keep-daily 7'],
      ['policy', 'THIS REMOVES 53 of 60 snapshots when retention runs next:'],
      ['policy', expect.stringMatching(/^ {2}20260101t/)],
    ]);
  });

  it('keeps what a host of release 0.3 has kept, even if the stored policy keeps less', async () => {
    await recordPolicy(cluster, DEFAULT_SETUP_POLICY);
    const { policy } = await plan({}, { prunes: true, retention: ['--keep-daily', 'unlimited'] });
    expect(policy.retention).toMatchObject({ hourly: 48, daily: -1 });
  });

  it('keeps everything if the earlier rules are unknown', async () => {
    expect(await plan({})).toMatchObject({ policy: { retention: undefined }, isDelegated: true });
  });
});
