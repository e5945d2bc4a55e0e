import { readdirSync, statSync, utimesSync } from 'node:fs';
import path from 'node:path';

/** Source code that shifts `Date`. Node.js preloads it in every thread of the program. */
const dateShiftSource = (ms: number): string => `
  const Real = Date;
  globalThis.Date = class extends Real {
    constructor(...given) {
      if (given.length === 0) super(Real.now() + ${ms});
      else super(...given);
    }
    static now() {
      return Real.now() + ${ms};
    }
  };`;

/** Returns environment variables that make a command's clock run `ms` milliseconds ahead. */
export function clockAheadEnvironment(ms: number): NodeJS.ProcessEnv {
  return preload(dateShiftSource(ms));
}

/** A folder store reads its clock from the timestamp of a new, empty file. */
const folderShiftSource = (ms: number): string => `
  const { open } = await import('node:fs/promises');
  const file = await open(process.execPath);
  const handle = Object.getPrototypeOf(file);
  await file.close();
  const { stat } = handle;
  handle.stat = async function (...given) {
    const stats = await stat.apply(this, given);
    if (stats.size === 0) stats.mtimeMs += ${ms};
    return stats;
  };`;

/**
 * Like {@link clockAheadEnvironment}, but folder stores have that clock too, as on a real host. The files that the command
 * writes get the real time, so call {@link postdateFiles} afterwards.
 */
export function hostClockAheadEnvironment(ms: number): NodeJS.ProcessEnv {
  return preload(dateShiftSource(ms) + folderShiftSource(ms));
}

/** Adds `ms` milliseconds to the timestamps of the files below a folder that were written after `sinceMs`. */
export function postdateFiles(folder: string, ms: number, sinceMs = 0): void {
  for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    const file = path.join(folder, name);
    const { atime, mtimeMs } = statSync(file);
    if (mtimeMs > sinceMs) utimesSync(file, atime, new Date(mtimeMs + ms));
  }
}

function preload(source: string): NodeJS.ProcessEnv {
  return { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(source)}` };
}
