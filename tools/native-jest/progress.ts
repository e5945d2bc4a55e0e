import path from 'node:path';
import type { AggregatedResult } from '@jest/test-result';
import { SKIP_MARKER } from '../../libs/base/testing/src/tools/needs.ts';

const INTERVAL_MS = 30_000;

/** A reporter that prints progress at intervals, because Jest's status display needs a terminal, and lists skipped tests. */
export default class Progress {
  #startedAt = 0;
  #printedAt = 0;

  onRunStart({ numTotalTestSuites: files }: AggregatedResult): void {
    this.#startedAt = this.#printedAt = Date.now();
    console.log(`test: running ${files} test files, slowest first; each file is listed when it finishes`);
  }

  onTestResult(_test: unknown, _result: unknown, totals: AggregatedResult): void {
    const now = Date.now();
    if (now - this.#printedAt < INTERVAL_MS) return;
    this.#printedAt = now;
    const ended = totals.numPassedTestSuites + totals.numFailedTestSuites + totals.numPendingTestSuites;
    const minutes = ((now - this.#startedAt) / 60_000).toFixed(1);
    console.log(
      `test: ${ended} of ${totals.numTotalTestSuites} files after ${minutes} min: ${totals.numPassedTests} tests passed, ${totals.numFailedTests} failed`,
    );
  }

  /** Jest only counts skipped tests, and shows a file whose tests were all skipped as passed. */
  onRunComplete(_contexts: unknown, { testResults: files }: AggregatedResult): void {
    const filesByNeed = new Map<string, Set<string>>();
    for (const { testFilePath, testResults } of files)
      for (const { status, title } of testResults) {
        if (status !== 'pending' || !title.includes(SKIP_MARKER)) continue;
        const need = title.slice(title.indexOf(SKIP_MARKER) + SKIP_MARKER.length, -1);
        filesByNeed.set(need, (filesByNeed.get(need) ?? new Set()).add(path.relative('.', testFilePath)));
      }
    for (const [need, names] of filesByNeed)
      console.log(
        [`test: SKIPPED the tests in these files that need ${need}`, ...[...names].sort()].join('\n  '),
      );
  }

  getLastError(): undefined {
    return undefined;
  }
}
