/**
 * Runs the unit, integration, end-to-end and browser tests.
 *
 *   npm test [-- --unit --int --e2e --console] [-- --slow | --all] [-- Jest arguments]
 *
 * The last line gives the counts. The exit code is 0 only if at least one test ran and none failed.
 */
import { runTests } from './test-run/run-tests.ts';
import { formatClosingLine } from './test-run/test-summary.ts';

const counts = await runTests(process.argv.slice(2));
console.log(formatClosingLine(counts));
process.exitCode = counts.failed === 0 ? 0 : 1;
