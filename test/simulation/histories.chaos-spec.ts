import { FIRST_SEED, runSimulation } from './run-simulation.ts';

const MINUTES = Number(process.env['ETCD_KLOSET_SECONDS'] ?? 480) / 60;
const HISTORIES = process.env['ETCD_KLOSET_ROUNDS'] ?? '100000';
/** Shrinking a failure takes about a minute. */
const TIMEOUT_MS = (MINUTES + 10) * 60_000;

describe('random histories', () => {
  it(
    'give only right answers, earlier states with a warning, and true refusals',
    async () => {
      const output = await runSimulation([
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
