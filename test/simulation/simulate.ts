/**
 * Runs random or stored histories against the product's real code. See README.md.
 *
 *   npx node test/simulation/simulate.ts [--seed N[,N...]] [--histories N] [--minutes N] [--events N] [--shrink N] [--unlocked] [--save] [--log] [--operations]
 *   npx node test/simulation/simulate.ts --regressions [--seed N[,N...]] [--other-store] [--log]
 */
import { parseArgs } from 'node:util';
import { readRegressions, saveRegression } from './regressions.ts';
import type { History } from './run-history.ts';
import { replaceGlobals } from './runtime/replace-globals.ts';
import { replaceModules } from './runtime/replace-modules.ts';

const { values: options } = parseArgs({
  options: {
    seed: { type: 'string' },
    histories: { type: 'string', default: '1000' },
    minutes: { type: 'string', default: '8' },
    events: { type: 'string', default: '30' },
    shrink: { type: 'string', default: '3' },
    unlocked: { type: 'boolean', default: false },
    regressions: { type: 'boolean', default: false },
    'other-store': { type: 'boolean', default: false },
    save: { type: 'boolean', default: false },
    log: { type: 'boolean', default: false },
    operations: { type: 'boolean', default: false },
  },
});

// The product must be loaded after the replacements, because its modules keep references to some of them.
replaceModules();
replaceGlobals();
// Node.js throws and catches errors inside its cryptography, and their stack traces take a tenth of the time.
Error.stackTraceLimit = options.log ? 10 : 0;
await (await import('./runtime/in-process-threads.ts')).loadThreads();
const { describeEvent, generateHistory } = await import('./events.ts');
const { addShortIntervals } = await import('./short-intervals.ts');
const { addOperatorEvents } = await import('./operator-events.ts');
const { Random } = await import('./runtime/random.ts');
const { FIRST_EXTENDED_SEED, FIRST_POLICY_SEED } = await import('./world.ts');
const { runHistory, shrinkHistory } = await import('./run-history.ts');

function generateEvents(seed: number): ReturnType<typeof generateHistory> {
  const events = generateHistory(seed, Number(options.events));
  if (seed < FIRST_EXTENDED_SEED) return events;
  const extended = addShortIntervals(seed, events);
  return seed < FIRST_POLICY_SEED || seed % 3 === 0
    ? extended
    : addOperatorEvents(new Random(`operator ${seed}`), extended);
}

/** A list of seeds is run as it is. */
function* generateHistories(): Generator<History> {
  const [firstSeed = 2e9 + (Date.now() % 1e9)] = seeds ?? [];
  const total = seeds !== undefined && seeds.length > 1 ? seeds.length : Number(options.histories);
  console.log(`Running histories from seed ${firstSeed} on.`);
  for (let index = 0; index < total && process.uptime() < 60 * Number(options.minutes); index++) {
    const seed = seeds?.[index] ?? firstSeed + index;
    yield { seed, isLocked: !options.unlocked, events: generateEvents(seed) };
  }
}

/** A regression runs on the kind of store on which it failed, unless `--other-store` selects the other kind. */
function listRegressions(): History[] {
  return readRegressions(seeds).map((each) => ({
    ...each,
    isLocked: each.isLocked !== options['other-store'],
  }));
}

const seeds = options.seed?.split(',').map(Number);
const failuresByRule = new Map<string, History[]>();
let histories = 0;
for (const history of options.regressions ? listRegressions() : generateHistories()) {
  const { seed } = history;
  const { violations, log, etcd } = await runHistory(history);
  histories++;
  if (options.log && violations.length === 0) console.log(`seed ${seed}\n${log.join('\n')}`);
  if (violations.length > 0) console.log(`Seed ${seed} has failed.`);
  if (options.operations) console.log(`operations ${seed} ${JSON.stringify(etcd.operations)}`);
  for (const rule of new Set(violations.map((each) => each.rule)))
    failuresByRule.set(rule, [...(failuresByRule.get(rule) ?? []), history]);
}
const { user, system } = process.cpuUsage();
const failures = new Set([...failuresByRule.values()].flat()).size;
console.log(
  `${histories} histories, ${failures} failed, ${Math.round((histories * 60e6) / (user + system))} per minute of CPU time.`,
);

for (const [index, [rule, failed]] of [...failuresByRule].entries()) {
  const failedSeeds = failed.slice(0, 12).map(({ seed }) => seed);
  console.log(`\nFAILED: ${rule}\n  in ${failed.length} histories, with --seed ${failedSeeds.join(',')}`);
  const isShrunk = options.regressions || index < Number(options.shrink);
  const history = isShrunk && !options.regressions ? await shrinkHistory(failed[0]!, rule) : failed[0]!;
  const { violations, log } = await runHistory(history);
  console.log(`  ${violations.find((each) => each.rule === rule)?.detail ?? 'The failure did not repeat.'}`);
  const end = log.findIndex((line) => line.includes(`VIOLATION ${rule}`));
  const lines = options.log ? log.slice(0, end) : isShrunk ? history.events.map(describeEvent) : [];
  for (const line of lines) console.log(`    ${line}`);
  // A history can break several rules, and a seed has one file.
  if (options.save && index === 0) console.log(`  Saved as ${saveRegression({ ...history, rule })}.`);
}
process.exitCode = failures === 0 ? 0 : 1;
