import { type ChildProcess, spawn } from 'node:child_process';
import path from 'node:path';
import { requireValidSuggestions } from '@etcd-kloset/cli/testing';
import { tryRunCliInProcess } from '@etcd-kloset/testing';

/** The folder of the built CLI. */
const built =
  process.env['ETCD_KLOSET_PROGRAM_UNDER_TEST'] ??
  path.resolve(import.meta.dirname, '../../../apps/cli/dist');
export const PROGRAM = path.join(built, 'etcd-kloset.js');

/** When `tools/jest.ts` builds the CLI, it also builds a variant that can run in the test process. */
const canRunInProcess = process.env['ETCD_KLOSET_PROGRAM_UNDER_TEST'] !== undefined;

export interface CommandResult {
  /** The exit code, or undefined if a signal ended the process. */
  readonly code: number | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunningCommand {
  readonly process: ChildProcess;
  readonly result: Promise<CommandResult>;
}

/** Starts the CLI in a child process that inherits only a minimal environment. */
export function startCommand(
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
  cwd?: string,
): RunningCommand {
  const child = spawn(process.execPath, [PROGRAM, ...args], {
    cwd,
    env: commandEnvironment(env),
    stdio: ['ignore', 'pipe', 'pipe'],
    // With the developer's terminal but no stream on it, the program would behave as under nohup.
    detached: true,
  });
  let stdout = '';
  let stderr = '';
  child.stdout.on('data', (data: Buffer) => (stdout += data.toString()));
  child.stderr.on('data', (data: Buffer) => (stderr += data.toString()));
  const result = new Promise<CommandResult>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code) => {
      resolve({ code: code ?? undefined, stdout, stderr });
    });
  });
  return { process: child, result: result.then((ended) => requireValidSuggestions(args, ended)) };
}

/**
 * Runs the CLI to completion. Uses the test process if no other command is running in it, else a child
 * process.
 */
export async function runCommand(
  args: readonly string[],
  env?: NodeJS.ProcessEnv,
  cwd?: string,
): Promise<CommandResult> {
  return tryRunInProcess(args, env, cwd) ?? startCommand(args, env, cwd).result;
}

/** Runs the CLI in the test process. @returns undefined if the caller must start a child process instead */
export function tryRunInProcess(
  args: readonly string[],
  env?: NodeJS.ProcessEnv,
  cwd?: string,
): Promise<CommandResult> | undefined {
  if (!canRunInProcess) return undefined;
  return tryRunCliInProcess(built, args, commandEnvironment(env), cwd)?.then(({ code, ...output }) =>
    requireValidSuggestions(args, { code: code ?? undefined, ...output }),
  );
}

/**
 * Runs a command and aborts it when it prints `marker` to stderr. `npm run test:chaos` kills a real process at
 * that point.
 *
 * @returns whether the command printed the text and was aborted
 */
export async function runUntilOutput(
  marker: string,
  args: readonly string[],
  env?: NodeJS.ProcessEnv,
): Promise<boolean> {
  const progress = { sawMarker: false };
  const onStderr = (text: string): void => {
    if (!text.includes(marker)) return;
    progress.sawMarker = true;
    throw new Error('cut off');
  };
  const inProcess = canRunInProcess
    ? tryRunCliInProcess(built, args, commandEnvironment(env), undefined, onStderr)
    : undefined;
  if (inProcess !== undefined) {
    const { code, stderr } = await inProcess;
    if (!progress.sawMarker && code !== 0) throw new Error(stderr);
    return progress.sawMarker;
  }
  const running = startCommand(args, env);
  running.process.stderr!.on('data', (data: Buffer) => {
    if (data.toString().includes(marker)) running.process.kill('SIGKILL');
  });
  const { code, stderr } = await running.result;
  if (code !== undefined && code !== 0) throw new Error(stderr);
  return code === undefined;
}

function commandEnvironment(env: NodeJS.ProcessEnv = {}): NodeJS.ProcessEnv {
  const { PATH, HOME, XDG_STATE_HOME, NODE_COMPILE_CACHE } = process.env;
  return { PATH, HOME, XDG_STATE_HOME, NODE_COMPILE_CACHE, AWS_EC2_METADATA_DISABLED: 'true', ...env };
}

/** Runs a command that must succeed, and returns its parsed `--json` output. */
export async function runJson<T>(args: readonly string[], env?: NodeJS.ProcessEnv): Promise<T> {
  const { code, stdout, stderr } = await runCommand([...args, '--json'], env);
  if (code !== 0)
    throw new Error(`etcd-kloset ${args.join(' ')} ended with ${code ?? 'a signal'}:\n${stderr}`);
  return JSON.parse(stdout) as T;
}
