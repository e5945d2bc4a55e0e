import { spawn, type ChildProcess } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import path from 'node:path';
import { type CommandResult, run as runTool, tryRunCliInProcess } from '@etcd-kloset/testing';
import { requireValidSuggestions } from './printed-commands.ts';

const root = path.resolve(import.meta.dirname, '../../../..');

export interface RunOptions {
  readonly cwd?: string;
  /** Additional variables. Otherwise the program gets only PATH and its state and compile-cache folders. */
  readonly env?: Readonly<Record<string, string>>;
  /** Called with all of standard error so far, whenever more arrives. */
  readonly onStderr?: (text: string, child: ChildProcess) => void;
  /** Called as soon as the process has started. */
  readonly onStart?: (child: ChildProcess) => void;
}

/** The built command line, for tests. */
export interface Program {
  /** The folder with the built files. */
  readonly folder: string;
  run(words: readonly string[], options?: RunOptions): Promise<CommandResult>;
  /** Runs the command with `--json`, expects it to succeed, and returns the parsed document. */
  runAndParseJson<Document>(words: readonly string[], options?: RunOptions): Promise<Document>;
  removeTemporaryBuild(): void;
}

/**
 * Returns the built program. Commands run in the test's process where possible, and in their own if the test
 * watches or signals them.
 */
export async function buildProgram(): Promise<Program> {
  const prebuiltFolder = process.env['ETCD_KLOSET_PROGRAM_UNDER_TEST'];
  const buildFolder = prebuiltFolder ?? (await buildProgramForThisRun());
  const run: Program['run'] = async (words, options = {}) => {
    const { cwd, env, onStart, onStderr } = options;
    const needsOwnProcess = onStart !== undefined || onStderr !== undefined;
    const inProcessRun =
      needsOwnProcess || prebuiltFolder === undefined
        ? undefined
        : tryRunCliInProcess(buildFolder, words, buildEnvironment(env), cwd);
    const entryScriptPath = path.join(buildFolder, 'etcd-kloset.js');
    return requireValidSuggestions(
      words,
      await (inProcessRun ?? runProcess(process.execPath, [entryScriptPath, ...words], options)),
    );
  };
  return {
    folder: buildFolder,
    run,
    async runAndParseJson<Document>(words: readonly string[], options: RunOptions = {}): Promise<Document> {
      const commandResult = await run([...words, '--json'], options);
      if (commandResult.code !== 0)
        throw new Error(`${words.join(' ')} ended with ${commandResult.code}: ${commandResult.stderr}`);
      return JSON.parse(commandResult.stdout) as Document;
    },
    removeTemporaryBuild: () => {
      if (prebuiltFolder === undefined) rmSync(buildFolder, { recursive: true, force: true });
    },
  };
}

/** Builds the program, for test runs in which `tools/jest.ts` has not built it already. */
async function buildProgramForThisRun(): Promise<string> {
  const cacheFolder = path.join(root, '.cache');
  mkdirSync(cacheFolder, { recursive: true });
  // The folder must be inside the repository, so that the native dependency can be resolved.
  const folder = mkdtempSync(path.join(cacheFolder, 'cli-under-test-'));
  try {
    await runTool(process.execPath, [path.join(root, 'apps/cli/build.ts'), folder]);
    return folder;
  } catch (error) {
    rmSync(folder, { recursive: true, force: true });
    throw error;
  }
}

function buildEnvironment(env: RunOptions['env']): NodeJS.ProcessEnv {
  const { XDG_STATE_HOME, NODE_COMPILE_CACHE } = process.env;
  return { PATH: '/usr/bin:/bin', XDG_STATE_HOME, NODE_COMPILE_CACHE, ...env };
}

export function runProcess(
  file: string,
  words: readonly string[],
  { cwd, env, onStderr, onStart }: RunOptions = {},
): Promise<CommandResult> {
  return new Promise((resolve, reject) => {
    const child = spawn(file, words, {
      cwd,
      env: buildEnvironment(env),
      stdio: ['ignore', 'pipe', 'pipe'],
      // With the developer's terminal but no stream on it, the program would behave as under nohup.
      detached: true,
    });
    let stdout = '';
    let stderr = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => (stdout += text));
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      stderr += text;
      onStderr?.(stderr, child);
    });
    // Some tests close this stream on purpose.
    child.stdout.on('error', () => undefined);
    child.on('error', reject);
    child.on('close', (code) => resolve({ code, stdout, stderr }));
    onStart?.(child);
  });
}
