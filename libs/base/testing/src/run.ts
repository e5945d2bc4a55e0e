import { spawn } from 'node:child_process';

export interface RunOptions {
  readonly cwd?: string;
  /** The whole environment of the command. Default: this process's own. */
  readonly env?: NodeJS.ProcessEnv;
  /** Written to the command's standard input, which is then closed. Default: nothing. */
  readonly input?: string | Uint8Array;
}

export interface RunResult {
  readonly stdout: string;
  readonly stderr: string;
}

/** A command could not be started, was killed, or exited with a non-zero code. */
export class CommandFailedError extends Error {
  readonly command: readonly string[];
  readonly exitCode: number | null;
  readonly stdout: string;
  readonly stderr: string;

  constructor(
    command: readonly string[],
    exitCode: number | null,
    failurePhrase: string,
    output: RunResult,
    cause?: unknown,
  ) {
    const outputTail = [output.stderr, output.stdout]
      .map((text) => text.trim().slice(-2000))
      .filter((text) => text !== '')
      .join('\n');
    super(`${command.join(' ')} ${failurePhrase}${outputTail === '' ? '' : `: ${outputTail}`}`, { cause });
    this.name = 'CommandFailedError';
    this.command = command;
    this.exitCode = exitCode;
    this.stdout = output.stdout;
    this.stderr = output.stderr;
  }
}

/** Runs a command without a shell and returns its output. Rejects with {@link CommandFailedError}. */
export function run(command: string, args: readonly string[], options: RunOptions = {}): Promise<RunResult> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { cwd: options.cwd, env: options.env, stdio: 'pipe' });
    const stdoutParts: Buffer[] = [];
    const stderrParts: Buffer[] = [];
    child.stdout.on('data', (piece: Buffer) => stdoutParts.push(piece));
    child.stderr.on('data', (piece: Buffer) => stderrParts.push(piece));
    const getOutput = (): RunResult => ({
      stdout: Buffer.concat(stdoutParts).toString(),
      stderr: Buffer.concat(stderrParts).toString(),
    });
    const rejectWithCommandError = (code: number | null, failurePhrase: string, cause?: unknown): void =>
      reject(new CommandFailedError([command, ...args], code, failurePhrase, getOutput(), cause));

    child.on('error', (error) => rejectWithCommandError(null, 'could not be started', error));
    child.on('close', (code, signal) => {
      if (code === 0) resolve(getOutput());
      else
        rejectWithCommandError(
          code,
          signal === null ? `exited with code ${String(code)}` : `was killed by ${signal}`,
        );
    });
    // If a command exits without reading its input, only its exit code matters, so the broken pipe is
    // ignored.
    child.stdin.on('error', () => undefined);
    child.stdin.end(options.input);
  });
}
