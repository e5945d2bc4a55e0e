import { FIRST_SEED, runSimulation } from './run-simulation.ts';

it('months of maintenance keep their promises with a new seed', async () => {
  console.log(`Running the months with --seed ${FIRST_SEED}.`);
  expect(await runSimulation(['--seed', FIRST_SEED, 'months'], 'simulate-scenarios.ts')).toMatch(
    /^(?:\S+ passed\n)+$/,
  );
});

it('random policies keep what they promise and nothing else, with a new seed', async () => {
  expect(await runSimulation(['--seed', FIRST_SEED, 'policies'], 'simulate-scenarios.ts')).toMatch(
    /^(?:\S+ passed\n)+$/,
  );
}, 600_000);

// Only clusters with an even seed have a UID.
it.each([0, 1])(
  'a year of ordinary operation needs no confirmation, with the new seed plus %i',
  async (offset) => {
    expect(
      await runSimulation(['--seed', String(Number(FIRST_SEED) + offset), 'year'], 'simulate-scenarios.ts'),
    ).toBe('year passed\n');
  },
  1_200_000,
);
