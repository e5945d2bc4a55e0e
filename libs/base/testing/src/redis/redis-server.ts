import { reserveFreePorts } from '../free-ports.ts';
import { ServerProcess } from '../server-process.ts';
import { answersPing } from './ping.ts';

export interface RedisServerOptions {
  /** Further arguments, such as `['--maxmemory', '64mb']`. */
  readonly args?: readonly string[];
  /** Whether writes go to the append-only file, so that acknowledged writes survive `kill`. Default: true. */
  readonly appendonly?: boolean;
  /** Default: noeviction. */
  readonly maxmemoryPolicy?: string;
  /** Default: a free port. */
  readonly port?: number;
  /** The password that clients must send. Default: none. */
  readonly password?: string;
}

/** One redis-server on 127.0.0.1. */
export class RedisServer extends ServerProcess {
  readonly port: number;
  /** The connection URL, including the password if there is one. */
  readonly url: string;
  readonly #program: string;
  readonly #options: RedisServerOptions;

  private constructor(program: string, port: number, options: RedisServerOptions) {
    super('redis');
    this.#program = program;
    this.#options = options;
    this.port = port;
    const urlUserInfo = options.password === undefined ? '' : `:${encodeURIComponent(options.password)}@`;
    this.url = `redis://${urlUserInfo}127.0.0.1:${port}`;
  }

  /** Starts the server and waits until it responds. `program` is the result of `requireRedis`. */
  static async start(program: string, options: RedisServerOptions = {}): Promise<RedisServer> {
    const server = new RedisServer(program, options.port ?? (await reserveFreePorts(1))[0]!, options);
    await server.restart();
    return server;
  }

  /**
   * Restarts the server on the same port with its existing data. If it is still running, it gets SIGTERM
   * first.
   */
  async restart(): Promise<void> {
    await this.signalAndWaitForExit('SIGTERM');
    await this.launch(this.#program, this.#buildServerArguments(), () =>
      answersPing(this.port, this.#options.password),
    );
  }

  #buildServerArguments(): string[] {
    const {
      appendonly = true,
      maxmemoryPolicy = 'noeviction',
      password,
      args: extraArgs = [],
    } = this.#options;
    return [
      ...['--port', String(this.port), '--bind', '127.0.0.1', '--dir', this.folder, '--save', ''],
      // Writes survive a killed process without fsync, which only protects against a machine crash and is
      // slow on a busy disk.
      ...['--appendonly', appendonly ? 'yes' : 'no', '--appendfsync', 'no'],
      ...['--maxmemory-policy', maxmemoryPolicy],
      ...(password === undefined ? [] : ['--requirepass', password]),
      ...extraArgs,
    ];
  }
}
