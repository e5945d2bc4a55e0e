import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { provideTool, ToolUnavailableError } from '@etcd-kloset/testing';
import { runCommand } from '../run-command.ts';
import { CAMPAIGNS } from './campaigns.ts';
import { recordDurations, type TimedFile } from './durations.ts';
import { runJest } from './run-jest.ts';
import { buildIgnorePattern, SLOW_FILES } from './slow-files.ts';
import { type Counts, countTests, type JestReport, ONE_FAILURE } from './test-summary.ts';

const PROJECTS = ['unit', 'int', 'e2e', 'console'] as const;
const OWN_OPTIONS = [...PROJECTS, 'slow', 'all'].map((name) => `--${name}`);

/**
 * Fetches the test servers, builds the services and runs Jest. `--unit`, `--int`, `--e2e` and `--console` select
 * projects, and the default is all four. The slow files are left out, unless `--slow` selects only them or `--all` adds them.
 * All other arguments go to Jest.
 */
export async function runTests(args: readonly string[]): Promise<Counts> {
  const selected = PROJECTS.filter((project) => args.includes(`--${project}`));
  const projects: readonly string[] = selected.length === 0 ? PROJECTS : selected;
  const jestArgs = args.filter((arg) => !OWN_OPTIONS.includes(arg));
  if (!args.includes('--all')) {
    const suite = args.includes('--slow') ? 'slow' : 'quick';
    // This option comes last, because Jest would take a path after it for a further pattern.
    jestArgs.push(`--testPathIgnorePatterns=${buildIgnorePattern(suite)}`);
    if (suite === 'quick')
      console.log(
        `test: ${SLOW_FILES.length} slow files and the browser tests are left to \`npm run test:slow\`; --all includes them`,
      );
  }
  const isUnitOnly = projects.length === 1 && projects[0] === 'unit';
  if (!isUnitOnly && !((await fetchServers()) && buildServices())) return ONE_FAILURE;
  return runProjects(projects, jestArgs);
}

/** Runs the given Jest projects and counts their tests. */
export async function runProjects(projects: readonly string[], args: readonly string[]): Promise<Counts> {
  const folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-test-'));
  const outputFile = path.join(folder, 'report.json');
  try {
    const exitCode = await runJest([
      ...['--selectProjects', ...projects],
      ...['--json', `--outputFile=${outputFile}`, '--passWithNoTests'],
      ...args,
    ]);
    if (!existsSync(outputFile)) return ONE_FAILURE;
    const report = JSON.parse(readFileSync(outputFile, 'utf8')) as JestReport & { testResults: TimedFile[] };
    // A campaign runs some of the same files with more cases, so its durations would mislead.
    if (!projects.some((project) => CAMPAIGNS.includes(project))) recordDurations(report.testResults);
    const counts = countTests(report);
    return exitCode !== 0 && counts.failed === 0 ? { ...counts, failed: 1 } : counts;
  } catch (error) {
    // For example, bundling the CLI failed. The caller must still print the closing line.
    console.error(error);
    return ONE_FAILURE;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Returns whether the run may continue. Outside CI it may even without etcd or Redis, whose suites are then skipped. */
async function fetchServers(): Promise<boolean> {
  const log = (line: string): void => console.log(`test: ${line}`);
  const missing: string[] = [];
  for (const name of ['etcd-3.5', 'redis'] as const) {
    await provideTool(name, log).catch((error: unknown) => {
      if (!(error instanceof ToolUnavailableError)) throw error;
      console.error(`test: ${error.message}`);
      missing.push(name);
    });
  }
  return missing.length === 0 || process.env['CI'] !== 'true';
}

function buildServices(): boolean {
  return runCommand('build', process.execPath, ['tools/build-services.ts']);
}
