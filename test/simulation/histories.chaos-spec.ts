import { FIRST_SEED, runSimulation } from './run-simulation.ts';

/** Each of the two kinds of store gets half of the time. */
const MINUTES = Number(process.env['ETCD_KLOSET_SECONDS'] ?? 480) / 60 / 2;
const HISTORIES = process.env['ETCD_KLOSET_ROUNDS'] ?? '100000';
/** Shrinking a failure takes about a minute. */
const TIMEOUT_MS = (MINUTES + 10) * 60_000;
/** This limit only ends a run that hangs. The seeds below need several minutes of CPU time. */
const REGRESSION_MINUTES = 15;
/** Rare combinations that once gave a wrong answer. A change to the generator can turn them into other histories. */
const REGRESSION_SEEDS = [
  149, 183, 1000391, 2000061, 2000281, 2000472, 2000475, 2002441, 2002493, 2002608, 2002822, 2003015, 2003108,
  2003111, 2003126, 2003295, 2003400, 2003605, 2004233, 2004359, 2004636, 2004883, 3000201, 3000235, 3000265,
  3000669, 3000885, 3001009, 3001197, 3001360, 3001555, 3001587, 3001760, 3002020, 5000069, 5000105, 5000241,
  511477003, 525683928, 534806542, 538201371, 600000061, 600000613, 600000621, 610000449, 610000588,
  620000099, 700000991, 700002483, 710000787, 710000996, 1100000006, 1100000116, 1200000869, 1200000968,
  1200001167, 1200001392, 1200001723, 1200001849, 1300000280, 1300000295, 1300001253, 1300002411, 1400001091,
  1500000110, 1500000799, 1500002483, 1500002832, 1500003614, 1558103097, 1578918910, 1580810467, 1700000010,
  1712828581, 1712828708, 1715701837, 1715701843, 1746436242, 1748111998, 1748112147, 1749946862, 1749946965,
  1760000307, 1760000467, 1760000489, 1762000390, 1763000125, 2100000014, 2219672647, 2431593761, 2431594025,
  2431594069, 2506536863, 2508995052, 2512112305, 2512112392, 2513546273, 2513546335, 2600000008, 2611000453,
  2923288675, 2970550107, 2970550157, 2970550169, 2970550205, 2978207279, 2978207282, 2978207299, 2978207407,
  2979033745, 2979033810,
];

describe.each([
  ['locked stores', []],
  ['--unlocked', ['--unlocked']],
])('random histories with %s', (_name, storeOptions: string[]) => {
  it(
    'pass with the seeds that once failed',
    async () => {
      const options = ['--seed', REGRESSION_SEEDS.join(','), '--minutes', String(REGRESSION_MINUTES)];
      expect(await runSimulation([...storeOptions, ...options])).toContain(
        `\n${REGRESSION_SEEDS.length} histories, 0 failed`,
      );
    },
    (REGRESSION_MINUTES + 10) * 60_000,
  );

  it(
    'give only the answers that the rules allow',
    async () => {
      const output = await runSimulation([
        ...storeOptions,
        '--seed',
        FIRST_SEED,
        '--histories',
        HISTORIES,
        '--minutes',
        String(MINUTES),
      ]);
      console.log(output);
      expect(output).toMatch(/^[1-9]\d* histories, 0 failed/m);
    },
    TIMEOUT_MS,
  );
});
