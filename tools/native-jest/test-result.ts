import { createEmptyTestResult, type AssertionResult, type TestResult } from '@jest/test-result';
import type { Circus } from '@jest/types';

/** Jest's reporter prints the duration of each file that takes longer than this. */
const SLOW_FILE_MS = 5000;

/** Converts the results of jest-circus for one file to the format that Jest's reporters expect. */
export function toTestResult(
  file: string,
  tests: Circus.TestResults,
  unhandled: readonly string[],
  start: number,
): TestResult {
  const testResults = tests.map(toAssertionResult);
  const count = (status: AssertionResult['status']): number =>
    testResults.filter((each) => each.status === status).length;
  const end = Date.now();
  const failures = testResults.flatMap(({ fullName, failureMessages }) =>
    failureMessages.map((message) => `  ● ${fullName}\n\n${formatFailure(message)}`),
  );
  const strayErrors = unhandled.map((message) => `  ● outside of a test\n\n${formatFailure(message)}`);
  const empty = createEmptyTestResult();
  return {
    ...empty,
    testFilePath: file,
    testResults,
    numPassingTests: count('passed'),
    numFailingTests: count('failed'),
    numPendingTests: count('pending'),
    numTodoTests: count('todo'),
    perfStats: { ...empty.perfStats, start, end, runtime: end - start, slow: end - start > SLOW_FILE_MS },
    ...(strayErrors.length > 0 && { testExecError: { message: '', stack: unhandled.join('\n') } }),
    failureMessage:
      failures.length + strayErrors.length === 0 ? null : [...failures, ...strayErrors].join('\n\n'),
  };
}

function toAssertionResult({ testPath, status, errors, duration }: Circus.TestResult): AssertionResult {
  // The first element is the file's implicit root block.
  const [, ...names] = testPath;
  const title = names.pop() ?? '';
  return {
    ancestorTitles: names,
    title,
    fullName: [...names, title].join(' '),
    status:
      status === 'skip' ? 'pending' : status === 'done' ? (errors.length > 0 ? 'failed' : 'passed') : status,
    duration,
    failureMessages: [...errors],
    failureDetails: [],
    numPassingAsserts: 0,
  } as unknown as AssertionResult;
}

/** Indents an error message, and removes the stack frames of Jest, Node and this runner. */
function formatFailure(text: string): string {
  const lines = text
    .split('\n')
    .filter((line) => !/^\s+at .*(node_modules\/jest-circus|\(node:|tools\/native-jest)/.test(line));
  return lines.map((line) => `    ${line}`).join('\n');
}
