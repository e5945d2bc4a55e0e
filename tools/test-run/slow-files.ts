import { readFileSync } from 'node:fs';
import path from 'node:path';

/** The test files that `npm test` leaves to `npm run test:slow`, as paths from the repository's root. */
export const SLOW_FILES: readonly string[] = readFileSync(
  path.join(import.meta.dirname, 'slow-files.txt'),
  'utf8',
)
  .split('\n')
  .filter((line) => line !== '' && !line.startsWith('#'));

/** Returns the regular expression for the absolute paths of all test files that are not in the given suite. All browser tests are slow. */
export function buildIgnorePattern(suite: 'quick' | 'slow'): string {
  const slow = `(/(${SLOW_FILES.join('|').replaceAll('.', '[.]')})|[.]console-spec[.]ts)$`;
  return suite === 'quick' ? `/node_modules/|${slow}` : `^(?!.*${slow})`;
}
