/**
 * Counts the requests and downloads of the default installation on a locked bucket, after 1, 33 and 365 days:
 *
 *   npm run bench -- ageing [--days=N] [--minutes=60] [--host-files=25] [--old-segments=60] [--real-days=1] [--details] [--json]
 *
 * `--details` prints the requests by folder, and compares the objects of a generated day with those of a real one.
 * `--busy [--megabytes=400] [--hours=3] [--days=52]` instead compares the store of a busy cluster with the plan of `setup`.
 * With `--days`, `--save=FILE` keeps the aged bucket. `--load=FILE` then repeats `status` and the restores on it.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Installation } from './ageing/installation.ts';
import { measureRestores, measureStatus } from './ageing/measure-commands.ts';
import { type AgeingResult, measureAge } from './ageing/measure-age.ts';
import { measureGrowth } from './ageing/measure-growth.ts';
import { formatMegabytes, numberOption, printMeasurement } from './report.ts';

const days = numberOption('days', 0);
const log = process.argv.includes('--details') ? console.error : () => undefined;
const savedFile = fileOption('load');
if (savedFile !== undefined) {
  const installation = new Installation(mkdtempSync(path.join(tmpdir(), 'ageing-')), '127.0.0.1:1');
  try {
    await installation.load(savedFile);
    printCommands([await measureStatus(installation, log)], await measureRestores(installation, log));
  } finally {
    rmSync(installation.folder, { recursive: true });
  }
  process.exit();
} else if (process.argv.includes('--busy')) {
  const { plan, listed, storedSnapshots, bytes, dollars } = await measureGrowth(
    { megabytes: numberOption('megabytes', 400), hours: numberOption('hours', 3), days: days || 52 },
    log,
  );
  console.log(`Planned: ${plan.snapshots.toFixed(0)} snapshots, ${formatMegabytes(plan.bytes)}`);
  console.log(
    `Measured: ${listed.toFixed(0)} listed and ${storedSnapshots.toFixed(0)} stored snapshots, ${formatMegabytes(bytes)}`,
  );
  printMeasurement('deviation of the listed snapshots', Math.abs(listed / plan.snapshots - 1), 0.2);
  printMeasurement('deviation of the size', Math.abs(bytes / plan.bytes - 1), 0.2);
  printMeasurement('dollars a month for the maintenance of the small objects', dollars);
  process.exit();
} else if (days === 0) {
  for (const age of [1, 33, 365])
    execFileSync(process.execPath, [...process.argv.slice(1), `--days=${age}`], { stdio: 'inherit' });
} else {
  const result = await measureAge({
    days,
    minutes: numberOption('minutes', 60),
    oldSegments: numberOption('old-segments', 60),
    realDays: numberOption('real-days', 1),
    hostFiles: numberOption('host-files', 25),
    saveTo: fileOption('save'),
    log,
  });
  if (process.argv.includes('--json')) console.log(JSON.stringify(result));
  else printResult(result);
  // Timers that wait for the stopped clock would keep the process alive.
  process.exit();
}

function fileOption(name: string): string | undefined {
  return process.argv.find((word) => word.startsWith(`--${name}=`))?.slice(`--${name}=`.length);
}

function printResult({ units, restoreRequests, statusRequests, versions, turnover }: AgeingResult): void {
  console.log(
    `Day ${days}, with ${versions} object versions (${turnover.added} added and ${turnover.deleted} deleted in a day). For a month:`,
  );
  let [totalDollars, totalBytes] = [0, 0];
  for (const [unit, { requests, dollars, bytes }] of Object.entries(units)) {
    console.log(
      `  ${unit.padEnd(20)} ${requests.toFixed(0).padStart(8)} requests  $${dollars.toFixed(3)}  ${formatMegabytes(bytes)}`,
    );
    totalDollars += dollars;
    if (unit !== 'check') totalBytes += bytes;
  }
  printMeasurement('dollars for requests', totalDollars, 2.6);
  printMeasurement('GB downloaded, apart from checks', totalBytes / 1e9, 3);
  printCommands(statusRequests, restoreRequests);
}

function printCommands(statusRequests: readonly number[], restoreRequests: Record<string, number>): void {
  for (const [point, count] of Object.entries(restoreRequests))
    printMeasurement(`requests of a restore (${point})`, count, 150);
  printMeasurement(`requests of status (${statusRequests.join(', ')})`, Math.max(...statusRequests), 40);
}
