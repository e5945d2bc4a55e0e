/**
 * Extends the worker of the Jest runner: it loads the instrumented code in place of the sources, switches one mutant
 * on, and can run the same test file many times. Its arguments are the file with that code, and optionally a mutant
 * that is on while the modules load.
 */
import { readFileSync } from 'node:fs';
import { registerHooks, stripTypeScriptTypes } from 'node:module';
import path from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { Circus } from '@jest/types';
import { addEventHandler } from 'jest-circus';
import type { FileToRun } from '../native-jest/runner.ts';
import '../native-jest/worker.ts';
import type { Instrumented } from './mutants.ts';
import { ROOT } from './scope.ts';
import type { Coverage, TestRun } from './test-process.ts';

/** The variables that the code from StrykerJS reads and writes. It counts hits by test, or else as `static`. */
interface StrykerState {
  activeMutant?: string | undefined;
  currentTestId?: string | undefined;
  hitCount?: number;
  hitLimit?: number;
  readonly mutantCoverage: {
    static: Record<string, number>;
    perTest: Record<string, Record<string, number>>;
  };
}

/** Ends a loop that a mutant has made endless. */
const MAX_HITS = 5_000_000;
/** The test id for the hits of a test file's own top level, and of its hooks for all tests. */
const SHARED = 'shared';

const stryker: StrykerState = { mutantCoverage: { static: {}, perTest: {} }, hitLimit: MAX_HITS };
Object.assign(globalThis, { __stryker__: stryker });
const { code } = JSON.parse(readFileSync(process.argv[2]!, 'utf8')) as Instrumented;
const testCode = new Map<string, string>();
let run: TestRun;
let runCount = 0;
let tests: Circus.TestEntry[] = [];

registerHooks({
  // Node evaluates a module once for each URL.
  resolve: (specifier, context, next) =>
    specifier.endsWith('.spec.ts')
      ? { url: `${specifier}?run=${runCount}`, shortCircuit: true }
      : next(specifier, context),
  load(url, context, next) {
    if (!url.startsWith('file:')) return next(url, context);
    const file = fileURLToPath(url);
    if (file.endsWith('.spec.ts') && !testCode.has(file))
      testCode.set(file, stripTypeScriptTypes(readFileSync(file, 'utf8')));
    const source = testCode.get(file) ?? code[path.relative(ROOT, file)];
    return source === undefined ? next(url, context) : { format: 'module', source, shortCircuit: true };
  },
});

// All sources load first, so `static` counts exactly the code that runs once for each process.
stryker.activeMutant = process.argv[3];
const loading = Promise.all(
  Object.keys(code).map((file) => import(pathToFileURL(path.join(ROOT, file)).href)),
);

const [runFile] = process.listeners('message') as ((file: FileToRun) => void)[];
process.removeAllListeners('message').on('message', (message: TestRun) => {
  void loading.then(
    () => {
      run = message;
      runCount++;
      Object.assign(stryker, { activeMutant: run.mutantId, currentTestId: SHARED, hitCount: 0 });
      stryker.mutantCoverage.perTest = {};
      runFile!(run.file);
    },
    (error: unknown) => process.send!({ failure: { message: '', stack: String(error) } }),
  );
});

addEventHandler((event, state) => {
  if (event.name === 'run_start') {
    tests = listTests(state.rootDescribeBlock);
    for (const [index, test] of tests.entries()) if (run.tests?.includes(index) === false) test.mode = 'skip';
  } else if (event.name === 'test_start') {
    stryker.currentTestId = String(tests.indexOf(event.test));
  } else if (event.name === 'test_done') {
    stryker.currentTestId = SHARED;
    if (event.test.errors.length > 0) for (const test of tests) test.mode = 'skip';
  } else if (event.name === 'run_finish' && run.tests === undefined && run.mutantId === undefined) {
    const { perTest, static: atLoad } = stryker.mutantCoverage;
    const coverage: Coverage = {
      atLoad: Object.keys(atLoad),
      shared: Object.keys(perTest[SHARED] ?? {}),
      tests: tests.map((test, index) => ({
        durationMs: test.duration ?? 0,
        mutantIds: Object.keys(perTest[index] ?? {}),
      })),
    };
    process.send!({ coverage });
  }
});

function listTests(block: Circus.DescribeBlock): Circus.TestEntry[] {
  return block.children.flatMap((child) => (child.type === 'test' ? [child] : listTests(child)));
}
