import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

/** Like `describe`, but skips the suite and shows the reason if a prerequisite is missing. */
export function describeUnlessMissing(missing: string | undefined, title: string, body: () => void): void {
  if (missing === undefined) describe(title, body);
  else describe.skip(`${title} [skipped: ${missing}]`, body);
}

function commandSucceeds(command: string, ...args: readonly string[]): boolean {
  return spawnSync(command, args, { stdio: 'ignore' }).status === 0;
}

/**
 * Traces threads and children. With seccomp only the traced calls stop the process, which makes Node's
 * startup much faster.
 */
export const STRACE = ['strace', '-f', '--seccomp-bpf'] as const;

/** Returns why strace cannot be used, or undefined if it can. */
export function missingStrace(): string | undefined {
  return commandSucceeds(...STRACE, '-e', 'trace=fsync', '-o', '/dev/null', 'true')
    ? undefined
    : 'strace is not installed or not permitted';
}

/** Returns why a tmpfs cannot be mounted, or undefined if it can. */
export function missingMount(): string | undefined {
  const folder = mkdtempSync(path.join(tmpdir(), 'kloset-mount-'));
  try {
    if (!commandSucceeds('mount', '-t', 'tmpfs', '-o', 'size=64k', 'tmpfs', folder))
      return 'mounting needs root';
    commandSucceeds('umount', folder);
    return undefined;
  } finally {
    rmdirSync(folder);
  }
}

export function missingCommand(command: string, ...args: readonly string[]): string | undefined {
  return commandSucceeds(command, ...args) ? undefined : `${command} is not installed`;
}
