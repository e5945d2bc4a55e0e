import path from 'node:path';
import { Writable } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';
import { getCACertificates } from 'node:tls';
import { pathToFileURL } from 'node:url';

/** The exports of `run.js`, which runs the CLI without starting a process. */
interface BuiltProgram {
  runCommandLine(
    words: readonly string[],
    host: {
      readonly stdout: Writable;
      readonly stderr: Writable;
      readonly environment: NodeJS.ProcessEnv;
      readonly signal: AbortSignal;
    },
  ): Promise<number>;
}

export interface CommandResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

let isRunning = false;

/**
 * Runs a CLI command in this process, because starting a process takes longer than most commands. Only one
 * command can run at a time, since commands share the working directory and the environment.
 * @param folder The build folder from `tools/jest.ts`, which contains `run.js`.
 * @param environment The complete environment of the command.
 * @param onStderr Called with each write to stderr. If it throws, the error propagates into the command.
 * @returns undefined if another command is running. The caller must then start a process.
 */
export function tryRunCliInProcess(
  folder: string,
  words: readonly string[],
  environment: NodeJS.ProcessEnv,
  cwd = process.cwd(),
  onStderr?: (text: string) => void,
): Promise<CommandResult> | undefined {
  return isRunning ? undefined : runCliWithSwappedEnvAndCwd(folder, words, environment, cwd, onStderr);
}

async function runCliWithSwappedEnvAndCwd(
  folder: string,
  words: readonly string[],
  environment: NodeJS.ProcessEnv,
  cwd: string,
  onStderr: ((text: string) => void) | undefined,
): Promise<CommandResult> {
  isRunning = true;
  // Node reads the system's CAs once per process, and includes those of SSL_CERT_FILE and SSL_CERT_DIR. They are read
  // before the environment is replaced, so that later commands do not trust the CA of this one.
  getCACertificates('system');
  const savedProcessState = { folder: process.cwd(), environment: { ...process.env } };
  const [stdout, stderr] = [new OutputCollector(), new OutputCollector(onStderr)];
  try {
    const cliModule = (await import(pathToFileURL(path.join(folder, 'run.js')).href)) as BuiltProgram;
    process.chdir(cwd);
    replaceProcessEnvironment(environment);
    const { signal } = new AbortController();
    const exitCode = await cliModule.runCommandLine(words, {
      stdout,
      stderr,
      environment: process.env,
      signal,
    });
    return { code: exitCode, stdout: stdout.text, stderr: stderr.text };
  } finally {
    replaceProcessEnvironment(savedProcessState.environment);
    process.chdir(savedProcessState.folder);
    isRunning = false;
  }
}

/** Collects everything that is written to it. */
class OutputCollector extends Writable {
  readonly #decoder = new StringDecoder('utf8');
  readonly #onText: (text: string) => void;
  text = '';

  constructor(onText: (text: string) => void = () => undefined) {
    super();
    this.#onText = onText;
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: () => void): void {
    const text = this.#decoder.write(chunk);
    this.text += text;
    done();
    this.#onText(text);
  }
}

/** Replaces the contents of `process.env`, which Node and libraries read directly. */
function replaceProcessEnvironment(wanted: NodeJS.ProcessEnv): void {
  for (const name of Object.keys(process.env)) Reflect.deleteProperty(process.env, name);
  for (const [name, value] of Object.entries(wanted)) if (value !== undefined) process.env[name] = value;
}
