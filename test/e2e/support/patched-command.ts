/*
 * A patch is the source code of a module that exports the function `install`. That function changes globals, and returns
 * a function that undoes its changes.
 */
import { type CommandResult, startCommand, tryRunInProcess } from './command.ts';

const toModuleUrl = (source: string): string => `data:text/javascript,${encodeURIComponent(source)}`;

/** Returns the environment variables that make Node.js install a patch in every thread of a program. */
export function patchEnvironment(patch: string): NodeJS.ProcessEnv {
  return { NODE_OPTIONS: `--import=${toModuleUrl(`${patch}\ninstall();`)}` };
}

/** Like `runCommand`, with a patch. If the command runs in the test process, that process has the patch until it ends. */
export async function runPatchedCommand(
  patch: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv = {},
): Promise<CommandResult> {
  const { install } = (await import(toModuleUrl(patch))) as { install: () => () => void };
  // Node.js reads its own variables only when a process starts.
  const needsProcess = Object.keys(env).some((name) => name.startsWith('NODE_'));
  const result = needsProcess ? undefined : tryRunInProcess(args, env);
  if (result === undefined) return startCommand(args, { ...patchEnvironment(patch), ...env }).result;
  // The command first awaits the import of its program, so the patch is in time.
  return result.finally(install());
}
