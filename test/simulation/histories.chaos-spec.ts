import { FIRST_SEED, runSimulation } from './run-simulation.ts';

/** Each of the two kinds of store gets half of the time. */
const MINUTES = Number(process.env['ETCD_KLOSET_SECONDS'] ?? 480) / 60 / 2;
const HISTORIES = process.env['ETCD_KLOSET_ROUNDS'] ?? '100000';
/** Shrinking a failure takes about a minute. */
const TIMEOUT_MS = (MINUTES + 10) * 60_000;

it('the histories that once failed also pass on the other kind of store', async () => {
  expect(await runSimulation(['--regressions', '--other-store'])).toMatch(/^[1-9]\d* histories, 0 failed/m);
}, 1_200_000);

describe.each([
  ['locked stores', []],
  ['--unlocked', ['--unlocked']],
])('random histories with %s', (_name, storeOptions: string[]) => {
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
