import { runSimulation } from '../run-simulation.ts';
import { FAULTS } from './faults.ts';

describe.each([...Map.groupBy(FAULTS, ({ caughtBy }) => caughtBy)])('the scenario %s', (scenario, faults) => {
  it('passes without a fault', async () => {
    expect(await runSimulation([scenario], 'simulate-scenarios.ts')).toBe(`${scenario} passed\n`);
  });

  // A replacement that only makes the product crash does not count.
  it.each(faults.map(({ name }) => name))('fails if %s', async (name) => {
    const output = await runSimulation(['--fault', name], 'simulate-scenarios.ts');
    console.log(`If ${name}, ${output}`);
    expect(output).toContain(`${scenario} failed: `);
    expect(output).not.toContain('crash');
  });
});
