import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { KlosetError } from '@etcd-kloset/errors';
import { getNohupSpawnOptions } from '@etcd-kloset/snapshot-io';
import { RecoverError } from '../errors.ts';
import { type HostReport } from '../host-context.ts';
import { type WaitNotices } from '../wait-notices.ts';
import { buildNodeScript, installProgram } from './install-program.ts';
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
import { type FindProgram, USE_RELEASE_ARCHIVE } from './program-archive.ts';

export interface ConnectOptions {
  /** The hidden command that serves the operations on a host: see `serveAgent`. */
  readonly agentCommand: string;
  readonly findProgram: FindProgram;
  /** The value of `--host-root`, which applies on every host. */
  readonly hostRoot: string;
  /** Whether ssh may ask for a password or about a host key. */
  readonly mayPrompt: boolean;
  readonly report: Pick<HostReport, 'note' | 'warn'>;
  readonly waits: WaitNotices;
  readonly signal: AbortSignal;
}

/**
 * The only ssh options that are overridden. All others come from the operator's ssh configuration. A terminal would
 * corrupt the binary protocol, and ssh refuses a command if the configuration names one too.
 */
const SSH_OPTIONS = [
  '-T',
  ...['RemoteCommand=none', 'ConnectTimeout=20', 'ServerAliveInterval=10', 'ServerAliveCountMax=6'].flatMap(
    (option) => ['-o', option],
  ),
];

/** The remote command that starts a root shell. It is one line with simple quoting, so that it works in every login shell. */
const ROOT_SHELL = `sh -c 'if [ "$(id -u)" = 0 ]; then exec sh; else exec sudo -n sh; fi'`;

/** The exit code of ssh for its own failures. */
const SSH_FAILED = 255;
const CLOSE_MS = 15_000;

/** One ssh session, in which this program's agent runs as root. One session does everything, so ssh authenticates only once. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- it types the calls of the host's agent
export class SshConnection<Operations extends object> {
  /** The destination as the operator wrote it. */
  readonly name: string;
  /** Each call runs on the host. It rejects with `recover.connection-lost` if the session ends. */
  readonly operations: Operations;
  readonly #options: ConnectOptions;
  readonly #ssh: ChildProcessWithoutNullStreams;
  readonly #reader: FrameReader;
  readonly #exitCode: Promise<number | null>;
  readonly #calls = new Map<number, PromiseWithResolvers<unknown>>();
  #stderr = '';
  #lastId = 0;
  #connectionError: Error | undefined;

  private constructor(name: string, options: ConnectOptions) {
    this.name = name;
    this.#options = options;
    const batchModeArgs = options.mayPrompt ? [] : ['-o', 'BatchMode=yes'];
    this.#ssh = spawn('ssh', [...SSH_OPTIONS, ...batchModeArgs, '--', name, ROOT_SHELL], {
      signal: options.signal,
      ...getNohupSpawnOptions(),
    });
    this.#ssh.stderr
      .setEncoding('utf8')
      .on('data', (text: string) => (this.#stderr = (this.#stderr + text).slice(-2000)));
    // Write errors are ignored, because the reader detects the end of the session.
    this.#ssh.stdin.on('error', () => undefined);
    this.#ssh.on('error', (error) => (this.#stderr += `\ncannot run ssh: ${error.message}`));
    this.#exitCode = new Promise((resolve) => this.#ssh.on('close', resolve));
    this.#reader = new FrameReader(this.#ssh.stdout);
    this.operations = new Proxy({} as Operations, {
      get: (_, operation: string) => (argument: unknown) =>
        options.waits.trackHostWork(name, this.#call(operation, argument)),
    });
  }

  /** @throws RecoverError `recover.unreachable` if ssh cannot log in; `recover.host-failed`, `recover.no-tool` */
  static async open<Operations extends object>(
    name: string,
    options: ConnectOptions,
  ): Promise<SshConnection<Operations>> {
    const connection = new SshConnection<Operations>(name, options);
    try {
      await connection.#startAgent();
    } catch (error) {
      connection.#ssh.kill();
      throw error;
    }
    void connection.#receiveRepliesUntilClosed();
    return connection;
  }

  async close(): Promise<void> {
    this.#ssh.stdin.end();
    const forceKillTimer = setTimeout(() => this.#ssh.kill(), CLOSE_MS);
    await this.#exitCode;
    clearTimeout(forceKillTimer);
  }

  async #startAgent(): Promise<void> {
    const { name } = this;
    const {
      agentCommand,
      findProgram: getArchiveForPlatform,
      hostRoot,
      mayPrompt,
      report,
      waits: waitNotices,
    } = this.#options;
    const sendInputAndReadAnswer = (input: string | Uint8Array, advice: string): Promise<string> => {
      this.#ssh.stdin.write(typeof input === 'string' ? `${input}\n` : input);
      return this.#readHandshakeAnswer(advice);
    };
    const platformAnswerPromise = sendInputAndReadAnswer(
      `echo "${MARKER}$(uname -sm)"`,
      'Log in as root, or as a user who may use sudo without a password.',
    );
    const platform = await (mayPrompt
      ? waitNotices.muteDuringPrompt(platformAnswerPromise)
      : waitNotices.trackHostWork(name, platformAnswerPromise, 'no answer to ssh yet'));
    const installedFolderPromise = installProgram(
      { name, send: sendInputAndReadAnswer, note: report.note },
      await getArchiveForPlatform(platform),
      hostRoot,
    );
    const remoteProgramFolder = await waitNotices.trackHostWork(
      name,
      installedFolderPromise,
      'copying the program',
    );
    const runAgentScript = buildNodeScript(`${remoteProgramFolder}/lib`, [
      `${remoteProgramFolder}/lib/etcd-kloset.js`,
      agentCommand,
      '--host-root',
      hostRoot,
    ]);
    // Extend PATH, because under sudo or in a non-login shell it can lack the folders of kubeadm and ctr.
    const startAgentScript = `PATH=$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/sbin; unset NODE_OPTIONS; ${runAgentScript}`;
    if (
      (await waitNotices.trackHostWork(
        name,
        sendInputAndReadAnswer(startAgentScript, USE_RELEASE_ARCHIVE),
      )) !== `${AGENT_GREETING} ${PROTOCOL}`
    ) {
      throw new RecoverError(
        'recover.no-tool',
        `${name}: the archive of --ssh-program is from a different release`,
        {
          advice: 'Give the archive of the release that you are running.',
        },
      );
    }
  }

  async #readHandshakeAnswer(advice: string): Promise<string> {
    for (let line; (line = await this.#reader.readLine()) !== undefined;) {
      if (line.includes(MARKER)) return line.slice(line.indexOf(MARKER) + MARKER.length);
    }
    const sshExitCode = await this.#exitCode;
    this.#options.signal.throwIfAborted();
    if (sshExitCode === SSH_FAILED) throw new RecoverError('recover.unreachable', this.#getLastStderrLines());
    throw new RecoverError('recover.host-failed', `${this.name}: ${this.#getLastStderrLines()}`, { advice });
  }

  #getLastStderrLines(): string {
    return this.#stderr.trim().split(/\r?\n/).slice(-2).join(' ') || 'the session ended';
  }

  #call(operation: string, argument: unknown): Promise<unknown> {
    if (this.#connectionError !== undefined) return Promise.reject(this.#connectionError);
    const pendingCallResolvers = Promise.withResolvers<unknown>();
    this.#calls.set(++this.#lastId, pendingCallResolvers);
    this.#send({ id: this.#lastId, operation, argument });
    return pendingCallResolvers.promise;
  }

  #send(request: Request): void {
    for (const part of encodeFrame(request)) this.#ssh.stdin.write(part);
  }

  async #receiveRepliesUntilClosed(): Promise<void> {
    const pingTimer = setInterval(() => this.#send({ ping: true }), PING_MS);
    try {
      for (let reply; (reply = await this.#reader.readFrame()) !== undefined;)
        this.#handleReply(reply as Reply);
    } catch (error) {
      this.#stderr += `\n${String(error)}`;
      this.#ssh.kill();
    }
    clearInterval(pingTimer);
    await this.#exitCode;
    this.#connectionError = new RecoverError(
      'recover.connection-lost',
      `lost the connection to ${this.name}: ${this.#getLastStderrLines()}`,
    );
    for (const pendingCallResolvers of this.#calls.values())
      pendingCallResolvers.reject(this.#connectionError);
  }

  #handleReply(reply: Reply): void {
    if ('report' in reply) {
      const { report, waits: waitNotices } = this.#options;
      if (reply.report === 'waitingFor') waitNotices.setWaitSubject(this.name, reply.text);
      else report[reply.report](`${this.name}: ${reply.text}`);
      return;
    }
    const pendingCallResolvers = this.#calls.get(reply.id);
    this.#calls.delete(reply.id);
    if (!('error' in reply)) pendingCallResolvers?.resolve(reply.result);
    else {
      const { code, message, advice } = reply.error;
      pendingCallResolvers?.reject(
        new KlosetError(code, `${this.name}: ${message}`, { advice: advice ?? undefined }),
      );
    }
  }
}
