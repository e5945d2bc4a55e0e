/* Draws policies in which no setting has its default, so that a program which ignores one of them gives itself away. */
import { DEFAULT_POLICY, type ProtectionPolicy } from '@etcd-kloset/kloset';
import { type DurationName } from '@etcd-kloset/kloset/policy-settings';
import { ZONE_OFFSET_HOURS } from './oracle/promises.ts';
import { type Random } from './runtime/random.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/**
 * The compiler asks for each new setting. The limits of monitoring allow for a follower that runs only during the writes. The
 * simulation retires no cluster.
 */
const DURATION_HOURS: Readonly<Record<Exclude<DurationName, 'keepRetiredForMs'>, readonly number[]>> = {
  snapshotIntervalMs: [12, 24],
  // With maintenance two hours after a backup, these windows begin a few minutes before the writes that precede one.
  recoveryWindowMs: [26.25, 50.25, 98.25, 218.25],
  maxKeepForMs: [20, 70, 130],
  rpoMs: [900, 1000],
  warnAgeMs: [700, 800],
  followIntervalMs: [0.1, 0.2],
  maxLagMs: [900, 1000],
  maxDrillAgeMs: [5000, 6000],
  warnDrillAgeMs: [3000, 4000],
  drillEveryMs: [100, 200],
  pruneEveryMs: [6, 20],
  checkEveryMs: [150, 200],
  checkWithinMs: [400, 900],
};

export function drawPolicy(random: Random): ProtectionPolicy {
  const drawCount = (most: number): number | undefined =>
    random.oneIn(2) ? random.between(1, most) : undefined;
  return {
    ...DEFAULT_POLICY,
    ...Object.fromEntries(
      Object.entries(DURATION_HOURS).map(([name, hours]) => [name, random.pick(hours) * HOUR_MS]),
    ),
    retention: {
      last: random.between(1, 3),
      hourly: drawCount(4),
      daily: drawCount(9),
      weekly: drawCount(3),
      monthly: drawCount(2),
      yearly: drawCount(1),
      within: random.oneIn(3) ? random.pick(['30h', '100h']) : undefined,
      timeZone: random.pick(Object.keys(ZONE_OFFSET_HOURS)),
    },
    lock: { mode: 'compliance', days: random.pick([33, 36]) },
    massDeletion: {
      minKeys: random.between(30, 60),
      minPercent: random.between(20, 40),
      hold: random.between(2, 20) * DAY_MS,
      ignoreNamespaces: ['scratch'],
      ignorePrefixes: ['/scratch/'],
    },
  };
}
