import { runSimulation } from '../simulation/run-simulation.ts';

it.each(['incident', 'hold', 'months', 'misuse'])(
  'the simulation passes the scenarios of the group %s',
  async (group) => {
    expect(await runSimulation([group], 'simulate-scenarios.ts')).toMatch(/^(?:\S+ passed\n)+$/);
  },
  600_000,
);
