/**
 * Copies the durations that this clone has measured into the committed list, and prints the longest files of
 * `npm test`. Run it after `.ci/run`, on an otherwise idle machine:
 *
 *   npx node tools/update-durations.ts
 */
import { existsSync } from 'node:fs';
import path from 'node:path';
import {
  COMMITTED_DURATIONS,
  MEASURED_DURATIONS,
  readDurations,
  writeDurations,
} from './test-run/durations.ts';
import { SLOW_FILES } from './test-run/slow-files.ts';

const MIN_LISTED_SECONDS = 5;

const entries = Object.entries({
  ...readDurations(COMMITTED_DURATIONS),
  ...readDurations(MEASURED_DURATIONS),
})
  .filter(
    ([file, seconds]) =>
      seconds >= MIN_LISTED_SECONDS && existsSync(path.join(import.meta.dirname, '..', file)),
  )
  .map(([file, seconds]) => [file, Math.round(seconds)] as const)
  .sort((a, b) => b[1] - a[1]);
writeDurations(COMMITTED_DURATIONS, Object.fromEntries(entries));

console.log('The longest files of `npm test`:');
const quickEntries = entries.filter(
  ([file]) => !SLOW_FILES.includes(file) && !file.startsWith('test/console/'),
);
for (const [file, seconds] of quickEntries.slice(0, 30))
  console.log(`${String(seconds).padStart(5)} s  ${file}`);
