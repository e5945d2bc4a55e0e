import type { Mutant } from './mutants.ts';
import type { Coverage, TestProcess } from './test-process.ts';

export type Verdict = 'killed' | 'survived' | 'not reached';

interface Selection {
  readonly testFile: string;
  readonly tests: readonly number[];
  readonly durationMs: number;
}

/** Runs the tests that reach the mutant, the fastest file first, until one fails. */
export async function judgeMutant(
  { id: mutantId, file }: Mutant,
  allMutants: readonly Mutant[],
  coverageByFile: Readonly<Record<string, Coverage>>,
  worker: TestProcess,
): Promise<Verdict> {
  // Only a new process evaluates a constant again, and every test that reaches its file may depend on it.
  const isAtLoad = Object.values(coverageByFile).some(({ atLoad }) => atLoad.includes(mutantId));
  const targets = new Set(
    isAtLoad ? allMutants.filter((each) => each.file === file).map(({ id }) => id) : [mutantId],
  );
  const selections = Object.entries(coverageByFile)
    .map(([testFile, coverage]) => selectTests(testFile, coverage, targets))
    .filter(({ tests }) => tests.length > 0)
    .sort((a, b) => a.durationMs - b.durationMs);
  if (selections.length === 0) return 'not reached';

  worker.loadWith(isAtLoad ? mutantId : undefined);
  for (const { testFile, tests, durationMs } of selections) {
    // The limit must not end a test that is only slow because the machine is busy.
    const timeoutMs = 30_000 + 5 * durationMs;
    const { failure, failedTest } = await worker.run(testFile, { mutantId, tests, timeoutMs });
    if (failure === undefined) continue;
    // A failure counts only if the mutant caused it, and not an earlier run in the same process.
    worker.loadWith(undefined);
    const control = await worker.run(testFile, {
      tests: failedTest === undefined ? tests : [failedTest],
      timeoutMs,
    });
    if (control.failure === undefined) return 'killed';
    worker.stop();
    const retry = await worker.run(testFile, { tests, timeoutMs });
    if (retry.failure !== undefined) throw new Error(`${testFile} fails without a mutant: ${retry.failure}`);
    worker.loadWith(isAtLoad ? mutantId : undefined);
    if ((await worker.run(testFile, { mutantId, tests, timeoutMs })).failure !== undefined) return 'killed';
  }
  return 'survived';
}

function selectTests(testFile: string, coverage: Coverage, targets: ReadonlySet<string>): Selection {
  const reaches = (ids: readonly string[]): boolean => ids.some((id) => targets.has(id));
  const selectsAll = reaches(coverage.shared);
  const tests = coverage.tests.flatMap(({ mutantIds }, index) =>
    selectsAll || reaches(mutantIds) ? [index] : [],
  );
  const durationMs = tests.reduce((sum, index) => sum + coverage.tests[index]!.durationMs, 0);
  return { testFile, tests, durationMs };
}
