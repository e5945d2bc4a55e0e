import { execFileSync } from 'node:child_process';
import { chmodSync, chownSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { userInfo } from 'node:os';
import path from 'node:path';
import { reserveFreePorts } from '../free-ports.ts';
import { ServerProcess } from '../server-process.ts';
import { WRAPPERS } from '../tools/recipes.ts';

/**
 * As root, sshd needs a privilege separation user that exists only if the package is installed. It therefore
 * runs entirely as this user instead.
 */
const UNPRIVILEGED_USER = { name: 'nobody', uid: 65_534, gid: 65_534 };

/** Runs OpenSSH's sshd on 127.0.0.1. It serves only SFTP, to one user with one key. */
export class SshServer extends ServerProcess {
  readonly port: number;
  readonly user: string;
  /** A folder that the user can write to. */
  readonly home: string;
  readonly #program: string;

  private constructor(program: string, port: number) {
    super('sshd');
    this.#program = isRoot() ? copySshdOutOfToolCache(program, path.join(this.folder, 'sshd')) : program;
    this.home = path.join(this.folder, 'home');
    this.port = port;
    this.user = isRoot() ? UNPRIVILEGED_USER.name : userInfo().username;
  }

  /** Starts the server and waits until it responds. `program` is the result of `requireSshd`. */
  static async start(program: string): Promise<SshServer> {
    const server = new SshServer(program, (await reserveFreePorts(1))[0]!);
    server.#writeKeysAndConfig();
    await server.restart();
    return server;
  }

  get identityFile(): string {
    return path.join(this.folder, 'user-key');
  }

  /** A known_hosts file that trusts this server. */
  get knownHostsFile(): string {
    return path.join(this.folder, 'known-hosts');
  }

  /** The host key fingerprint, as `ssh-keygen -l` prints it. */
  get fingerprint(): string {
    const keygenOutput = execFileSync('ssh-keygen', ['-lf', path.join(this.folder, 'host-key.pub')], {
      encoding: 'utf8',
    });
    return keygenOutput.split(' ')[1]!;
  }

  /** Returns the store URL for a folder under `home`, including the identity and known_hosts files. */
  url(folder: string): string {
    const query = `identity=${encodeURIComponent(this.identityFile)}&known-hosts=${encodeURIComponent(this.knownHostsFile)}`;
    return `sftp://${this.user}@127.0.0.1:${this.port}${path.join(this.home, folder)}?${query}`;
  }

  /** Creates a folder that the user can write to. */
  makeFolder(name: string): string {
    const folder = path.join(this.home, name);
    mkdirSync(folder);
    this.#chownToUser(folder);
    return folder;
  }

  async restart(): Promise<void> {
    await super.kill();
    await this.launch(
      this.#program,
      ['-D', '-e', '-f', path.join(this.folder, 'sshd_config')],
      () => this.#sendsGreeting(),
      isRoot() ? { uid: UNPRIVILEGED_USER.uid, gid: UNPRIVILEGED_USER.gid } : {},
    );
  }

  /** Kills the listener and all sessions. */
  override async kill(): Promise<void> {
    this.killSessions();
    await super.kill();
  }

  /** Kills all sessions, but keeps accepting new connections. */
  killSessions(): void {
    for (const pid of this.listSessionPids()) killIfRunning(pid);
  }

  /**
   * Lists the processes that serve connections. Each connection has several, and the innermost one survives
   * if only its parent is killed.
   */
  listSessionPids(): number[] {
    return this.pid === undefined ? [] : listDescendants(this.pid);
  }

  #writeKeysAndConfig(): void {
    chmodSync(this.folder, 0o755);
    mkdirSync(this.home);
    for (const keyFileName of ['host-key', 'user-key']) {
      const keyPath = path.join(this.folder, keyFileName);
      execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', ...['-N', '', '-C', keyFileName, '-f', keyPath]]);
    }
    const hostPublicKeyText = readFileSync(path.join(this.folder, 'host-key.pub'), 'utf8')
      .split(' ')
      .slice(0, 2)
      .join(' ');
    writeFileSync(this.knownHostsFile, `[127.0.0.1]:${this.port} ${hostPublicKeyText}\n`);
    writeFileSync(path.join(this.folder, 'sshd_config'), this.#buildSshdConfig());
    for (const userOwnedPath of [this.home, path.join(this.folder, 'host-key')])
      this.#chownToUser(userOwnedPath);
  }

  #buildSshdConfig(): string {
    return [
      `Port ${this.port}`,
      'ListenAddress 127.0.0.1',
      `HostKey ${path.join(this.folder, 'host-key')}`,
      'PidFile none',
      `AuthorizedKeysFile ${path.join(this.folder, 'user-key.pub')}`,
      'StrictModes no',
      // A user with a locked password can log in with a key only if PAM is enabled.
      'UsePAM yes',
      'PasswordAuthentication no',
      'KbdInteractiveAuthentication no',
      'MaxStartups 100',
      'Subsystem sftp internal-sftp',
      'ForceCommand internal-sftp',
      '',
    ].join('\n');
  }

  #chownToUser(file: string): void {
    if (isRoot()) chownSync(file, UNPRIVILEGED_USER.uid, UNPRIVILEGED_USER.gid);
  }

  #sendsGreeting(): Promise<boolean> {
    return new Promise((resolve) => {
      const socket = connect(this.port, '127.0.0.1');
      socket.once('data', (data) => {
        socket.destroy();
        resolve(data.toString().startsWith('SSH-2.0-'));
      });
      socket.once('error', () => resolve(false));
      socket.once('close', () => resolve(false));
    });
  }
}

function killIfRunning(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch (error) {
    // The process has already exited with its parent.
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

function listDescendants(pid: number): number[] {
  let childPidsText: string;
  try {
    childPidsText = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8');
  } catch {
    // The process has already exited.
    return [];
  }
  const childPids = childPidsText.split(' ').filter(Boolean).map(Number);
  return [...childPids, ...childPids.flatMap(listDescendants)];
}

/** Copies an unpacked sshd out of root's cache, which other users cannot access, and returns its new path. */
function copySshdOutOfToolCache(program: string, folder: string): string {
  const programFolder = path.dirname(program);
  if (path.basename(programFolder) !== WRAPPERS) return program;
  cpSync(path.dirname(programFolder), folder, { recursive: true, verbatimSymlinks: true });
  return path.join(folder, WRAPPERS, path.basename(program));
}

function isRoot(): boolean {
  return process.getuid?.() === 0;
}
