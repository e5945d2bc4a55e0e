/** The worker process that `runner.ts` starts. It runs one test file at a time. */
import { setImmediate } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { jestExpect } from '@jest/expect';
import { ModernFakeTimers } from '@jest/fake-timers';
import type { Circus, Config } from '@jest/types';
import { addEventHandler, default as circus, getState, resetState, run } from 'jest-circus';
import { ModuleMocker } from 'jest-mock';
import './hooks.ts';
import { startCoverage, takeCoverage } from './coverage.ts';
import { expect } from './quick-expect.ts';
import { closeForgottenRedisClients } from './redis-clients.ts';
import { type FileAnswer, type FileToRun, MALLOC_SETTINGS, MAX_WORKER_RSS } from './runner.ts';
import { toTestResult } from './test-result.ts';

// Child processes of tests must not inherit the malloc settings.
for (const name of Object.keys(MALLOC_SETTINGS)) Reflect.deleteProperty(process.env, name);
let isFirstFile = true;
/** A suite may replace `Date` for all of its tests. */
const readRealTime = Date.now;
const mocker = new ModuleMocker(globalThis);
const timers = new ModernFakeTimers({
  global: globalThis,
  config: { fakeTimers: {} } as Config.ProjectConfig,
});
Object.assign(globalThis, circus, {
  expect,
  jest: {
    fn: mocker.fn.bind(mocker),
    spyOn: mocker.spyOn.bind(mocker),
    restoreAllMocks: mocker.restoreAllMocks.bind(mocker),
    useFakeTimers: (config: Config.FakeTimersConfig = {}) => {
      timers.useFakeTimers({
        ...config,
        // Node's streams and sockets depend on these two functions, so they are never faked.
        doNotFake: [...(config.doNotFake ?? []), 'nextTick', 'queueMicrotask'],
      });
    },
    useRealTimers: timers.useRealTimers.bind(timers),
    advanceTimersByTime: timers.advanceTimersByTime.bind(timers),
    advanceTimersByTimeAsync: timers.advanceTimersByTimeAsync.bind(timers),
  },
});

addEventHandler((event) => {
  if (event.name === 'test_start') {
    jestExpect.setState({ currentTestName: event.test.name, assertionCalls: 0 });
  } else if (event.name === 'test_done') {
    for (const { error } of jestExpect.extractExpectedAssertionsErrors()) event.test.errors.push(error);
    if (Reflect.get(globalThis, 'printsEachTest') === true) printResult(event.test);
  }
});

/** Jest reports a file only when it has finished, which takes many minutes in a campaign. */
function printResult({ name, errors, startedAt }: Circus.TestEntry): void {
  const seconds = ((readRealTime() - (startedAt ?? 0)) / 1000).toFixed(0);
  const causes = errors.map((error: unknown) => formatError(Array.isArray(error) ? error[0] : error));
  console.error(
    [`test: ${causes.length > 0 ? 'failed' : 'passed'} in ${seconds} s: ${name}`, ...causes].join('\n'),
  );
}

/** Unhandled rejections. An entry is removed again if the test handles the promise later. */
const rejected = new Map<Promise<unknown>, unknown>();
process.on('unhandledRejection', (error, promise) => rejected.set(promise, error));
process.on('rejectionHandled', (promise) => rejected.delete(promise));
const thrown: unknown[] = [];
process.on('uncaughtException', (error) => thrown.push(error));

process.on('message', (file: FileToRun) => {
  void runFile(file).then((answer) => {
    if (process.memoryUsage.rss() > MAX_WORKER_RSS)
      globalThis.gc!({ type: 'major', execution: 'sync', flavor: 'last-resort' });
    process.send!({ ...answer, rss: process.memoryUsage.rss() });
  });
});
process.on('disconnect', () => process.exit());

async function runFile(file: FileToRun): Promise<FileAnswer> {
  const environment = { ...process.env };
  try {
    resetState();
    const state = getState();
    state.testTimeout = file.testTimeout;
    state.testNamePattern =
      file.testNamePattern === undefined ? undefined : new RegExp(file.testNamePattern, 'i');
    jestExpect.setState({ testPath: file.path });
    Object.assign(
      globalThis,
      { isCompat: undefined, isExtended: undefined, printsEachTest: undefined, randomTimes: undefined },
      file.globals,
    );
    if (file.collectCoverage) await startCoverage();
    // A static import would load the library before coverage has started.
    if (isFirstFile) (await import('@etcd-kloset/timing')).keepThreadPoolAwake();
    isFirstFile = false;
    const start = Date.now();
    await import(pathToFileURL(file.path).href);
    const { testResults, unhandledErrors } = await run();
    await setImmediate();
    const strayErrors = [
      ...unhandledErrors,
      ...thrown.splice(0),
      ...rejected.values(),
      ...closeForgottenRedisClients(),
    ];
    rejected.clear();
    const result = toTestResult(file.path, testResults, strayErrors.map(formatError), start);
    if (file.collectCoverage) result.v8Coverage = await takeCoverage();
    return { result };
  } catch (error) {
    return { failure: { message: '', stack: formatError(error) } };
  } finally {
    mocker.restoreAllMocks();
    process.env = environment;
  }
}

function formatError(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
