import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { resolveTestProgram } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';

interface Health {
  readonly status: number;
  readonly checks: Readonly<Record<string, { status: string; code?: string; message?: string }>>;
}

/** Runs `sleeper-main.ts` as a child process. */
export class ServiceProcess {
  readonly #process: ChildProcess;
  readonly #stderr: Promise<string>;
  /** Resolves when the output is complete, which can be after `exit`. */
  readonly #closed: Promise<void>;
  #isClosed = false;
  #stdout = '';

  constructor(env: NodeJS.ProcessEnv, args: readonly string[] = []) {
    const program = resolveTestProgram(path.join(import.meta.dirname, 'sleeper-main.ts'));
    const { PATH, NODE_COMPILE_CACHE } = process.env;
    this.#process = spawn(process.execPath, [program, ...args], {
      env: { PATH, NODE_COMPILE_CACHE, ETCD_KLOSET_OPS_PORT: '0', ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#process.stdout!.setEncoding('utf8').on('data', (piece: string) => (this.#stdout += piece));
    this.#stderr = text(this.#process.stderr!);
    this.#closed = once(this.#process, 'close').then(() => {
      this.#isClosed = true;
    });
  }

  get stdout(): string {
    return this.#stdout;
  }

  /** What it has logged. */
  lines(): Record<string, unknown>[] {
    const whole = this.#stdout.slice(0, this.#stdout.lastIndexOf('\n') + 1);
    return whole
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => JSON.parse(line) as Record<string, unknown>);
  }

  /** Waits for the first log line with this message and, optionally, this error code. */
  async waitForLogLine(msg: string, code?: string): Promise<Record<string, unknown>> {
    const isMatchingLine = ({ msg: said, error }: Record<string, unknown>): boolean =>
      said === msg && (code === undefined || (error as { code?: string } | undefined)?.code === code);
    const findLine = async (): Promise<Record<string, unknown> | undefined> => {
      const line = this.lines().find(isMatchingLine);
      if (line === undefined && this.#isClosed)
        throw new Error(`it ended before it said: ${msg}\n${await this.#stderr}`);
      return line;
    };
    return pollUntil(findLine, { intervalMs: 10 });
  }

  async health(of: '/readyz' | '/healthz'): Promise<Health> {
    const { port } = await this.waitForLogLine('Health and metrics are served.');
    const answer = await fetch(`http://127.0.0.1:${String(port)}${of}`);
    return { ...((await answer.json()) as Pick<Health, 'checks'>), status: answer.status };
  }

  async whenReady(status: 200 | 503): Promise<Health> {
    return pollUntil(async () => {
      const health = await this.health('/readyz');
      return health.status === status && health;
    });
  }

  kill(signal: NodeJS.Signals): void {
    this.#process.kill(signal);
  }

  /** Waits for the exit code or signal. */
  async waitForExit(): Promise<{ code: number | null; signal: NodeJS.Signals | null; stderr: string }> {
    await this.#closed;
    const { exitCode: code, signalCode: signal } = this.#process;
    return { code, signal, stderr: await this.#stderr };
  }

  async stop(): Promise<void> {
    this.#process.kill('SIGKILL');
    await this.waitForExit();
  }
}
