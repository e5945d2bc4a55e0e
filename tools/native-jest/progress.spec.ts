import path from 'node:path';
import type { AggregatedResult } from '@jest/test-result';
import Progress from './progress.ts';

it('the reporter names each missing prerequisite once, with the files that skipped tests for it', () => {
  const file = (name: string, status: string, ...titles: string[]): object => ({
    testFilePath: path.resolve(name),
    testResults: titles.map((title) => ({ status, title })),
  });
  const testResults = [
    file('b.spec.ts', 'pending', 'one [needs root]', 'two [needs root]', 'left out by a filter'),
    file('a.spec.ts', 'pending', 'three [needs root]', 'four [needs the program dpkg]'),
    file('c.spec.ts', 'passed', 'five'),
  ];
  const log = jest.spyOn(console, 'log').mockImplementation(() => undefined);
  new Progress().onRunComplete(undefined, { testResults } as AggregatedResult);
  const lines = log.mock.calls.flat() as unknown[];
  log.mockRestore();
  expect(lines).toEqual([
    'test: SKIPPED the tests in these files that need root\n  a.spec.ts\n  b.spec.ts',
    'test: SKIPPED the tests in these files that need the program dpkg\n  a.spec.ts',
  ]);
});
