import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { type ServiceName } from '@etcd-kloset/platform';
import { type Reaper, startReaper } from '@etcd-kloset/testing';
import { EARLIER_NODE } from '../../../compat/support/earlier-release.ts';
import { readCpuSeconds, readMemory } from '../process-usage.ts';

/** The controller does not share Redis and stores with the services, but is started in the same way. */
export type ProgramName = ServiceName | 'controller';

export interface ServiceOptions {
  readonly configFile: string;
  readonly env?: NodeJS.ProcessEnv | undefined;
  /** The folder of another release. Default: this one. */
  readonly release?: string | undefined;
  /** A command that prepares the process and then executes its remaining arguments. */
  readonly launcher?: readonly string[];
}

interface LogLine {
  readonly level: string;
  readonly msg: string;
  readonly [field: string]: unknown;
}

/** Limits memory use in runs that take hours. No test searches further back than this. */
const KEPT_LINES = 100_000;

/** Runs the built bundle of a service in a child process. */
export class ServiceProcess {
  readonly service: ProgramName;
  readonly #child: ChildProcess;
  readonly #reaper: Reaper;
  readonly #lines: string[] = [];
  /** The number of old log lines that were discarded. */
  #dropped = 0;
  readonly #exit: Promise<{ code: number | null; signal: NodeJS.Signals | null }>;
  #wake = Promise.withResolvers<undefined>();
  #ended = false;

  /** Resolves when the service logs that it has started. */
  static async start(service: ProgramName, options: ServiceOptions): Promise<ServiceProcess> {
    const started = new ServiceProcess(service, options);
    await started.waitForLogLine((line) => line.msg === 'Started.');
    return started;
  }

  constructor(service: ProgramName, { configFile, env = {}, release, launcher = [] }: ServiceOptions) {
    this.service = service;
    const main = path.resolve(release ?? '.', `apps/${service}/dist/main.js`);
    const node = release === undefined ? process.execPath : EARLIER_NODE;
    const [program, ...args] = [...launcher, node, main, '--config', configFile];
    this.#child = spawn(program, args, {
      env: { ...process.env, ETCD_KLOSET_OPS_PORT: '0', ETCD_KLOSET_LOG_LEVEL: 'debug', ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#reaper = startReaper('');
    this.#reaper.killOnExit(this.pid);
    // Wait for `close` rather than `exit`, because the last output can arrive after `exit`.
    this.#exit = once(this.#child, 'close').then(([code, signal]) => {
      this.#ended = true;
      this.#reaper.cancelCleanup();
      this.#wake.resolve(undefined);
      return { code: code as number | null, signal: signal as NodeJS.Signals | null };
    });
    for (const stream of [this.#child.stdout!, this.#child.stderr!]) this.#collect(stream);
  }

  get pid(): number {
    return this.#child.pid!;
  }

  get hasEnded(): boolean {
    return this.#ended;
  }

  /** The parsed log, oldest line first. A line that is not JSON becomes the `msg` of an entry. */
  get log(): LogLine[] {
    return this.#lines.map(parseLine);
  }

  get text(): string {
    return this.#lines.join('\n');
  }

  /** Resident memory now, in bytes. */
  rss(): number {
    return readMemory(this.pid, 'VmRSS');
  }

  /** Peak resident memory, in bytes. */
  peakRss(): number {
    return readMemory(this.pid, 'VmHWM');
  }

  /** The CPU time that the process has used. */
  cpuSeconds(): number {
    return readCpuSeconds(this.pid);
  }

  /** Returns the first matching log line, waiting for it if necessary. Rejects if the process exits first. */
  async waitForLogLine(fits: (line: LogLine) => boolean): Promise<LogLine> {
    for (let at = 0; ;) {
      for (at = Math.max(at, this.#dropped); at < this.#dropped + this.#lines.length; at++) {
        const line = parseLine(this.#lines[at - this.#dropped]!);
        if (fits(line)) return line;
      }
      if (this.#ended)
        throw new Error(
          `${this.service} exited before it logged the expected line:\n${this.text.slice(-4000)}`,
        );
      await this.#wake.promise;
    }
  }

  /** Sends SIGTERM, waits for the process to exit, and returns its exit code. */
  async stop(): Promise<number | null> {
    this.signal('SIGCONT');
    this.signal('SIGTERM');
    return (await this.#exit).code;
  }

  async kill(): Promise<void> {
    this.signal('SIGKILL');
    await this.#exit;
  }

  pause(): void {
    this.signal('SIGSTOP');
  }

  resume(): void {
    this.signal('SIGCONT');
  }

  signal(signal: NodeJS.Signals): void {
    if (!this.#ended) this.#child.kill(signal);
  }

  #collect(stream: NodeJS.ReadableStream): void {
    let rest = '';
    stream.setEncoding('utf8');
    stream.on('data', (piece: string) => {
      const lines = (rest + piece).split('\n');
      rest = lines.pop()!;
      this.#lines.push(...lines);
      this.#dropped += this.#lines.splice(0, this.#lines.length - KEPT_LINES).length;
      this.#wake.resolve(undefined);
      this.#wake = Promise.withResolvers<undefined>();
    });
  }
}

function parseLine(line: string): LogLine {
  try {
    return JSON.parse(line) as LogLine;
  } catch {
    return { level: 'text', msg: line };
  }
}
