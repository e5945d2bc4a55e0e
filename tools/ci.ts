/**
 * Runs lint, the type check, `npm test` and the browser tests. Every step runs even if an earlier one failed.
 *
 * The closing line counts tests. A failed lint or type check is named on the line before it, and makes the exit code 1.
 */
import { requireChromium, ToolUnavailableError } from '@etcd-kloset/testing';
import { runCommand } from './run-command.ts';
import { runProjects, runTests } from './test-run/run-tests.ts';
import { addCounts, type Counts, formatClosingLine, ONE_FAILURE } from './test-run/test-summary.ts';

/** A missing browser is a failure, so that CI cannot pass without the browser tests. */
async function runBrowserTests(): Promise<Counts> {
  try {
    await requireChromium();
  } catch (error) {
    if (!(error instanceof ToolUnavailableError)) throw error;
    console.error(`test: the browser tests cannot run: ${error.message}`);
    return ONE_FAILURE;
  }
  return runProjects(['console'], ['--runInBand']);
}

const failedChecks = ['lint', 'typecheck'].filter(
  (script) => !runCommand(script, 'npm', ['run', '--silent', script]),
);
const counts = addCounts([await runTests([]), await runBrowserTests()]);
for (const script of failedChecks)
  console.log(`CI FAILED: \`npm run ${script}\` reported errors (see above).`);
console.log(formatClosingLine(counts));
process.exitCode = counts.failed === 0 && failedChecks.length === 0 ? 0 : 1;
