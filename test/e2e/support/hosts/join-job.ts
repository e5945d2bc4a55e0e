import { randomUUID } from 'node:crypto';
import { existsSync, rmSync } from 'node:fs';
import path from 'node:path';
import { startReaper } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { type CommandResult, type RunningCommand, startCommand } from '../command.ts';
import { type KubeadmHost } from './kubeadm-host.ts';

/** Returns the variables that the manifest gives a job. */
export async function readJoinVariables(apiUrl: string, joinKey: string): Promise<NodeJS.ProcessEnv> {
  const response = await fetch(`${apiUrl}/v1/join/manifest`, {
    headers: { authorization: `Bearer ${joinKey}` },
  });
  const manifest = await response.text();
  if (!response.ok) throw new Error(manifest);
  const [, key] = /ETCD_KLOSET_HOST_FILES_KEY\W+value: ["']?([\w+/]{43}=)/.exec(manifest)!;
  return { ETCD_KLOSET_API: apiUrl, ETCD_KLOSET_API_KEY: joinKey, ETCD_KLOSET_HOST_FILES_KEY: key };
}

/** `etcd-kloset join` on a host, as a real process. */
export class JoinJob {
  static readonly #running = new Set<JoinJob>();
  readonly pid: number;
  readonly #host: KubeadmHost;
  readonly #readyFile: string;
  readonly #command: RunningCommand;
  #log = '';
  #readLength = 0;

  constructor(host: KubeadmHost, variables: NodeJS.ProcessEnv, cluster?: string) {
    this.#host = host;
    this.#readyFile = path.join(host.root, `ready-${randomUUID()}`);
    this.#command = startCommand(['join', '--host-root', host.root, '--ready-file', this.#readyFile], {
      ...variables,
      ETCD_KLOSET_CLUSTER: cluster,
    });
    this.pid = this.#command.process.pid!;
    this.#command.process.stderr!.on('data', (data: Buffer) => (this.#log += data.toString()));
    const reaper = startReaper('');
    reaper.killOnExit(this.pid);
    JoinJob.#running.add(this);
    this.#command.process.once('close', () => {
      reaper.cancelCleanup();
      JoinJob.#running.delete(this);
    });
  }

  static async stopAll(): Promise<void> {
    await Promise.all([...JoinJob.#running].map((job) => job.stop()));
  }

  get log(): string {
    return this.#log;
  }

  /** Waits for a text after the one that the last call has found. */
  async waitForLog(text: string): Promise<void> {
    await this.#waitUntil(`"${text}"`, () => this.#log.includes(text, this.#readLength));
    this.#readLength = this.#log.indexOf(text, this.#readLength) + text.length;
  }

  /** Starts a round without changing a host file, and waits until a round has succeeded. */
  async completeRound(): Promise<void> {
    rmSync(this.#readyFile, { force: true });
    this.startRound();
    await this.#waitUntil('a successful round', () => existsSync(this.#readyFile));
  }

  startRound(): void {
    this.#host.touchManifests();
  }

  /** With SIGKILL, the job ends as in a power cut, except that its connections are closed. */
  stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<CommandResult> {
    this.#command.process.kill(signal);
    return this.#command.result;
  }

  async #waitUntil(what: string, isDone: () => boolean): Promise<void> {
    const fail = (): never => {
      throw new Error(`The join job did not reach ${what}. Its log:\n${this.#log}`);
    };
    await pollUntil(() => isDone() || (!JoinJob.#running.has(this) && fail()), {
      timeoutMs: 100_000,
      onTimeout: fail,
    });
  }
}
