/**
 * Runs a week of each workload, with and without compaction. See README.md.
 *
 *   npx node test/simulation/simulate-weeks.ts [Vault | 'Vault with compaction' ...]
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

const weeks = Object.entries(WORKLOADS).flatMap(([name, workload]) =>
  [false, true].map((compacts) => ({
    title: `${name} ${compacts ? 'with' : 'without'} compaction`,
    workload,
    compacts,
  })),
);
for (const prefix of process.argv.length > 2 ? process.argv.slice(2) : ['']) {
  const selected = weeks.filter(({ title }) => title.startsWith(prefix));
  if (selected.length === 0)
    throw new Error(`Choose one of these weeks: ${weeks.map(({ title }) => title).join(', ')}.`);
  for (const { title, workload, compacts } of selected) {
    scheduler.reset();
    seedEntropy(1);
    const result = await scheduler
      .run(new Week(new World(1), workload, compacts).run())
      .then(() => 'passed', String);
    console.log(`${title}: ${result}`);
    if (result !== 'passed') process.exitCode = 1;
  }
}
