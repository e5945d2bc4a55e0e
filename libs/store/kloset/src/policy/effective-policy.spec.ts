import { DAY_MS, HOUR_MS } from '@etcd-kloset/timing';
import { type KeyRole } from '../keys/key-ring.ts';
import { listPolicyChanges } from './compare-policies.ts';
import { resolvePolicy } from './effective-policy.ts';
import { DEFAULT_POLICY, type ProtectionPolicy } from './protection-policy.ts';

const NOW = new Date('2026-03-01T00:00:00Z');
const POLICY: ProtectionPolicy = {
  ...DEFAULT_POLICY,
  retention: { daily: 30 },
  recoveryWindowMs: 30 * DAY_MS,
  rpoMs: 2 * HOUR_MS,
  warnAgeMs: HOUR_MS,
  lock: { mode: 'compliance', days: 30 },
};
const signedBy = (signer: KeyRole) => ({ policy: POLICY, signer, layers: { [signer]: POLICY } });

describe('the effective policy', () => {
  it('takes each value from the override with the highest precedence, and names it', () => {
    const { policy, findSource } = resolvePolicy(signedBy('keeper'), {
      overrides: {
        defaults: { warnDrillAgeMs: 1 },
        configuration: { rpoMs: 2, maxLagMs: 2, maxDrillAgeMs: 2 },
        variable: { rpoMs: 3, maxLagMs: 3 },
        option: { rpoMs: 4 },
      },
    });
    const names = ['rpoMs', 'maxLagMs', 'maxDrillAgeMs', 'recoveryWindowMs'] as const;
    expect(names.map((name) => [policy[name], findSource(name)])).toEqual([
      [4, 'option'],
      [3, 'variable'],
      [2, 'configuration'],
      [30 * DAY_MS, 'keeper'],
    ]);
    expect([policy.warnDrillAgeMs, policy.warnAgeMs]).toEqual([undefined, undefined]);
  });

  it("lets only the owner key override what the owner's policy keeps", () => {
    const overrides = { option: { recoveryWindowMs: DAY_MS, massDeletion: { ignoreNamespaces: ['*'] } } };
    const [keeper, owner] = (['keeper', 'owner'] as const).map((role) =>
      resolvePolicy(signedBy('owner'), { overrides, role }),
    );
    expect(keeper!.isWindowRefused).toBe(true);
    expect(keeper!.findSource('recoveryWindowMs')).toBe('owner');
    expect(listPolicyChanges(POLICY, { ...POLICY, ...keeper!.promised })).toEqual([]);
    expect(keeper!.policy.massDeletion).toMatchObject(overrides.option.massDeletion);
    expect(owner!.promised).toMatchObject({
      recoveryWindowMs: DAY_MS,
      massDeletion: { ignoreNamespaces: [] },
    });
    expect([keeper!.overruledWindowMs, owner!.overruledWindowMs]).toEqual([undefined, 30 * DAY_MS]);
    expect(owner!.findUndeletable(NOW)).toMatchObject({
      recoveryWindowMs: 30 * DAY_MS,
      massDeletion: { ignoreNamespaces: [] },
    });
  });

  it("does not let the configuration weaken the owner's policy", () => {
    const configuration = { retention: { daily: 2, weekly: 8 }, recoveryWindowMs: DAY_MS, rpoMs: HOUR_MS };
    const { policy, findSource } = resolvePolicy(signedBy('owner'), {
      overrides: { configuration },
      role: 'owner',
    });
    expect(policy).toMatchObject({
      retention: { daily: 30, weekly: 8 },
      recoveryWindowMs: 30 * DAY_MS,
      rpoMs: HOUR_MS,
    });
    expect([findSource('recoveryWindowMs'), findSource('rpoMs')]).toEqual(['owner', 'configuration']);
  });

  it('locks and copies what the stored policy or an override keeps', () => {
    const variable = {
      retention: { daily: 2, weekly: 8 },
      recoveryWindowMs: DAY_MS,
      massDeletion: { ignoreNamespaces: ['*'] },
    };
    const { findProtected } = resolvePolicy(signedBy('keeper'), { overrides: { variable }, role: 'keeper' });
    expect(findProtected(NOW)).toMatchObject({
      retention: { daily: 30, weekly: 8 },
      recoveryWindowMs: 30 * DAY_MS,
      massDeletion: { ignoreNamespaces: [] },
    });
  });

  it("adds a host's own rules to its variables until a key that can delete has recorded a policy", () => {
    const overrides = { variable: { retention: { daily: 7, weekly: 4 } }, hostRules: { daily: 14 } };
    expect(resolvePolicy({ policy: undefined }, { overrides }).listed.retention).toEqual({
      daily: 14,
      weekly: 4,
    });
    expect(
      resolvePolicy(signedBy('keeper'), { overrides: { hostRules: { last: 1 } } }).listed.retention,
    ).toEqual(POLICY.retention);
  });

  it.each([
    [7, 7, undefined],
    [90, 30, 90],
  ])('gives new objects a first lock for an address with %d days', (days, firstDays, refusedLockDays) => {
    expect(resolvePolicy(signedBy('owner'), { addressLock: { mode: 'governance', days } })).toMatchObject({
      policy: { lock: POLICY.lock },
      firstLock: { mode: 'governance', days: firstDays },
      refusedLockDays,
    });
  });
});
