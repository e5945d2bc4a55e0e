import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import path from 'node:path';
import { KlosetError } from '@etcd-kloset/errors';
import { CliError } from '../../cli-error.ts';
import { type Report } from '../../output/report.ts';
import { shellCommand } from '../../output/shell-command.ts';
import { STATE_FOLDER } from '../journal.ts';
import {
  AGENT_GREETING,
  encodeFrame,
  FrameReader,
  MARKER,
  PING_MS,
  PROTOCOL,
  type Reply,
  type Request,
} from './message-frames.ts';
import { type HostOperations } from './host-operations.ts';
import { type FindProgram, USE_RELEASE_ARCHIVE } from './program-archive.ts';

export interface ConnectOptions {
  readonly findProgram: FindProgram;
  /** The value of `--host-root`, which applies on every host. */
  readonly hostRoot: string;
  /** Whether ssh may ask for a password or about a host key. */
  readonly mayPrompt: boolean;
  readonly report: Pick<Report, 'note' | 'warn'>;
  readonly signal: AbortSignal;
}

/** Everything else comes from the operator's ssh configuration. A terminal would corrupt the binary protocol. */
const SSH_OPTIONS = [
  '-T',
  ...['ConnectTimeout=20', 'ServerAliveInterval=10', 'ServerAliveCountMax=6'].flatMap((each) => ['-o', each]),
];

/** One line with simple quoting, which every login shell passes on. */
const ROOT_SHELL = `sh -c 'if [ "$(id -u)" = 0 ]; then exec sh; else exec sudo -n sh; fi'`;

/** The exit code of ssh for its own failures. */
const SSH_FAILED = 255;
const CLOSE_MS = 15_000;

/** One ssh session, in which this program's agent runs as root. One session does everything, so ssh authenticates only once. */
export class SshConnection {
  /** The destination as the operator wrote it. */
  readonly name: string;
  /** Each call runs on the host. It rejects with `recover.connection-lost` if the session ends. */
  readonly run: HostOperations;
  readonly #options: ConnectOptions;
  readonly #ssh: ChildProcessWithoutNullStreams;
  readonly #reader: FrameReader;
  readonly #ended: Promise<number | null>;
  readonly #calls = new Map<number, PromiseWithResolvers<unknown>>();
  #stderr = '';
  #lastId = 0;
  #lost: Error | undefined;

  private constructor(name: string, options: ConnectOptions) {
    this.name = name;
    this.#options = options;
    const batch = options.mayPrompt ? [] : ['-o', 'BatchMode=yes'];
    this.#ssh = spawn('ssh', [...SSH_OPTIONS, ...batch, '--', name, ROOT_SHELL], { signal: options.signal });
    this.#ssh.stderr
      .setEncoding('utf8')
      .on('data', (text: string) => (this.#stderr = (this.#stderr + text).slice(-2000)));
    // Write errors are ignored, because the reader detects the end of the session.
    this.#ssh.stdin.on('error', () => undefined);
    this.#ssh.on('error', (error) => (this.#stderr += `\ncannot run ssh: ${error.message}`));
    this.#ended = new Promise((resolve) => this.#ssh.on('close', resolve));
    this.#reader = new FrameReader(this.#ssh.stdout);
    this.run = new Proxy({} as HostOperations, {
      get: (_, operation: string) => (argument: unknown) => this.#call(operation, argument),
    });
  }

  /** @throws CliError `recover.unreachable` if ssh cannot log in; `recover.host-failed`, `recover.no-tool` */
  static async open(name: string, options: ConnectOptions): Promise<SshConnection> {
    const connection = new SshConnection(name, options);
    try {
      await connection.#startAgent();
    } catch (error) {
      connection.#ssh.kill();
      throw error;
    }
    void connection.#receive();
    return connection;
  }

  async close(): Promise<void> {
    this.#ssh.stdin.end();
    const timer = setTimeout(() => this.#ssh.kill(), CLOSE_MS);
    await this.#ended;
    clearTimeout(timer);
  }

  /** The shell reads ahead, so nothing is sent before it has answered the previous line. */
  async #startAgent(): Promise<void> {
    const { findProgram, hostRoot, report } = this.#options;
    const platform = await this.#sendLineAndReadAnswer(
      `echo "${MARKER}$(uname -sm)"`,
      'Log in as root, or as a user who may use sudo without a password.',
    );
    const program = await findProgram(platform);
    const programs = path.posix.join(hostRoot, STATE_FOLDER, 'program');
    const [all, folder, draft] = ['', program.digest, 'new'].map((name) =>
      shellCommand([path.posix.join(programs, name)]),
    );
    const hasRoom = `Make sure that ${programs} is writable and has 200 MB free, and that tar and gzip are installed.`;
    if (
      (await this.#sendLineAndReadAnswer(
        `if [ -d ${folder} ]; then echo ${MARKER}yes; else echo ${MARKER}no; fi`,
        hasRoom,
      )) === 'no'
    ) {
      report.note(`${this.name}: copying the program to ${programs}`);
      const bytes = await program.read();
      const unpack = `head -c ${bytes.length} | tar -xzf - -C ${draft} --no-same-owner --strip-components=1`;
      const install = `rm -rf ${all} && mkdir -p ${draft} && echo ${MARKER}send && ${unpack} && sync -f ${draft} && mv ${draft} ${folder}`;
      await this.#sendLineAndReadAnswer(
        `mask=$(umask); umask 077; ${install} && umask $mask && echo ${MARKER}done || exit 1`,
        hasRoom,
      );
      this.#ssh.stdin.write(bytes);
      await this.#readAnswer(hasRoom);
    }
    const agent = `${folder}/lib/node ${folder}/lib/etcd-kloset.js recover-agent ${shellCommand(['--host-root', hostRoot])}`;
    // The PATH of sudo or of a shell without a login can lack kubeadm and ctr.
    const start = `PATH=$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/sbin; unset NODE_OPTIONS; exec ${agent}`;
    if ((await this.#sendLineAndReadAnswer(start, USE_RELEASE_ARCHIVE)) !== `${AGENT_GREETING} ${PROTOCOL}`) {
      throw new CliError(
        'recover.no-tool',
        `${this.name}: the archive of --ssh-program is from a different release`,
        {
          advice: 'Give the archive of the release that you are running.',
        },
      );
    }
  }

  #sendLineAndReadAnswer(line: string, advice: string): Promise<string> {
    this.#ssh.stdin.write(`${line}\n`);
    return this.#readAnswer(advice);
  }

  async #readAnswer(advice: string): Promise<string> {
    for (let line; (line = await this.#reader.readLine()) !== undefined;) {
      if (line.includes(MARKER)) return line.slice(line.indexOf(MARKER) + MARKER.length);
    }
    const code = await this.#ended;
    this.#options.signal.throwIfAborted();
    if (code === SSH_FAILED) throw new CliError('recover.unreachable', this.#lastError());
    throw new CliError('recover.host-failed', `${this.name}: ${this.#lastError()}`, { advice });
  }

  #lastError(): string {
    return this.#stderr.trim().split(/\r?\n/).slice(-2).join(' ') || 'the session ended';
  }

  #call(operation: string, argument: unknown): Promise<unknown> {
    if (this.#lost !== undefined) return Promise.reject(this.#lost);
    const call = Promise.withResolvers<unknown>();
    this.#calls.set(++this.#lastId, call);
    this.#send({ id: this.#lastId, operation, argument });
    return call.promise;
  }

  #send(request: Request): void {
    for (const part of encodeFrame(request)) this.#ssh.stdin.write(part);
  }

  async #receive(): Promise<void> {
    const pings = setInterval(() => this.#send({ ping: true }), PING_MS);
    try {
      for (let reply; (reply = await this.#reader.readFrame()) !== undefined;) this.#handle(reply as Reply);
    } catch (error) {
      this.#stderr += `\n${String(error)}`;
      this.#ssh.kill();
    }
    clearInterval(pings);
    await this.#ended;
    this.#lost = new CliError(
      'recover.connection-lost',
      `lost the connection to ${this.name}: ${this.#lastError()}`,
      {
        advice: 'Run the same command again to resume.',
      },
    );
    for (const call of this.#calls.values()) call.reject(this.#lost);
  }

  #handle(reply: Reply): void {
    if ('warning' in reply) {
      this.#options.report.warn(`${this.name}: ${reply.warning}`);
      return;
    }
    const call = this.#calls.get(reply.id);
    this.#calls.delete(reply.id);
    if (!('error' in reply)) call?.resolve(reply.result);
    else {
      const { code, message, advice } = reply.error;
      call?.reject(new KlosetError(code, `${this.name}: ${message}`, { advice: advice ?? undefined }));
    }
  }
}
