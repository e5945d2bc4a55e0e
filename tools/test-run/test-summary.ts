import path from 'node:path';

/** The fields of Jest's `--json` report that the summary of a run needs. */
export interface JestReport {
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  readonly numPendingTests: number;
  readonly numTodoTests: number;
  /** One entry per test file. */
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    /** Jest's description of the file's failures. */
    readonly message: string;
    readonly assertionResults: readonly { readonly status: string }[];
  }[];
  /** This can be false although no test failed, for example after an error in a reporter. */
  readonly success: boolean;
}

export interface Counts {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  /** The name and the errors of each failed file. */
  readonly failures?: readonly string[];
}

const MAX_FAILURE_LINES = 15;

/** The result of a run that could not start. */
export const ONE_FAILURE: Counts = { passed: 0, failed: 1, skipped: 0 };

/**
 * Counts each failed test once. A file that fails without a failed test, for example because it does not load,
 * counts as one failure. So does a run that has no report, executed no test, or failed for any other reason.
 */
export function countTests(report: JestReport | undefined): Counts {
  if (report === undefined) return ONE_FAILURE;
  const passed = report.numPassedTests;
  const skipped = report.numPendingTests + report.numTodoTests;
  const failedFiles = report.testResults.filter(({ status }) => status === 'failed');
  const brokenFiles = failedFiles.filter(
    (file) => !file.assertionResults.some(({ status }) => status === 'failed'),
  );
  const failed = report.numFailedTests + brokenFiles.length;
  const hasOtherFailure = failed === 0 && (!report.success || passed === 0);
  return {
    passed,
    failed: hasOtherFailure ? 1 : failed,
    skipped,
    failures: failedFiles.map(describeFailure),
  };
}

function describeFailure({ name, message }: JestReport['testResults'][number]): string {
  const lines = message.split('\n').filter((line) => line.trim() !== '');
  return [path.relative('.', name), ...lines.slice(0, MAX_FAILURE_LINES)].join('\n');
}

export function addCounts(runs: readonly Counts[]): Counts {
  const sum = (field: 'passed' | 'failed' | 'skipped'): number =>
    runs.reduce((total, run) => total + run[field], 0);
  return {
    passed: sum('passed'),
    failed: sum('failed'),
    skipped: sum('skipped'),
    failures: runs.flatMap(({ failures }) => failures ?? []),
  };
}

/** CI systems parse this line, so its format must not change. */
export function formatClosingLine({ passed, failed, skipped }: Counts): string {
  return `${passed} passed, ${failed} failed${skipped === 0 ? '' : `, ${skipped} skipped`}`;
}
