import { type ServiceName } from '@etcd-kloset/platform';
import { ServiceProcess } from '../../e2e/support/services/service-process.ts';
import { type TcpProxy } from '@etcd-kloset/testing';

export interface ChaosServiceOptions {
  /** Such as `api-1`. */
  readonly name: string;
  readonly service: ServiceName;
  readonly configFile: string;
  readonly env?: NodeJS.ProcessEnv;
  /** The proxy between the service and Redis. */
  readonly proxy: TcpProxy;
}

/** A service that can be killed and restarted any number of times. */
export class ChaosService {
  readonly name: string;
  readonly service: ServiceName;
  readonly proxy: TcpProxy;
  readonly #options: ChaosServiceOptions;
  readonly #runs: ServiceProcess[] = [];
  #killed = false;
  #started: Promise<unknown> = Promise.resolve();

  constructor(options: ChaosServiceOptions) {
    this.name = options.name;
    this.service = options.service;
    this.proxy = options.proxy;
    this.#options = options;
  }

  /** Starts the process without waiting until it is ready. */
  start(): void {
    const { service, configFile, env, proxy } = this.#options;
    this.#killed = false;
    const redis = `redis://127.0.0.1:${proxy.port}`;
    const run = new ServiceProcess(service, { configFile, env: { ...env, REDIS_URL: redis } });
    this.#runs.push(run);
    this.#started = run.waitForLogLine(({ msg }) => msg === 'Started.');
    // The promise rejects if the process is killed during startup. That is expected here.
    this.#started.catch(() => undefined);
  }

  async whenStarted(): Promise<void> {
    await this.#started;
  }

  async kill(): Promise<void> {
    this.#killed = true;
    await this.#currentRun.kill();
  }

  pause(): void {
    this.#currentRun.pause();
  }

  resume(): void {
    this.#currentRun.resume();
  }

  /** Whether the process exited although the test did not kill it. */
  get exitedUnexpectedly(): boolean {
    return this.#currentRun.hasEnded && !this.#killed;
  }

  /** The combined log of all runs of the service. */
  get log(): string {
    return this.#runs.map(({ pid, text }) => `--- process ${pid}\n${text}\n`).join('');
  }

  get #currentRun(): ServiceProcess {
    return this.#runs.at(-1)!;
  }
}
