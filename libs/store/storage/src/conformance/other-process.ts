import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { resolveTestProgram } from '@etcd-kloset/testing';
import { type StoragePlace } from './check.ts';

const program = resolveTestProgram(path.join(import.meta.dirname, 'other-process-main.ts'));

export interface RaceResult {
  readonly created: readonly string[];
}

/**
 * A process that waits for a start signal and then puts `race/0`, `race/1` and so on, competing with another.
 */
interface Racer {
  readonly runCompetingPuts: () => Promise<RaceResult>;
}

export async function startCompetingWriterProcess(
  address: StoragePlace['address'],
  id: string,
  count: number,
): Promise<Racer> {
  const writerProcess = startProcess(address, ['race', id, String(count)]);
  await writerProcess.nextLine();
  return {
    async runCompetingPuts() {
      writerProcess.child.stdin?.write('go\n');
      const createdNames = JSON.parse(await writerProcess.nextLine()) as string[];
      await writerProcess.ended;
      return { created: createdNames };
    },
  };
}

/** A process that puts objects whose names are their digests, several at a time, until it is killed. */
interface Writer {
  /** Returns the next name whose put has resolved. */
  readonly readNextAcknowledgedName: () => Promise<string>;
  /** Kills the process while it writes. Returns the acknowledged names that were not read yet. */
  readonly killAndReadAcknowledgedNames: () => Promise<string[]>;
}

export function startKillableWriterProcess(address: StoragePlace['address'], prefix: string): Writer {
  const writerProcess = startProcess(address, ['write', prefix]);
  return {
    readNextAcknowledgedName: writerProcess.nextLine,
    async killAndReadAcknowledgedNames() {
      writerProcess.child.kill('SIGKILL');
      await writerProcess.ended;
      return writerProcess.readRemainingLines();
    },
  };
}

interface OtherProcess {
  readonly child: ChildProcess;
  readonly nextLine: () => Promise<string>;
  /** Returns the remaining output. Call it after the process has exited. */
  readonly readRemainingLines: () => Promise<string[]>;
  readonly ended: Promise<unknown>;
}

function startProcess(address: StoragePlace['address'], args: readonly string[]): OtherProcess {
  const child = spawn(process.execPath, [program, address.url, ...args], {
    env: { ...process.env, NODE_OPTIONS: '', ...address.env },
    stdio: ['pipe', 'pipe', 'pipe'],
  });
  const exitPromise = once(child, 'close');
  let stderrText = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => (stderrText += text));
  const stdoutLineIterator = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    child,
    ended: exitPromise,
    async nextLine() {
      const { value, done } = await stdoutLineIterator.next();
      if (done === true) throw new Error(`the other process ended: ${stderrText}`);
      return value;
    },
    async readRemainingLines() {
      const remainingLines: string[] = [];
      for (
        let nextLineResult = await stdoutLineIterator.next();
        nextLineResult.done !== true;
        nextLineResult = await stdoutLineIterator.next()
      ) {
        remainingLines.push(nextLineResult.value);
      }
      return remainingLines;
    },
  };
}
