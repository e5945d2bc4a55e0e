/**
 * Reports retired terms in user-facing text and in declared names, and exits with 1 if there are any:
 *
 *   npx node tools/wording/check.ts [PATH…]   default: the whole repository
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { applyExceptions, findRetiredNames } from './find-retired-names.ts';
import { findRetiredTerms } from './find-retired-terms.ts';

const USER_FACING = [
  /\.md$/,
  /^(apps|libs\/[^/]+)\/[^/]+\/src\/.*\.tsx?$/,
  /^(charts|observability|docs)\/.*\.(yaml|json|txt)$/,
];
/** Tests and their support, and generated files, whose text is checked at its source. */
const SKIPPED = [
  /[.-]spec\.tsx?$|\.test\.yaml$|\/(testing|spec-support|conformance)\//,
  /\.data\.ts$|\/api-types\.ts$|\/etcd-kloset\.schema\.json$|^charts\/[^/]+\/files\//,
];

const listing = [
  'ls-files',
  '-z',
  '--cached',
  '--others',
  '--exclude-standard',
  '--',
  ...process.argv.slice(2),
];
const files = execFileSync('git', listing, { encoding: 'utf8' })
  .split('\0')
  .filter((file) => USER_FACING.some((pattern) => pattern.test(file)))
  .filter((file) => !SKIPPED.some((pattern) => pattern.test(file)) && existsSync(file));

const sources = files.map((file) => ({ file, source: readFileSync(file, 'utf8') }));
const terms = sources.flatMap(({ file, source }) =>
  findRetiredTerms(file, source).map((finding) => ({ file, ...finding })),
);
const { violations, unusedExceptions } = applyExceptions(
  sources.flatMap(({ file, source }) => (/\.tsx?$/.test(file) ? findRetiredNames(file, source) : [])),
);

for (const { file, line, found, instead } of [...terms, ...violations]) {
  console.log(`${file}:${line}: "${found}" → ${instead}`);
  process.exitCode = 1;
}
// Only a check of the whole repository shows that an exception is unused.
for (const exception of process.argv.length > 2 ? [] : unusedExceptions) {
  console.log(`tools/wording/retired-names.ts: remove the unused exception "${exception}"`);
  process.exitCode = 1;
}
