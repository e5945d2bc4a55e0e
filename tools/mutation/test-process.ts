import { type ChildProcess, fork } from 'node:child_process';
import path from 'node:path';
import type { FileAnswer, FileToRun } from '../native-jest/runner.ts';
import { ROOT } from './scope.ts';

/** The message that asks the worker to run a test file until its first failure. */
export interface TestRun {
  readonly file: FileToRun;
  readonly mutantId: string | undefined;
  /** The positions of the tests in the file. The default is all tests. */
  readonly tests: readonly number[] | undefined;
}

/** The ids of the mutants that a test file reaches. */
export interface Coverage {
  /** Reached while the sources load. */
  readonly atLoad: readonly string[];
  /** Reached outside a test, so that every test of the file may depend on them. */
  readonly shared: readonly string[];
  readonly tests: readonly { readonly durationMs: number; readonly mutantIds: readonly string[] }[];
}

interface RunResult {
  readonly failure?: string;
  /** The position of the test that failed. */
  readonly failedTest?: number;
  /** Present after a run of all tests without a mutant. */
  readonly coverage?: Coverage;
}

interface RunOptions {
  readonly mutantId?: string;
  readonly tests?: readonly number[];
  readonly timeoutMs: number;
}

/** One worker, which starts when it is needed and keeps its modules loaded between runs. */
export class TestProcess {
  readonly #instrumentedFile: string;
  readonly #env: NodeJS.ProcessEnv;
  #worker: ChildProcess | undefined;
  #mutantAtLoad: string | undefined;

  constructor(instrumentedFile: string, env: NodeJS.ProcessEnv) {
    this.#instrumentedFile = instrumentedFile;
    this.#env = env;
  }

  /** Sets the mutant that is on while the sources load. Changing it takes a new worker. */
  loadWith(mutantId: string | undefined): void {
    if (mutantId !== this.#mutantAtLoad) this.stop();
    this.#mutantAtLoad = mutantId;
  }

  run(testFile: string, { mutantId, tests, timeoutMs }: RunOptions): Promise<RunResult> {
    const worker = (this.#worker ??= fork(
      path.join(import.meta.dirname, 'worker.ts'),
      [this.#instrumentedFile, ...(this.#mutantAtLoad === undefined ? [] : [this.#mutantAtLoad])],
      {
        serialization: 'advanced',
        env: this.#env,
        execArgv: ['--expose-gc', '--single-threaded-gc', '--no-warnings'],
      },
    ));
    return new Promise((resolve) => {
      let coverage: Coverage | undefined;
      const finish = (result: RunResult): void => {
        clearTimeout(guard);
        worker.removeAllListeners('message').removeAllListeners('exit');
        resolve({ ...result, ...(coverage && { coverage }) });
      };
      const abort = (failure: string): void => {
        finish({ failure });
        this.stop();
      };
      const guard = setTimeout(abort, timeoutMs, 'The tests did not finish.');
      worker.on('exit', () => {
        abort('The test process exited.');
      });
      worker.on('message', (answer: FileAnswer | { readonly coverage: Coverage }) => {
        if ('coverage' in answer) coverage = answer.coverage;
        else finish(toRunResult(answer));
      });
      const file: FileToRun = {
        path: path.join(ROOT, testFile),
        globals: {},
        testTimeout: 2 * timeoutMs,
        testNamePattern: undefined,
        collectCoverage: false,
      };
      worker.send({ file, mutantId, tests } satisfies TestRun);
    });
  }

  stop(): void {
    this.#worker?.kill('SIGKILL');
    this.#worker = undefined;
  }
}

function toRunResult(answer: FileAnswer): RunResult {
  if ('failure' in answer) return { failure: answer.failure.stack };
  const { testResults, testExecError } = answer.result;
  const failedTest = testResults.findIndex(({ status }) => status === 'failed');
  if (failedTest === -1)
    return testExecError === undefined ? {} : { failure: testExecError.stack ?? testExecError.message };
  const { fullName, failureMessages } = testResults[failedTest]!;
  return { failure: [fullName, ...failureMessages].join('\n'), failedTest };
}
