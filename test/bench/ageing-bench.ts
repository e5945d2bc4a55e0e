/**
 * Counts the requests and downloads of the default installation on a locked bucket, after 1, 33 and 365 days:
 *
 *   npm run bench -- ageing [--days=N] [--minutes=60] [--host-files=0] [--old-segments=60] [--real-days=1] [--details] [--json]
 *
 * `--details` prints the requests by folder, and compares the objects of a generated day with those of a real one.
 */
import { execFileSync } from 'node:child_process';
import { type AgeingResult, measureAge } from './ageing/measure-age.ts';
import { formatMegabytes, numberOption, printMeasurement } from './report.ts';

const days = numberOption('days', 0);
if (days === 0) {
  for (const age of [1, 33, 365])
    execFileSync(process.execPath, [...process.argv.slice(1), `--days=${age}`], { stdio: 'inherit' });
} else {
  const result = await measureAge({
    days,
    minutes: numberOption('minutes', 60),
    oldSegments: numberOption('old-segments', 60),
    realDays: numberOption('real-days', 1),
    hostFiles: numberOption('host-files', 0),
    log: process.argv.includes('--details') ? console.error : () => undefined,
  });
  if (process.argv.includes('--json')) console.log(JSON.stringify(result));
  else printResult(result);
  // Timers that wait for the stopped clock would keep the process alive.
  process.exit();
}

function printResult({ units, restoreRequests, statusRequests, versions }: AgeingResult): void {
  console.log(`Day ${days}, with ${versions} object versions. For a month:`);
  let [totalDollars, totalBytes] = [0, 0];
  for (const [unit, { requests, dollars, bytes }] of Object.entries(units)) {
    console.log(
      `  ${unit.padEnd(20)} ${requests.toFixed(0).padStart(8)} requests  $${dollars.toFixed(3)}  ${formatMegabytes(bytes)}`,
    );
    totalDollars += dollars;
    if (unit !== 'check') totalBytes += bytes;
  }
  printMeasurement('dollars for requests', totalDollars, 1.5);
  printMeasurement('GB downloaded, apart from checks', totalBytes / 1e9, 3);
  printMeasurement(
    `requests of a restore (${restoreRequests.join(', ')})`,
    Math.max(...restoreRequests),
    150,
  );
  printMeasurement(`requests of status (${statusRequests.join(', ')})`, Math.max(...statusRequests), 40);
}
