import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import type { Config } from '@jest/types';
import type { Test, TestResult } from '@jest/test-result';

interface Watcher {
  isInterrupted(): boolean;
}

/** The message that asks a worker to run one test file. */
export interface FileToRun {
  readonly path: string;
  readonly globals: Readonly<Record<string, unknown>>;
  readonly testTimeout: number;
  readonly testNamePattern: string | undefined;
  readonly collectCoverage: boolean;
}

export type FileAnswer =
  | { readonly result: TestResult }
  | { readonly failure: { readonly message: string; readonly stack: string } };

/**
 * The time limit for one file, which catches hangs that no test timeout covers. The slowest file takes five
 * minutes on a slow machine. A project can raise the limit with the global `mostMinutes`.
 */
const MAX_FILE_MINUTES = 20;
/** `rss` is the worker's resident memory after the file, in bytes. */
type Answer = FileAnswer & { readonly rss: number };

/**
 * Above this resident size in bytes, a worker collects garbage, and it is replaced if that does not help.
 * Large workers fork slowly (50 ms at 1 GB, 2 ms at 50 MB), and the tests start thousands of processes.
 */
export const MAX_WORKER_RSS = 700 * 1024 * 1024;
/**
 * These settings make glibc return freed memory to the system immediately. With the defaults, a worker must
 * be replaced every ten files, and each new worker loads all modules again.
 */
export const MALLOC_SETTINGS = {
  MALLOC_ARENA_MAX: '1',
  MALLOC_MMAP_THRESHOLD_: '131072',
  MALLOC_TRIM_THRESHOLD_: '1048576',
};
/**
 * These V8 flags reduce garbage collection, which otherwise takes a quarter of the test time. Collection uses
 * one thread because the other workers occupy the other CPUs, and large buffers do not trigger a full
 * collection.
 */
const GC_FLAGS = [
  '--single-threaded-gc',
  '--no-incremental-marking',
  '--external-memory-accounted-in-global-limit',
  '--initial-old-space-size=400',
  '--expose-gc',
];
const WORKER = path.join(import.meta.dirname, 'worker.ts');

/**
 * Runs test files in a few long-lived Node processes, each of which loads a module only once. Jest's default
 * runner reloads all modules for every file, which takes longer than most tests.
 */
export default class NativeRunner {
  readonly #globalConfig: Config.GlobalConfig;
  constructor(globalConfig: Config.GlobalConfig) {
    this.#globalConfig = globalConfig;
  }

  async runTests(
    tests: readonly Test[],
    watcher: Watcher,
    onStart: (test: Test) => Promise<void>,
    onResult: (test: Test, result: TestResult) => Promise<void>,
    onFailure: (test: Test, error: unknown) => Promise<void>,
  ): Promise<void> {
    const queue = [...tests];
    const { maxWorkers, testTimeout, testNamePattern, collectCoverage } = this.#globalConfig;
    const runQueuedTests = async (): Promise<void> => {
      let worker: ChildProcess | undefined;
      for (let test = queue.shift(); test !== undefined && !watcher.isInterrupted(); test = queue.shift()) {
        await onStart(test);
        worker = worker?.connected === true ? worker : startWorker();
        const { globals } = test.context.config;
        const file = {
          path: test.path,
          globals,
          testTimeout: testTimeout ?? 5000,
          testNamePattern,
          collectCoverage,
        };
        try {
          const answer = await runInWorker(worker, file);
          if ('failure' in answer) await onFailure(test, answer.failure);
          else await onResult(test, answer.result);
          if (answer.rss > MAX_WORKER_RSS) await stopWorker(worker);
        } catch (error) {
          await onFailure(test, error);
        }
      }
      if (worker?.connected === true) await stopWorker(worker);
    };
    await Promise.all(Array.from({ length: Math.min(maxWorkers, tests.length) }, runQueuedTests));
  }
}

function startWorker(): ChildProcess {
  return fork(WORKER, {
    serialization: 'advanced',
    env: { ...process.env, ...MALLOC_SETTINGS },
    execArgv: GC_FLAGS,
  });
}

async function stopWorker(worker: ChildProcess): Promise<void> {
  worker.disconnect();
  await once(worker, 'exit');
}

function runInWorker(worker: ChildProcess, file: FileToRun): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const guard = setTimeout(
      () => worker.kill('SIGKILL'),
      Number(file.globals['mostMinutes'] ?? MAX_FILE_MINUTES) * 60_000,
    );
    const removeListeners = (): void => {
      clearTimeout(guard);
      worker.off('message', onMessage);
      worker.off('exit', onExit);
    };
    const onMessage = (answer: unknown): void => {
      removeListeners();
      resolve(answer as Answer);
    };
    const onExit = (code: number | null, signal: string | null): void => {
      removeListeners();
      reject(new Error(`The test worker exited unexpectedly with ${signal ?? code ?? 'an unknown status'}.`));
    };
    worker.on('message', onMessage);
    worker.on('exit', onExit);
    worker.send(file);
  });
}
