/**
 * Runs directed histories, by default all of them. A name also selects all scenarios that begin with it. See README.md.
 *
 *   npx node test/simulation/simulate-scenarios.ts [--seed N] [--fault NAME] [--log] [SCENARIO...]
 */
import { AssertionError } from 'node:assert';
import { parseArgs } from 'node:util';
import { FAULTS } from './faults/faults.ts';
import { replaceGlobals, seedEntropy } from './runtime/replace-globals.ts';
import { replaceModules } from './runtime/replace-modules.ts';
import { scheduler } from './runtime/scheduler.ts';
import { clearCachedResults } from './runtime/speed-ups.ts';

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: 'string', default: '2' },
    fault: { type: 'string' },
    log: { type: 'boolean', default: false },
  },
});
const fault = FAULTS.find(({ name }) => name === options.fault);
if (options.fault !== undefined && fault === undefined)
  throw new Error(`Choose one of these faults: ${FAULTS.map(({ name }) => name).join('; ')}.`);

// The product must be loaded after the replacements, because its modules keep references to some of them.
replaceModules(fault);
replaceGlobals();
Error.stackTraceLimit = options.log ? 10 : 0;
await (await import('./runtime/in-process-threads.ts')).loadThreads();
const { killProcesses } = await import('./run-history.ts');
const { Script } = await import('./scenarios/script.ts');
const { World } = await import('./world.ts');
const scenarios = {
  ...(await import('./scenarios/incidents.ts')).INCIDENTS,
  ...(await import('./scenarios/misuse.ts')).MISUSE_SCENARIOS,
  ...(await import('./scenarios/months.ts')).MONTHS,
  ...(await import('./scenarios/year.ts')).YEAR,
  ...(await import('./scenarios/holds.ts')).HOLDS,
  ...(await import('./scenarios/policies.ts')).POLICIES,
};

for (const prefix of positionals.length > 0 ? positionals : [fault?.caughtBy ?? '']) {
  const selected = Object.entries(scenarios).filter(([name]) => name.startsWith(prefix));
  if (selected.length === 0)
    throw new Error(`Choose one of these scenarios: ${Object.keys(scenarios).join(', ')}.`);
  for (const [name, scenario] of selected) {
    scheduler.reset();
    clearCachedResults();
    seedEntropy(Number(options.seed));
    const world = new World(Number(options.seed), !name.endsWith('/unlocked'));
    const result = await scheduler.run(new Script(world).play(scenario)).then(
      () => 'passed',
      (error: unknown) =>
        error instanceof AssertionError ? `failed: ${error.message}` : `crashed: ${(error as Error).stack}`,
    );
    await scheduler.run(killProcesses(world));
    if (options.log) console.log(world.log.join('\n'));
    console.log(`${name} ${result}`);
    if (result !== 'passed') process.exitCode = 1;
  }
}
