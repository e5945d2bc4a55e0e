/**
 * Runs a Jest project that is too slow for `npm test`, one test file at a time:
 *
 *   npx node tools/campaign.ts CAMPAIGN                  all parts, with the counts and the duration of each
 *   npx node tools/campaign.ts CAMPAIGN --part NAME      one part
 *   npx node tools/campaign.ts CAMPAIGN JEST-ARGUMENTS   the tests that the arguments select
 *   npx node tools/campaign.ts --list [CAMPAIGN…]        the parts of these or all campaigns, as JSON for the workflows
 */
import { runCommand } from './run-command.ts';
import {
  CAMPAIGNS,
  divideIntoParts,
  listProjectFiles,
  type Part,
  PART_MINUTES,
} from './test-run/campaigns.ts';
import { runProjects } from './test-run/run-tests.ts';
import { addCounts, type Counts, formatClosingLine, ONE_FAILURE } from './test-run/test-summary.ts';

const [project = '', ...args] = process.argv.slice(2);
const projectFiles = await listProjectFiles();
const listParts = (campaign: string): Part[] => divideIntoParts(campaign, projectFiles.get(campaign) ?? []);
/** Booting a cluster takes longer than the usual limit for a test. */
const jestOptions = ['--runInBand', ...(project === 'cluster' ? ['--testTimeout=3600000'] : [])];

if (project === '--list') {
  if (args.some((name) => !CAMPAIGNS.includes(name)))
    throw new Error(`The campaigns are ${CAMPAIGNS.join(', ')}.`);
  const parts = (args.length === 0 ? CAMPAIGNS : args).flatMap((campaign) =>
    listParts(campaign).map(({ name }) => ({ campaign, part: name })),
  );
  console.log(JSON.stringify(parts));
} else {
  const counts = await runCampaign();
  console.log(formatClosingLine(counts));
  process.exitCode = counts.failed === 0 ? 0 : 1;
}

async function runCampaign(): Promise<Counts> {
  if (!CAMPAIGNS.includes(project)) return refuse(`Name a campaign: ${CAMPAIGNS.join(', ')}.`);
  const isOnePart = args[0] === '--part';
  const parts = listParts(project).filter(({ name }) => !isOnePart || name === args[1]);
  if (parts.length === 0) {
    const names = listParts(project).map(({ name }) => name);
    return refuse(`Name a part of ${project}: ${names.join(', ')}.`);
  }
  // Some servers take minutes to build, and only the setup script shows progress. If it fails, the suites that need
  // the missing server report that.
  if (project === 'compat' && args.length === 0)
    runCommand('setup', process.execPath, ['tools/setup.ts', '--all']);
  if (!runCommand('build', 'npm', ['run', '--silent', 'build'])) return ONE_FAILURE;
  if (isOnePart || args.length === 0) return runParts(parts, args.slice(2));
  return runProjects([project], [...jestOptions, ...args]);
}

async function runParts(parts: readonly Part[], jestArgs: readonly string[]): Promise<Counts> {
  const results: { line: string; counts: Counts }[] = [];
  for (const { name, files } of parts) {
    const start = performance.now();
    const counts = await runProjects([project], [...jestOptions, ...jestArgs, '--runTestsByPath', ...files]);
    const minutes = (performance.now() - start) / 60_000;
    const remark = minutes > PART_MINUTES ? `; a part should take at most ${PART_MINUTES} min` : '';
    results.push({
      counts,
      line: `${name}: ${formatClosingLine(counts)} in ${minutes.toFixed(1)} min${remark}`,
    });
  }
  for (const { line } of results) console.log(`${project} ${line}`);
  return addCounts(results.map(({ counts }) => counts));
}

function refuse(message: string): Counts {
  console.error(message);
  return ONE_FAILURE;
}
