import { type Random } from '../../e2e/support/random.ts';

type How = 'kill' | 'pause' | 'drop' | 'blackhole';

/** One injected fault. */
export interface Fault {
  /** The delay after the previous fault, in milliseconds. */
  readonly afterMs: number;
  readonly victim: string;
  readonly how: How;
  /** The duration of the fault. A killed process is restarted after this time. */
  readonly forMs: number;
  /** Whether the next faults start while this one is still active. */
  readonly goesOn: boolean;
  /** Whether a killed Redis also loses its last second of writes. */
  readonly loses: boolean;
}

/** Long faults outlast the job locks, which expire after 30 s. */
const LONG_MS = [32_000, 40_000] as const;
const SHORT_MS = [200, 5000] as const;
/** The approximate number of rounds that pass during a long fault. */
const LONG_ROUNDS = 12;

/**
 * Chooses all faults in advance, so that they depend only on the seed.
 *
 * @param kinds the names of the fault targets, grouped by kind
 */
export function planFaults(
  random: Random,
  rounds: number,
  kinds: Readonly<Record<string, readonly string[]>>,
): Fault[] {
  const faults: Fault[] = [];
  let long: { readonly victim: string; readonly round: number } | undefined;
  for (let round = 0; round < rounds; round++) {
    if (long !== undefined && round - long.round > LONG_ROUNDS) long = undefined;
    // Pick the kind first, so that kinds with more instances are not hit more often.
    const victims = random.pick(Object.values(kinds)).filter((name) => name !== long?.victim);
    const victim = random.pick(victims.length > 0 ? victims : Object.values(kinds)[0]!);
    const how = random.pick<How>(['kill', 'kill', 'kill', 'pause', 'pause', 'drop', 'blackhole']);
    const mayBeLong = how === 'pause' || how === 'blackhole';
    const isLong = random.chance(0.3) && mayBeLong && long === undefined;
    if (isLong) long = { victim, round };
    const [least, most] = isLong ? LONG_MS : SHORT_MS;
    faults.push({
      afterMs: Math.round(random.between(0, 2500)),
      victim,
      how,
      forMs: Math.round(random.between(least, how === 'kill' ? 2500 : most)),
      goesOn: random.chance(0.25) || isLong,
      loses: random.chance(0.5),
    });
  }
  return faults;
}
