/**
 * Runs a week of each workload, with and without compaction. See README.md.
 *
 *   npx node test/simulation/simulate-weeks.ts [WORKLOAD...]
 */
import { replaceGlobals, seedEntropy } from './runtime/replace-globals.ts';
import { replaceModules } from './runtime/replace-modules.ts';
import { scheduler } from './runtime/scheduler.ts';
import { WORKLOADS } from './weeks/workloads.ts';

// The product must be loaded after the replacements, because its modules keep references to some of them.
replaceModules();
replaceGlobals();
Error.stackTraceLimit = 0;
await (await import('./runtime/in-process-threads.ts')).loadThreads();
const { Week } = await import('./weeks/week.ts');
const { World } = await import('./world.ts');

for (const name of process.argv.length > 2 ? process.argv.slice(2) : Object.keys(WORKLOADS))
  for (const compacts of [false, true]) {
    scheduler.reset();
    seedEntropy(1);
    const result = await scheduler
      .run(new Week(new World(1), WORKLOADS[name]!, compacts).run())
      .then(() => 'passed', String);
    console.log(`${name} ${compacts ? 'with' : 'without'} compaction: ${result}`);
    if (result !== 'passed') process.exitCode = 1;
  }
