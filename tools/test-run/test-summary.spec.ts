import path from 'node:path';
import { addCounts, formatClosingLine, countTests, type JestReport, ONE_FAILURE } from './test-summary.ts';

const good: JestReport = {
  numPassedTests: 12,
  numFailedTests: 0,
  numPendingTests: 0,
  numTodoTests: 0,
  testResults: [
    { name: 'good.spec.ts', status: 'passed', message: '', assertionResults: [{ status: 'passed' }] },
  ],
  success: true,
};
const failedFile = {
  name: path.resolve('libs/failed.spec.ts'),
  status: 'failed',
  message: '● adds\n\n  Expected: 2\n',
  assertionResults: [{ status: 'failed' }],
};
const brokenFile = { name: 'broken.spec.ts', status: 'failed', message: 'SyntaxError', assertionResults: [] };

describe('the closing line of a test run', () => {
  it('contains only the counts', () => {
    expect(formatClosingLine(countTests(good))).toBe('12 passed, 0 failed');
  });

  it('names skipped tests when there are any', () => {
    expect(formatClosingLine(countTests({ ...good, numPendingTests: 2, numTodoTests: 1 }))).toBe(
      '12 passed, 0 failed, 3 skipped',
    );
  });

  it('counts a suite that could not be loaded as a failure', () => {
    const report = {
      ...good,
      numFailedTests: 1,
      testResults: [failedFile, brokenFile, brokenFile],
      success: false,
    };
    expect(formatClosingLine(countTests(report))).toBe('12 passed, 3 failed');
  });

  it('counts a failed test once, even if its file also had an unhandled error', () => {
    const report = {
      ...good,
      numFailedTests: 1,
      numRuntimeErrorTestSuites: 1,
      testResults: [failedFile],
      success: false,
    };
    expect(formatClosingLine(countTests(report))).toBe('12 passed, 1 failed');
  });

  it('is a failure when no test was executed', () => {
    expect(countTests({ ...good, numPassedTests: 0 }).failed).toBe(1);
    expect(countTests({ ...good, numPassedTests: 0, numPendingTests: 4 }).failed).toBe(1);
  });

  it('is a failure when Jest fails for another reason or writes no report', () => {
    expect(countTests({ ...good, success: false }).failed).toBe(1);
    expect(countTests(undefined)).toEqual({ passed: 0, failed: 1, skipped: 0 });
  });
});

describe('the failures of several runs', () => {
  it('name each failed file with its errors', () => {
    const runs = [
      countTests({ ...good, testResults: [...good.testResults, failedFile] }),
      ONE_FAILURE,
      countTests({ ...good, testResults: [brokenFile] }),
    ];
    expect(addCounts(runs).failures).toEqual([
      'libs/failed.spec.ts\n● adds\n  Expected: 2',
      'broken.spec.ts\nSyntaxError',
    ]);
  });

  it('contain only the start of a long error', () => {
    const { failures } = countTests({
      ...good,
      testResults: [{ ...failedFile, message: 'line\n'.repeat(1000) }],
    });
    expect(failures).toEqual([`libs/failed.spec.ts${'\nline'.repeat(15)}`]);
  });
});
