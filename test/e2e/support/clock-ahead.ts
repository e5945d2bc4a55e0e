import { readdirSync, statSync, utimesSync } from 'node:fs';
import path from 'node:path';
import { type CommandResult } from './command.ts';
import { patchEnvironment, runPatchedCommand } from './patched-command.ts';

/** Shifts `Date`, and optionally the clock of a folder store, which is the timestamp of a new, empty file. */
const shiftPatch = (ms: number, shiftsFolders: boolean): string => `
  const { open } = await import('node:fs/promises');
  const file = await open(process.execPath);
  const handle = Object.getPrototypeOf(file);
  await file.close();
  export function install() {
    const [Real, { stat }] = [Date, handle];
    let offset = ${ms};
    const now = () => Real.now() + offset;
    globalThis.Date = new Proxy(Real, {
      construct: (_, given, target) => Reflect.construct(Real, given.length === 0 ? [now()] : given, target),
      get: (_, name) => (name === 'now' ? now : Real[name]),
    });
    if (${shiftsFolders})
      handle.stat = async function (...given) {
        const stats = await stat.apply(this, given);
        if (stats.size === 0) stats.mtimeMs += offset;
        return stats;
      };
    return () => {
      // A module that was loaded in the meantime may have kept a replacement, which must shift nothing from now on.
      offset = 0;
      globalThis.Date = Real;
      handle.stat = stat;
    };
  }`;

/** Returns environment variables that make a command's clock run `ms` milliseconds ahead. */
export function clockAheadEnvironment(ms: number): NodeJS.ProcessEnv {
  return patchEnvironment(shiftPatch(ms, false));
}

/** Runs the CLI to completion with the clock of {@link clockAheadEnvironment}, in the test process if it can. */
export function runWithClockAhead(
  ms: number,
  args: readonly string[],
  env?: NodeJS.ProcessEnv,
): Promise<CommandResult> {
  return runPatchedCommand(shiftPatch(ms, false), args, env);
}

/**
 * Like {@link clockAheadEnvironment}, but folder stores have that clock too, as on a real host. The files that the command
 * writes get the real time, so call {@link postdateFiles} afterwards.
 */
export function hostClockAheadEnvironment(ms: number): NodeJS.ProcessEnv {
  return patchEnvironment(shiftPatch(ms, true));
}

/** Runs the CLI to completion with the clock of {@link hostClockAheadEnvironment}, in the test process if it can. */
export function runWithHostClockAhead(ms: number, args: readonly string[]): Promise<CommandResult> {
  return runPatchedCommand(shiftPatch(ms, true), args);
}

/** Adds `ms` milliseconds to the timestamps of the files below a folder that were written after `sinceMs`. */
export function postdateFiles(folder: string, ms: number, sinceMs = 0): void {
  for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    const file = path.join(folder, name);
    const { atime, mtimeMs } = statSync(file);
    if (mtimeMs > sinceMs) utimesSync(file, atime, new Date(mtimeMs + ms));
  }
}
