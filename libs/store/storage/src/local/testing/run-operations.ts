import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { resolveTestProgram } from '@etcd-kloset/testing';

const program = resolveTestProgram(path.join(import.meta.dirname, 'operations-main.ts'));

export interface Answer {
  readonly result?: unknown;
  readonly code?: string;
  readonly retryable?: boolean;
  readonly message?: string;
}

export interface Run {
  readonly answers: readonly Answer[];
  readonly signal: NodeJS.Signals | null;
  readonly exitCode: number | null;
  readonly errorOutput: string;
}

/**
 * Runs `operations-main.ts` in a separate process.
 *
 * @param wrapperCommand a wrapper command, such as `strace -f` or `prlimit --nofile=60`
 */
export async function runOperationsInChildProcess(
  root: string,
  operations: readonly string[],
  wrapperCommand: readonly string[] = [],
): Promise<Run> {
  const [command, ...args] = [...wrapperCommand, process.execPath, program, root, ...operations];
  const child = spawn(command!, args, {
    env: {
      ...process.env,
      NODE_OPTIONS: '',
      // One I/O thread keeps the system calls in order, and without the compile cache Node adds none of its
      // own.
      UV_THREADPOOL_SIZE: '1',
      NODE_DISABLE_COMPILE_CACHE: '1',
    },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const exitPromise = once(child, 'close') as Promise<[number | null, NodeJS.Signals | null]>;
  const [output, errorOutput] = await Promise.all([text(child.stdout), text(child.stderr)]);
  const [exitCode, signal] = await exitPromise;
  const operationResults = output
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as Answer);
  return { answers: operationResults, signal, exitCode, errorOutput };
}
