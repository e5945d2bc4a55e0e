/**
 * Runs the steps of `.ci/run`. Every step runs even if an earlier one failed.
 *
 *   .ci/run                          all steps
 *   .ci/run STEP… [--shard=1/4]      the named steps, with one share of their test files
 *
 * The closing line counts tests. Failed test files and failed checks are listed before it, and make the exit code 1.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { requireChromium, ToolUnavailableError } from '@etcd-kloset/testing';
import { runTests } from './test-run/run-tests.ts';
import { addCounts, type Counts, formatClosingLine, ONE_FAILURE } from './test-run/test-summary.ts';

/** A missing browser is a failure, so that CI cannot pass without the browser tests. */
async function runSlowTests(jestArgs: readonly string[]): Promise<Counts> {
  const browserFailures = await requireChromium().then(
    () => [],
    (error: unknown) => {
      if (!(error instanceof ToolUnavailableError)) throw error;
      console.error(`test: the browser tests cannot run: ${error.message}`);
      return [ONE_FAILURE];
    },
  );
  return addCounts([await runTests(['--slow', ...jestArgs]), ...browserFailures]);
}

/** Returns whether the npm script has succeeded. */
async function runCheck(script: string): Promise<boolean> {
  console.log(`test: ${script}: npm run ${script}`);
  const [code] = (await once(spawn('npm', ['run', '--silent', script], { stdio: 'inherit' }), 'exit')) as [
    number | null,
  ];
  return code === 0;
}

/** The npm scripts that pass or fail as a whole. They run at the same time, because each mostly uses one core. */
const CHECKS = ['lint', 'typecheck', 'site'];
const SUITES: Readonly<Record<string, (jestArgs: readonly string[]) => Promise<Counts>>> = {
  quick: runTests,
  slow: runSlowTests,
};
const STEPS = [...CHECKS, ...Object.keys(SUITES)];

const shardArgs = process.argv.slice(2).filter((arg) => arg.startsWith('--shard='));
const namedSteps = process.argv.slice(2).filter((arg) => !shardArgs.includes(arg));
if (namedSteps.some((step) => !STEPS.includes(step))) {
  console.error(`Usage: .ci/run [${STEPS.join(' | ')}]… [--shard=N/COUNT]`);
  console.log(formatClosingLine(ONE_FAILURE));
  process.exit(1);
}
const isSelected = (step: string): boolean => namedSteps.length === 0 || namedSteps.includes(step);

const durationLines: string[] = [];
async function timeStep<Result>(step: string, work: () => Promise<Result>): Promise<Result> {
  const start = performance.now();
  const result = await work();
  durationLines.push(`test: the step ${step} took ${((performance.now() - start) / 60_000).toFixed(1)} min`);
  return result;
}

const checks = CHECKS.filter(isSelected);
const checkResults = await Promise.all(checks.map((script) => timeStep(script, () => runCheck(script))));
const failedChecks = checks.filter((_, index) => !checkResults[index]);
const results: Counts[] = [];
for (const [suite, runSuite] of Object.entries(SUITES))
  if (isSelected(suite)) results.push(await timeStep(suite, () => runSuite(shardArgs)));
const counts = addCounts(results);
for (const line of durationLines) console.log(line);
for (const failure of counts.failures ?? []) console.log(`CI FAILED: ${failure}`);
for (const script of failedChecks)
  console.log(`CI FAILED: \`npm run ${script}\` reported errors (see above).`);
console.log(formatClosingLine(counts));
process.exitCode = counts.failed === 0 && failedChecks.length === 0 ? 0 : 1;
