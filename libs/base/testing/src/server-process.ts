import { type ChildProcess, spawn, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pauseProcess } from './pause-process.ts';
import { type Reaper, startReaper } from './reaper.ts';

/**
 * A generous timeout. A kube-apiserver can take minutes for its first start on an etcd with many Services.
 */
const START_LIMIT_MS = 300_000;

/** A test server with its own folder. It runs one process at a time. */
export class ServerProcess {
  readonly folder: string;
  readonly #name: string;
  readonly #reaper: Reaper;
  #child: ChildProcess | undefined;

  /**
   * @param place A shared folder and the reaper that removes it. By default, the server creates its own
   * folder.
   */
  constructor(name: string, place?: { readonly folder: string; readonly reaper: Reaper }) {
    this.#name = name;
    this.folder = place?.folder ?? mkdtempSync(path.join(tmpdir(), `etcd-kloset-${name}-`));
    this.#reaper = place?.reaper ?? startReaper(this.folder);
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  get running(): boolean {
    return this.#child !== undefined;
  }

  /** Starts the process and waits until it is ready. `ready` is either a URL to poll or a custom check. */
  async launch(
    program: string,
    args: readonly string[],
    ready: string | (() => Promise<boolean>),
    options: Pick<SpawnOptions, 'env' | 'uid' | 'gid'> = {},
  ): Promise<void> {
    if (this.running) throw new Error(`${this.#name} is already running`);
    const logFd = openSync(this.#logFile, 'a');
    const child = spawn(program, args, { cwd: this.folder, ...options, stdio: ['ignore', logFd, logFd] });
    closeSync(logFd);
    const { pid } = child;
    if (pid === undefined) {
      const [error] = (await once(child, 'error')) as [Error];
      throw error;
    }
    this.#child = child;
    this.#reaper.killOnExit(pid);
    child.once('exit', () => {
      this.#reaper.unregisterProcess(pid);
      if (this.#child === child) this.#child = undefined;
    });
    await this.waitUntilReadyOrKill(typeof ready === 'string' ? () => respondsOk(ready) : ready);
  }

  /**
   * Polls until `isReady` returns true. If the server exits or the timeout expires, this kills it and rejects
   * with the end of its log.
   */
  async waitUntilReadyOrKill(isReady: () => Promise<boolean>): Promise<void> {
    const startedAtMs = Date.now();
    while (!(await isReady())) {
      const waitedMs = Date.now() - startedAtMs;
      if (!this.running || waitedMs > START_LIMIT_MS) {
        const failurePhrase = this.running ? 'is not' : 'stopped before it was';
        await this.kill();
        throw new Error(`${this.#name} ${failurePhrase} ready:\n${await this.readLogTail()}`);
      }
      // Poll less often as the wait gets longer.
      await sleep(10 + waitedMs / 20);
    }
  }

  /** Pauses the process with SIGSTOP. Its connections stay open, but it does not respond. */
  pause(): void {
    if (this.#child !== undefined) pauseProcess(this.#child);
  }

  resume(): void {
    this.#child?.kill('SIGCONT');
  }

  /** Kills the process with SIGKILL. */
  async kill(): Promise<void> {
    await this.signalAndWaitForExit('SIGKILL');
  }

  async signalAndWaitForExit(signal: NodeJS.Signals): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    const exitPromise = once(child, 'exit');
    // A paused process handles SIGTERM only after it is resumed.
    child.kill('SIGCONT');
    child.kill(signal);
    await exitPromise;
  }

  /** Kills the process and removes its folder. */
  async stop(): Promise<void> {
    await this.kill();
    this.#reaper.cancelCleanup();
    // Its child processes may briefly outlive it and still write files.
    await rm(this.folder, { recursive: true, force: true, maxRetries: 10 });
  }

  /** Returns the end of the server's log. */
  async readLogTail(): Promise<string> {
    return (await readFile(this.#logFile, 'utf8').catch(() => '')).slice(-4000);
  }

  get #logFile(): string {
    return path.join(this.folder, `${this.#name}.log`);
  }
}

function respondsOk(url: string): Promise<boolean> {
  return fetch(url).then(
    ({ ok }) => ok,
    () => false,
  );
}
