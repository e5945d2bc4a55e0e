/**
 * Runs random histories against the product's real code. See README.md.
 *
 *   npx node test/simulation/simulate.ts [--seed N[,N...]] [--histories N] [--minutes N] [--events N] [--shrink N] [--unlocked] [--log] [--operations]
 */
import { parseArgs } from 'node:util';
import { replaceGlobals } from './runtime/replace-globals.ts';
import { replaceModules } from './runtime/replace-modules.ts';

const { values: options } = parseArgs({
  options: {
    seed: { type: 'string', default: String(2e9 + (Date.now() % 1e9)) },
    histories: { type: 'string', default: '1000' },
    minutes: { type: 'string', default: '8' },
    events: { type: 'string', default: '30' },
    shrink: { type: 'string', default: '3' },
    unlocked: { type: 'boolean', default: false },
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

const isLocked = !options.unlocked;
/** A list of seeds is run as it is. */
const seedList = options.seed.split(',').map(Number);
const total = seedList.length > 1 ? seedList.length : Number(options.histories);
const failingSeeds = new Map<string, number[]>();
let histories = 0;
console.log(`Running histories from seed ${seedList[0]!} on.`);
for (; histories < total && process.uptime() < 60 * Number(options.minutes); histories++) {
  const seed = seedList[histories] ?? seedList[0]! + histories;
  const { violations, log, etcd } = await runHistory(seed, generateEvents(seed), isLocked);
  if (options.log && violations.length === 0) console.log(`seed ${seed}\n${log.join('\n')}`);
  if (violations.length > 0) console.log(`Seed ${seed} has failed.`);
  if (options.operations) console.log(`operations ${seed} ${JSON.stringify(etcd.operations)}`);
  for (const rule of new Set(violations.map((each) => each.rule)))
    failingSeeds.set(rule, [...(failingSeeds.get(rule) ?? []), seed]);
}
const { user, system } = process.cpuUsage();
const failures = new Set([...failingSeeds.values()].flat()).size;
console.log(
  `${histories} histories, ${failures} failed, ${Math.round((histories * 60e6) / (user + system))} per minute of CPU time.`,
);

for (const [index, [rule, seeds]] of [...failingSeeds].entries()) {
  const [seed] = seeds as [number];
  console.log(
    `\nFAILED: ${rule}\n  in ${seeds.length} histories, with --seed ${seeds.slice(0, 12).join(',')}`,
  );
  const generated = generateEvents(seed);
  const events =
    index < Number(options.shrink) ? await shrinkHistory(seed, generated, rule, isLocked) : generated;
  const { violations, log } = await runHistory(seed, events, isLocked);
  console.log(`  ${violations.find((each) => each.rule === rule)?.detail ?? 'The failure did not repeat.'}`);
  const end = log.findIndex((line) => line.includes(`VIOLATION ${rule}`));
  const lines = options.log ? log.slice(0, end) : events === generated ? [] : events.map(describeEvent);
  for (const line of lines) console.log(`    ${line}`);
}
process.exitCode = failures === 0 ? 0 : 1;
