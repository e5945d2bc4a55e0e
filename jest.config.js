import { globSync, readFileSync } from 'node:fs';

/** Node runs the TypeScript files without a transform. See tools/native-jest/runner.ts. */
const common = {
  runner: '<rootDir>/tools/native-jest/runner.ts',
  extensionsToTreatAsEsm: ['.ts'],
  transform: {},
  modulePathIgnorePatterns: ['<rootDir>/.*/dist/', '<rootDir>/.cache/'],
};

/** Returns the test files that match `files` and contain `text`, as patterns for `testMatch`. */
function findFiles(files, text) {
  return globSync(files, { cwd: import.meta.dirname })
    .filter((file) => text.test(readFileSync(`${import.meta.dirname}/${file}`, 'utf8')))
    .map((file) => `<rootDir>/${file}`);
}

/** The test files with property tests, and those that run more cases when `randomTimes` is set. */
const RANDOM = findFiles(
  '{{apps,libs/*}/*/src/**/*.spec.ts,test/e2e/*.e2e-spec.ts}',
  /from 'fast-check'|\brandomTimes\b/,
);
/** The test files with further cases. See libs/base/testing/src/extended-run.ts. */
const EXTENDED = findFiles(
  '{{apps,libs/*}/*/src,test/{console,e2e,shipping}}/**/*spec.ts',
  /\b(isExtendedRun|extendedCases)\b/,
);

export default {
  reporters: ['default', '<rootDir>/tools/native-jest/progress.ts'],
  coverageProvider: 'v8',
  // Many tests wait for real servers, so two cores can serve more than two workers.
  maxWorkers: 5,
  testSequencer: '<rootDir>/tools/test-run/longest-first.mjs',
  // This limit only ends tests that hang. Real servers are slow on a busy machine.
  testTimeout: 300_000,
  projects: [
    { ...common, displayName: 'unit', testMatch: ['<rootDir>/{apps,libs,tools}/**/*.spec.ts'] },
    {
      ...common,
      displayName: 'int',
      testMatch: ['<rootDir>/{apps,libs}/**/*.int-spec.ts'],
    },
    { ...common, displayName: 'e2e', testMatch: ['<rootDir>/test/{e2e,shipping}/**/*.e2e-spec.ts'] },
    {
      ...common,
      displayName: 'console',
      testMatch: ['<rootDir>/test/console/**/*.console-spec.ts'],
      globals: { mostMinutes: 40 },
    },
    // The remaining projects are too slow for `.ci/run`. Each runs with `npm run test:NAME`.
    {
      ...common,
      displayName: 'compat',
      testMatch: [
        '<rootDir>/{apps,libs,test}/**/*.compat-spec.ts',
        // The project `int` runs these files against etcd 3.5 only (see `testedEtcdVersions`).
        '<rootDir>/libs/*/{backup,drill,inspect,snapshot-io}/src/**/{v2-data,early-warnings,drill,any-revision,probe-cluster,view-cluster,write-back,bumped-file,stored-state,opened-snapshot,real-etcd}.int-spec.ts',
      ],
      globals: { isCompat: true, mostMinutes: 60, printsEachTest: true },
    },
    {
      ...common,
      displayName: 'chaos',
      testMatch: [
        '<rootDir>/{apps,libs,test}/**/*.chaos-spec.ts',
        // The project `e2e` interrupts a recovery between two steps. Here, it is killed (see `runUntilOutput`).
        '<rootDir>/test/e2e/{recover,recover-one-host}.e2e-spec.ts',
      ],
      globals: { mostMinutes: 300, printsEachTest: true },
    },
    {
      ...common,
      displayName: 'fuzz',
      testMatch: ['<rootDir>/test/fuzz/**/*.fuzz-spec.ts', ...RANDOM],
      // Each property test runs this many times as many cases as in `npm test`.
      globals: { randomTimes: 30 },
    },
    {
      ...common,
      displayName: 'extended',
      testMatch: EXTENDED,
      globals: { isExtended: true, mostMinutes: 60, printsEachTest: true },
    },
    {
      ...common,
      displayName: 'cluster',
      testMatch: ['<rootDir>/test/cluster/**/*.cluster-spec.ts'],
      globals: { mostMinutes: 300, printsEachTest: true },
    },
    { ...common, displayName: 'image', testMatch: ['<rootDir>/test/shipping/**/*.image-spec.ts'] },
  ],
};
