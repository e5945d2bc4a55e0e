import { type ChildProcess, spawn } from 'node:child_process';

/**
 * Kills servers and removes their folder when the process that started them (the owner) exits, even through
 * `kill -9`. An `exit` handler would not work, because Jest does not run the handlers that tests register.
 */
export interface Reaper {
  /** Registers a process to be killed when the owner exits. */
  killOnExit(pid: number): void;
  /** Unregisters a process that has exited, because its PID may be reused. */
  unregisterProcess(pid: number): void;
  /** Cancels the cleanup. Call this after cleaning up normally. */
  cancelCleanup(): void;
}

/** Reads commands from a pipe until the owner's exit closes it, and then runs the last one. */
const SCRIPT = 'last=; while IFS= read -r line; do last="$line"; done; eval "$last"';

/**
 * The pending cleanup of every reaper in this process. They share one shell, because starting a shell takes
 * as long as starting a server.
 */
const left = new Map<Reaper, { readonly folder: string; readonly pids: Set<number> }>();
let shell: ChildProcess | undefined;

export function startReaper(folder: string): Reaper {
  const pids = new Set<number>();
  const reaper: Reaper = {
    killOnExit(pid) {
      pids.add(pid);
      updateExitCleanupCommand();
    },
    unregisterProcess(pid) {
      pids.delete(pid);
      updateExitCleanupCommand();
    },
    cancelCleanup() {
      left.delete(reaper);
      updateExitCleanupCommand();
    },
  };
  left.set(reaper, { folder, pids });
  updateExitCleanupCommand();
  return reaper;
}

function updateExitCleanupCommand(): void {
  shell ??= startExitCleanupShell();
  const pendingCleanups = [...left.values()];
  const pids = pendingCleanups.flatMap((each) => [...each.pids]);
  const folders = pendingCleanups.map(({ folder }) => folder).filter((folder) => folder !== '');
  const killCommand = pids.length === 0 ? '' : `kill -9 ${pids.join(' ')}; `;
  shell.stdin!.write(`${killCommand}rm -rf -- ${folders.map(shellQuote).join(' ')}\n`);
}

function startExitCleanupShell(): ChildProcess {
  const child = spawn('/bin/sh', ['-c', SCRIPT, 'reaper'], {
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  // It must not keep its owner alive.
  child.unref();
  (child.stdin as unknown as { unref(): void }).unref();
  return child;
}

function shellQuote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}
